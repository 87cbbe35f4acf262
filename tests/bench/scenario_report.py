"""The results of `scenarios` as Markdown, with a plot of each measure."""

import html
import math
import os
import pathlib
import platform
import re
import statistics

# measure -> scenario -> cluster -> the values of the rounds
Results = dict[str, dict[str, dict[str, list[float]]]]
BEGIN, END = "<!-- tests/bench/scenarios writes from here -->", "<!-- to here -->"
COLOURS = ("#8a8f98", "#1f6feb", "#d97706", "#15803d")
PLOTTED = ("throughput, MB/s", "CPU, s/GB", "p99, ms", "p99 beside it, ms")
CAUTION = """Clients and nodes share the host, so a faster cluster leaves less CPU to its clients, and there is no network. Data that fits in
the page cache is acknowledged faster than the disk takes it. JVMs get faster for minutes. Compare a difference with the ranges."""


def number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def machine() -> str:
    model = re.search(r"model name\s*: (.*)", pathlib.Path("/proc/cpuinfo").read_text())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGESIZE") / 2**30
    kernel = platform.release().split("-")[0]
    return f"{len(os.sched_getaffinity(0))} cores ({model[1] if model else platform.machine()}), {memory:.0f} GiB, Linux {kernel}"


def table(measure: str, rows: dict[str, dict[str, list[float]]], names: list[str]) -> list[str]:
    ratios = [f"{name} / {names[0]}" for name in names[1:]]
    lines = ["| " + " | ".join([measure, *names, *ratios]) + " |", "|---" * (2 * len(names)) + "|"]
    for scenario, values in rows.items():
        medians = {name: statistics.median(v) for name, v in values.items()}
        cells = [f"{number(medians[n])} ({number(min(values[n]))} to {number(max(values[n]))})" if n in values else "failed" for n in names]
        cells += [f"{medians[n] / medians[names[0]]:.2g}" if n in medians and medians.get(names[0]) else "" for n in names[1:]]
        lines.append("| " + " | ".join([scenario, *cells]) + " |")
    return lines


def plot(measure: str, rows: dict[str, dict[str, list[float]]], names: list[str]) -> str:
    """Bars of the medians. Each scenario has its own scale, since the scenarios differ by orders of magnitude."""
    left, width, bar = 190, 420, 14
    parts, y = [f'<text x="8" y="20" font-weight="bold">{html.escape(measure)}; each scenario has its own scale</text>'], 34
    for scenario, values in rows.items():
        medians = {name: statistics.median(v) for name, v in values.items()}
        parts.append(f'<text x="{left - 8}" y="{y + bar - 3}" text-anchor="end">{html.escape(scenario)}</text>')
        for name, median in medians.items():
            size = math.ceil(width * max(median, 0) / (max(medians.values()) or 1))
            parts.append(f'<rect x="{left}" y="{y}" width="{size}" height="{bar - 2}" fill="{COLOURS[names.index(name) % len(COLOURS)]}"/>'
                         f'<text x="{left + size + 5}" y="{y + bar - 3}">{number(median)} {html.escape(name)}</text>')
            y += bar
        y += bar // 2
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg" width="760" height="{y}" font-family="sans-serif" font-size="12">',
                      f'<rect width="760" height="{y}" fill="white"/>', *parts, "</svg>\n"])


def markdown(results: Results, names: list[str], command: str, plots: pathlib.Path | None = None) -> str:
    lines = [f"    {command}", "", f"The host has {machine()}. Figures are medians, with the range of the rounds.", CAUTION]
    for measure, rows in results.items():
        lines += ["", *table(measure, rows, names)]
        if plots and measure in PLOTTED:
            path = plots / (re.sub(r"\W+", "-", measure.lower()) + ".svg")
            plots.mkdir(exist_ok=True)
            path.write_text(plot(measure, rows, names))
            lines += ["", f"![{measure}]({plots.name}/{path.name})"]
    return "\n".join(lines)


def write_page(page: pathlib.Path, results: Results, names: list[str], command: str) -> None:
    """Replaces the generated part of the page, or appends one."""
    text = page.read_text() if page.exists() else ""
    if BEGIN not in text or END not in text:
        text += f"\n## Scenarios\n\n{BEGIN}\n{END}\n"
    new = markdown(results, names, command, page.with_suffix(""))
    page.write_text(f"{text[:text.index(BEGIN)]}{BEGIN}\n\n{new}\n\n{text[text.index(END):]}")
