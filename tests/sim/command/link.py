#!/usr/bin/env python3
"""Links the object files of `jackdaw` into one object for the simulator. No code is changed.

usage: link.py OUTPUT.o FORBIDDEN.c COMPILER OBJECT...

- The files of REPLACED are left out. The simulator defines their functions.
- main() becomes command_main(), and all other names become local.
- All variables are in the section command_state, so that each command can begin with new ones.
- Each reference X to the outside becomes command_os_X. FORBIDDEN.c has a weak definition of
  each, which fails a CHECK.
"""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

REPLACED = {
    "base_clock.c.o",
    "base_interrupt.c.o",
    "base_wait_notice.c.o",
    "client_tcp.c.o",
    "cluster_controller_program.c.o",
    "doctor_tasks.c.o",
}

# All other symbols of the C library count as the outside.
PURE = re.compile(
    r"(__)?(isoc\d+_)?(str\w+|stp\w+|mem\w+|bcmp|v?(sn|s|as|f)printf|sscanf|explicit_bzero)(_chk)?"
    r"|malloc|calloc|realloc|free|mmap(64)?|munmap|qsort(_r)?|bsearch|abort|l*abs|to(lower|upper)"
    r"|is(alnum|alpha|digit|lower|print|space|upper|xdigit)|__ctype_\w+|__errno_location"
    r"|__stack_chk_\w+|ato(f|i|l+)|gmtime(_r)?|timegm|gai_strerror|ntoh[ls]|hton[ls]|fnmatch"
    r"|open_memstream|f?putc|fputs|fwrite|(__)?fread(_chk)?|fflush|ferror|fclose|ftell|rewind"
)

# The functions of other libraries that reach the outside.
OUTSIDE = re.compile(
    r"rd_kafka_\w+|fs_real|http_curl_\w+|crash_dump_\w+|kerberos_open"
    r"|tls_(open|client_open|identity_open|issue\w*|store_\w+)"
)

SCRIPT = """SECTIONS {
    .data.rel.ro 0 : { *(.data.rel.ro .data.rel.ro.*) }
    command_state 0 : { *(.data .data.* .bss .bss.* COMMON) }
}
"""


def run(*words):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True).stdout


def symbols(*words):
    return {line.split()[-1].split("@")[0] for line in run("nm", *words).splitlines()}


def main():
    output, forbidden, compiler, *objects = sys.argv[1:]
    kept = [path for path in objects if Path(path).name not in REPLACED]
    if len(objects) - len(kept) != len(REPLACED):
        sys.exit("link.py: a file of REPLACED does not exist")
    libc = symbols("-D", "--defined-only", run(compiler, "-print-file-name=libc.so.6").strip())

    with tempfile.TemporaryDirectory() as directory:
        script, whole = Path(directory, "script"), Path(directory, "whole.o")
        script.write_text(SCRIPT)
        run("ld", "-r", "-T", script, "-o", whole, *kept)
        outside = sorted(
            name
            for name in symbols("-u", whole)
            if OUTSIDE.fullmatch(name) or (name in libc and not PURE.fullmatch(name))
        )
        renames = [f"--redefine-sym={name}=command_os_{name}" for name in outside]
        renames.append("--redefine-sym=main=command_main")
        run("objcopy", *renames, "--keep-global-symbol=command_main", whole, output)

    lines = ["_Noreturn void process_forbid(const char *what);"]
    for name in outside:
        head = f"void command_os_{name}(void)"
        lines.append(f'{head}; __attribute__((weak)) {head} {{ process_forbid("{name}"); }}')
    Path(forbidden).write_text("\n".join(lines) + "\n")


main()
