"""clang_warnings.py DIRECTORY -- checks the source files of the programs with clang. A warning is an error. No code is generated."""

import json
import os
import pathlib
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

directory = pathlib.Path(sys.argv[1])
generated = ("proto/meta.pb-c.h", "proto/cluster.pb-c.h", "proto/otlp.pb-c.h", "web/page_data.c")
subprocess.run(["scripts/build", str(directory), "-Dwerror=true", "-Doptimization=0", "-Ddebug=false", "-Dtests=false", "--",
                *generated],
               env={**os.environ, "CC": "clang", "CXX": "clang++"}, check=True)


def check(entry: dict[str, str]) -> bool:
    return subprocess.run(entry["command"] + " -fsyntax-only", shell=True, cwd=entry["directory"]).returncode == 0


by_file = {entry["file"]: entry for entry in json.loads((directory / "compile_commands.json").read_text())}
with ThreadPoolExecutor(os.cpu_count()) as pool:
    results = list(pool.map(check, by_file.values()))
sys.exit(0 if results and all(results) else 1)
