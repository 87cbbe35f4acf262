"""page_views.py -- what the tests of the page do with each view. `b` is a Browser."""

import json

NAMED_ROLES = {"button", "link", "textbox", "searchbox", "combobox", "spinbutton", "table", "image", "navigation", "DisclosureTriangle"}
# The lowest contrast of a text with its background (WCAG 2, 1.4.3).
LOWEST_CONTRAST = """(() => {
    const luminance = colour => colour.match(/[\\d.]+/g).slice(0, 3).map(c => c / 255).map(c => c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)
        .reduce((total, c, i) => total + c * [0.2126, 0.7152, 0.0722][i], 0.05);
    const background = e => (colour => colour === "rgba(0, 0, 0, 0)" ? background(e.parentElement) : colour)(getComputedStyle(e).backgroundColor);
    return Math.min(...[...document.querySelectorAll("header *, main *")].filter(e => [...e.childNodes].some(n => n.data?.trim()))
        .map(e => luminance(getComputedStyle(e).color) / luminance(background(e))).map(ratio => Math.max(ratio, 1 / ratio)));
})()"""


def log_in(b, user, password):
    b.wait_for("Log in", "h1")
    b.type("[name=user]", user)
    b.press("Tab")
    b.call("Input.insertText", text=password)
    b.press("Enter")


def visit(b, path):
    """Returns when the view has loaded its data."""
    b.evaluate(f"location.hash = {json.dumps('#/' + path)}; new Promise(done => setTimeout(() => (redraw(), setTimeout(done, 10)), 10))")
    b.until(f"{path} is loaded", lambda: b.evaluate("!document.querySelector('.loading')"))


def save_screenshots(b, directory, name):
    if not directory:
        return
    directory.mkdir(parents=True, exist_ok=True)
    for width, size in ((360, "narrow"), (1400, "wide")):
        b.resize(width, 740)
        for scheme in ("dark", "light"):
            b.prefer(scheme)
            b.screenshot(directory / f"{name}-{size}-{scheme}.png")


def accessibility_faults(b):
    nodes = [n for n in b.call("Accessibility.getFullAXTree")["nodes"] if not n["ignored"] and n["role"]["value"] in NAMED_ROLES]
    faults = [f"a {n['role']['value']} has no name" for n in nodes if not n.get("name", {}).get("value", "").strip()]
    faults += ["no control"] * (not nodes) + ["not one h1"] * (b.evaluate("document.querySelectorAll('h1').length") != 1)
    for scheme, width in (("dark", 360), ("light", 1400)):
        b.prefer(scheme)
        b.resize(width, 740)
        faults += [f"low contrast, {scheme}"] * (b.evaluate(LOWEST_CONTRAST) < 4.5)
        overflows = "[document.documentElement, ...document.querySelectorAll('.card, .scroll')].some(e => e.scrollWidth > e.clientWidth)"
        faults += [f"overflow at {width} px"] * b.evaluate(overflows)
    return faults
