"""The results of `scenarios` as Markdown, with plots, and as JSON."""

import dataclasses
import html
import json
import math
import os
import pathlib
import platform
import re
import statistics

import scenario_timer
from scenario_table import SCENARIOS

# scenario -> cluster -> the values of the rounds
Rows = dict[str, dict[str, list[float]]]
BEGIN, END = "<!-- tests/bench/scenarios writes from here -->", "<!-- to here -->"
COLOURS = ("#8a8f98", "#1f6feb", "#d97706", "#15803d", "#9333ea", "#dc2626", "#0891b2", "#713f12")
# Each has a table and a plot. The other measures share one table, in the order of OTHERS.
PLOTTED = ("throughput, MB/s", "CPU, s/GB", "p99 beside it, ms")
OTHERS = ("CPU, floors", "CPU of the floor, s/GB", "p50, ms", "p50 of the echo, ms", "p99, ms", "p99 of the echo, ms")
# The table has these measures only for some scenarios. The JSON file has all.
ONLY_FOR = {"memory, MB": ("idle", "full-speed", "acks-all", "producers-50", "partitions-1000"),
            scenario_timer.MEASURE: ("one-by-one-1000", "one-by-one-10000", "after-burst", "cold-reader", "cold-reader-of-neighbour")}
# One table per cluster has these, with a row per disturbance.
STOLEN = "stolen CPU time, %"  # Only in the progress lines and the JSON.
FAIRNESS = ("p99 beside it, ms", "p99 of the wait for a turn, ms", "longest turn, ms")
TITLES = {"p99 beside it, ms": "p99 of 1,000 records/s beside a disturbance, ms"}
CAUTION = """Clients and nodes share the host, so a faster cluster leaves less CPU to its clients, and there is no network. Data that fits in
the page cache is acknowledged faster than the disk takes it. JVMs get faster for minutes. Compare a difference with the ranges.
The *floor* and the *echo* move the same bytes over the same hops without a protocol, in the same rounds as the cluster in their column."""


@dataclasses.dataclass
class Report:
    """Its JSON has the measures, and under "about" the other fields."""

    measures: dict[str, Rows] = dataclasses.field(default_factory=dict)
    commands: list[str] = dataclasses.field(default_factory=list)
    names: list[str] = dataclasses.field(default_factory=list)
    machines: list[str] = dataclasses.field(default_factory=list)

    def add(self, measure: str, scenario: str, name: str, values: list[float]) -> None:
        self.measures.setdefault(measure, {}).setdefault(scenario, {}).setdefault(name, []).extend(values)

    def describe(self, commands: list[str], names: list[str], machines: list[str]) -> None:
        for own, more in ((self.commands, commands), (self.names, names), (self.machines, machines)):
            own += [word for word in more if word not in own]

    def add_run(self, command: str, names: list[str]) -> None:
        self.describe([command], names, [machine()])

    def merge(self, path: pathlib.Path) -> None:
        measures = json.loads(path.read_text())
        self.describe(**measures.pop("about"))
        for measure, rows in measures.items():
            for scenario, values in rows.items():
                for name, rounds in values.items():
                    self.add(measure, scenario, name, rounds)

    def save(self, path: pathlib.Path) -> None:
        about = {"commands": self.commands, "names": self.names, "machines": self.machines}
        path.write_text(json.dumps({"about": about, **self.measures}, indent=1))

    def rows(self, measure: str) -> Rows:
        rows = self.measures.get(measure, {})
        return {scenario: rows[scenario] for scenario in SCENARIOS if scenario in rows}

    def other_rows(self) -> Rows:
        measures = [m for m in dict.fromkeys([*OTHERS, *self.measures]) if m in self.measures and m not in (*PLOTTED, *FAIRNESS, STOLEN)]
        return {f"{scenario}: {m}": self.measures[m][scenario] for scenario in SCENARIOS for m in measures
                if scenario in self.measures[m] and scenario in ONLY_FOR.get(m, SCENARIOS)}


def number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def machine() -> str:
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGESIZE") / 2**30
    kernel = platform.release().split("-")[0]
    return f"{len(os.sched_getaffinity(0))} cores ({model[1] if model else platform.machine()}), {memory:.0f} GiB, Linux {kernel}"


def cell(values: list[float]) -> str:
    median = number(statistics.median(values))
    return median if min(values) == max(values) else f"{median} ({number(min(values))} to {number(max(values))})"


