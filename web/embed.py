"""embed.py PAGE OUTPUT -- writes the page and its Content-Security-Policy as C (page_data.h)."""

import base64
import hashlib
import re
import sys
from pathlib import Path

ELEMENT = re.compile(rb"<(script|style)\b[^>]*>(.*?)</\1>", re.DOTALL)


def sources(page: bytes, tag: bytes) -> str:
    texts = [text for name, text in ELEMENT.findall(page) if name == tag]
    return " ".join(f"'sha256-{base64.b64encode(hashlib.sha256(t).digest()).decode()}'" for t in texts) or "'none'"


def main() -> None:
    # A browser converts line ends before it hashes an element.
    page = re.sub(rb"\r\n?", b"\n", Path(sys.argv[1]).read_bytes())
    policy = (
        f"default-src 'none'; script-src {sources(page, b'script')}; style-src {sources(page, b'style')}; "
        "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
    rows = "\n".join(",".join(map(str, page[at : at + 32])) + "," for at in range(0, len(page), 32))
    Path(sys.argv[2]).write_text(
        '#include "web/page_data.h"\n'
        f'const char web_page_policy[] = "{policy}";\n'
        f"const size_t web_page_size = {len(page)};\n"
        f"const uint8_t web_page[] = {{\n{rows}\n0}};\n"
    )


if __name__ == "__main__":
    main()
