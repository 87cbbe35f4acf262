#!/usr/bin/env python3
"""join.py INDEX OUTPUT DEPFILE -- writes the page as one file, with one inline style and one inline script."""

import re
import sys
from pathlib import Path

STYLE = re.compile(r'<link rel="stylesheet" href="([^"]+)">\n')
SCRIPT = re.compile(r'<script src="([^"]+)"></script>\n')
# An HTML parser would end the element there, or read on past its end.
MARKUP = re.compile(r"</?(script|style)|<!--", re.IGNORECASE)


def inline(page: str, pattern: re.Pattern[str], home: Path, start: str, end: str) -> str:
    """Replaces the consecutive references that match `pattern` with the contents of their files."""
    references = list(pattern.finditer(page))
    texts = []
    for reference in references:
        texts.append((home / reference[1]).read_text(encoding="utf-8-sig"))
        if found := MARKUP.search(texts[-1]):
            sys.exit(f"{home / reference[1]}: {found[0]} cannot be part of an inline element")
    return page[: references[0].start()] + start + "\n".join(texts) + end + page[references[-1].end() :]


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    index, output, depfile = map(Path, sys.argv[1:])
    page = index.read_text(encoding="utf-8-sig")
    sources = [str(index.parent / name).replace(" ", "\\ ") for name in STYLE.findall(page) + SCRIPT.findall(page)]
    page = inline(page, STYLE, index.parent, "<style>\n", "</style>\n")
    page = inline(page, SCRIPT, index.parent, '<script>\n"use strict";\n', "</script>\n")
    output.write_bytes(page.encode())
    depfile.write_text(f"{output}: {' '.join(sources)}\n", encoding="utf-8")


if __name__ == "__main__":
    main()