def table(title: str, rows: Rows, names: list[str]) -> list[str]:
    ratios = [f"{name} / {names[0]}" for name in names[1:]]
    lines = ["| " + " | ".join([title, *names, *ratios]) + " |", "|---" * (2 * len(names)) + "|"]
    for row, values in rows.items():
        medians = {name: statistics.median(v) for name, v in values.items()}
        cells = [cell(values[n]) if n in values else "no result" for n in names]
        has_ratio = medians.get(names[0]) and " of the " not in row
        cells += [number(float(f"{medians[n] / medians[names[0]]:.2g}")) if n in medians and has_ratio else "" for n in names[1:]]
        lines.append("| " + " | ".join([row, *cells]) + " |")
    return lines


def fairness_table(report: Report, name: str) -> list[str]:
    columns = [report.rows(measure) for measure in FAIRNESS]
    lines = [f"| {scenario} | " + " | ".join(cell(rows[scenario][name]) for rows in columns) + " |"
             for scenario, values in columns[-1].items() if name in values]
    return ["", "| " + " | ".join([name, *FAIRNESS]) + " |", "|---" * (1 + len(FAIRNESS)) + "|", *lines] if lines else []


def plot(title: str, rows: Rows, names: list[str]) -> str:
    """Bars of the medians, in two columns. Each scenario has its own scale, since the scenarios differ by orders of magnitude."""
    column, left, width, bar, top = 440, 215, 170, 13, 50
    row_height, row_count = bar * len(names) + 7, math.ceil(len(rows) / 2)
    colours = {name: COLOURS[i % len(COLOURS)] for i, name in enumerate(names)}
    legend = "".join(f'<tspan fill="{colours[name]}">&#9632;</tspan> {html.escape(name)}&#8195;' for name in names)
    parts = [f'<text x="8" y="18" font-weight="bold" font-size="13">{html.escape(title)}</text>',
             f'<text x="8" y="36">{legend}Each scenario has its own scale.</text>']
    for i, (scenario, values) in enumerate(rows.items()):
        x, y = left + column * (i // row_count), top + row_height * (i % row_count)
        medians = {name: statistics.median(v) for name, v in values.items()}
        parts.append(f'<text x="{x - 8}" y="{y + bar * len(names) // 2 + 3}" text-anchor="end">{html.escape(scenario)}</text>')
        for name, median in medians.items():
            size, at = math.ceil(width * max(median, 0) / (max(medians.values()) or 1)), y + bar * names.index(name)
            parts.append(f'<rect x="{x}" y="{at}" width="{size}" height="{bar - 2}" fill="{colours[name]}"/>'
                         f'<text x="{x + size + 4}" y="{at + bar - 3}">{number(median)}</text>')
    size = f'width="{2 * column}" height="{top + row_height * row_count}"'
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="11">',
                      f'<rect {size} fill="white"/>', *parts, "</svg>\n"])


def markdown(report: Report, plots: pathlib.Path | None = None) -> str:
    """With plots, their tables are folded."""
    lines = [*(f"    {command}" for command in report.commands), "",
             f"The host has {' or '.join(report.machines)}. Figures are medians, with the range of the rounds.", CAUTION]
    for measure in PLOTTED:
        title, rows = TITLES.get(measure, measure), report.rows(measure)
        if rows and plots:
            path = plots / (re.sub(r"\W+", "-", measure.lower()) + ".svg")
            plots.mkdir(exist_ok=True)
            path.write_text(plot(title, rows, report.names))
            lines += ["", f"![{title}]({plots.name}/{path.name})", "", "<details><summary>Ranges and ratios</summary>", "",
                      *table(title, rows, report.names), "", "</details>"]
        elif rows:
            lines += ["", *table(title, rows, report.names)]
    for name in report.names:
        lines += fairness_table(report, name)
    if rows := report.other_rows():
        lines += ["", *table("scenario: measure", rows, report.names)]
    return "\n".join(lines)


def write_page(page: pathlib.Path, report: Report) -> None:
    """Replaces the generated part of the page, or appends one. The plots of NAME.md and NAME.data.md go into NAME/."""
    text = page.read_text() if page.exists() else ""
    if BEGIN not in text or END not in text:
        text += f"\n## Scenarios\n\n{BEGIN}\n{END}\n"
    new = markdown(report, page.with_name(page.name.partition(".")[0]))
    page.write_text(f"{text[:text.index(BEGIN)]}{BEGIN}\n\n{new}\n\n{text[text.index(END):]}")
