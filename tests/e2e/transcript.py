"""transcript.py -- writes, reads and compares recorded responses: {title: {version: answer}}."""


def ranges(rows):
    """[(first, last, answer)] of {version: answer}."""
    out = []
    for version in sorted(rows):
        if out and out[-1][1] == version - 1 and out[-1][2] == rows[version]:
            out[-1] = (out[-1][0], version, rows[version])
        else:
            out.append((version, version, rows[version]))
    return out


def write(said):
    for title, rows in said.items():
        print(f"\n{title}")
        for first, last, answer in ranges(rows):
            print(f"  {first if first == last else f'{first}-{last}'}  {answer}")


def read(path):
    said, rows = {}, None
    with open(path) as f:
        for line in f:
            if line.startswith("#") or not line.strip():
                continue
            if not line.startswith(" "):
                rows = said.setdefault(line.rstrip("\n"), {})
                continue
            versions, answer = line.rstrip("\n").strip().split("  ", 1)
            first, _, last = versions.partition("-")
            for version in range(int(first), int(last or first) + 1):
                rows[version] = answer
    return said


def compare(tally, said, wanted, different):
    """`different` has the reason for each title whose answer differs on purpose."""
    for title in {**wanted, **said}:
        ours, theirs = said.get(title, {}), wanted.get(title, {})
        reason = different.get(title)
        wrong = [f"{v}: {ours.get(v)}\n        Apache Kafka: {theirs.get(v)}" for v in sorted(ours.keys() | theirs.keys()) if ours.get(v) != theirs.get(v)]
        if reason:
            tally.ok(f"{title}: other than Apache Kafka's, as {reason}", wrong, "it is the same now")
        else:
            tally.ok(title, not wrong, "\n      ".join(wrong))
