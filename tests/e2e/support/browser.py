"""browser.py -- one tab of a headless Chromium, driven through the DevTools protocol on a pipe. It reaches only 127.0.0.1."""

import base64
import fcntl
import json
import os
import select
import shutil
import subprocess
import tempfile
import time

from rig import TIMEOUT_S

PROGRAM = shutil.which("chromium")
OPTIONS = ["--headless", "--remote-debugging-pipe", "--no-first-run", "--disable-gpu", "--disable-extensions", "--hide-scrollbars",
           "--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-proxy-server", "--password-store=basic",
           "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
KEYS = {"Enter": (13, "\r"), "Tab": (9, "")}


class Browser:
    """`requests` has the URL of each request, and `errors` each exception, console error and violation of the security policy."""

    def __init__(self):
        self.home = tempfile.mkdtemp(prefix="jackdaw-browser-")
        self.count, self.received, self.session = 0, b"", None
        self.requests, self.errors = [], []
        commands, self.writer = os.pipe()
        self.reader, responses = os.pipe()

        def connect_pipes():
            for number, source in ((3, fcntl.fcntl(commands, fcntl.F_DUPFD, 10)), (4, fcntl.fcntl(responses, fcntl.F_DUPFD, 10))):
                os.dup2(source, number)

        # Chromium's sandbox refuses to run as root.
        options = [*OPTIONS, f"--user-data-dir={self.home}", *(["--no-sandbox"] if os.geteuid() == 0 else [])]
        with open(os.path.join(self.home, "log"), "w") as log:
            self.process = subprocess.Popen([PROGRAM, *options, "about:blank"], preexec_fn=connect_pipes, pass_fds=(3, 4), stdout=log, stderr=log,
                                            env={**os.environ, "HOME": self.home, "XDG_CONFIG_HOME": self.home, "TMPDIR": self.home})
        os.close(commands)
        os.close(responses)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self.writer)  # Chromium exits at the end of its commands.
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        os.close(self.reader)
        shutil.rmtree(self.home, ignore_errors=True)

    def attach(self):
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.resize(1400, 900)

    def receive(self):
        while b"\0" not in self.received:
            assert select.select([self.reader], [], [], 2 * TIMEOUT_S)[0], "the browser does not respond"
            more = os.read(self.reader, 1 << 20)
            if not more:
                with open(os.path.join(self.home, "log"), errors="replace") as log:
                    raise AssertionError(f"the browser has exited: {log.read()[-2000:]}")
            self.received += more
        message, self.received = self.received.split(b"\0", 1)
        return json.loads(message)

    def on_event(self, name, event):
        if name == "Network.requestWillBeSent":
            self.requests.append(event["request"]["url"])
        elif name == "Runtime.exceptionThrown":
            self.errors.append(event["exceptionDetails"].get("exception", {}).get("description", event))
        elif name == "Runtime.consoleAPICalled" and event["type"] in ("error", "warning"):
            self.errors.append([argument.get("description", argument.get("value")) for argument in event["args"]])
        elif name == "Log.entryAdded" and event["entry"]["level"] == "error":
            self.errors.append(f"{event['entry']['source']}: {event['entry']['text']} {event['entry'].get('url', '')}")

    def call(self, method, **parameters):
        self.count += 1
        command = {"id": self.count, "method": method, "params": parameters, **({"sessionId": self.session} if self.session else {})}
        os.write(self.writer, json.dumps(command).encode() + b"\0")
        while (message := self.receive()).get("id") != self.count:
            self.on_event(message.get("method"), message.get("params"))
        assert "error" not in message, f"{method}: {message['error']}"
        return message["result"]

    def evaluate(self, expression):
        result = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in result, f"{expression}: {result['result'].get('description')}"
        return result["result"].get("value")

    def text(self, selector="body"):
        """With ordinary blanks."""
        return (self.evaluate(f"document.querySelector({json.dumps(selector)})?.innerText") or "").replace("\xa0", " ")

    def until(self, what, condition):
        """Like rig.until, but it polls less often, and its failure shows the page."""
        end = time.monotonic() + TIMEOUT_S
        while not (value := condition()):
            assert time.monotonic() < end, f"timed out waiting until: {what}\n{self.text()[:3000]}\n{self.errors[:5]}"
            time.sleep(0.02)
        return value

    def wait_for(self, text, selector="body"):
        self.until(f"{selector} has {text!r}", lambda: text in self.text(selector))

    def rows(self, label):
        """The rows of a table, as dictionaries by column."""
        return self.evaluate(f"""[...document.querySelectorAll('table[aria-label={json.dumps(label)}] > tbody > tr')].map(row =>
            Object.fromEntries([...row.cells].map(cell => [cell.dataset.label, cell.textContent.replaceAll("\\xa0", " ").trim()])))""")

    def click(self, text):
        """The first link, button or summary with this text."""
        find = f"[...document.querySelectorAll('a, button, summary')].find(e => e.textContent.replaceAll('\\xa0', ' ').startsWith({json.dumps(text)}))"
        self.until(f"{text} can be clicked", lambda: self.evaluate(f"(e => e && !e.ariaDisabled && (e.click(), true))({find})"))

    def type(self, selector, text):
        self.evaluate(f"(e => (e.focus(), e.select()))(document.querySelector({json.dumps(selector)}))")
        self.call("Input.insertText", text=text)

    def press(self, key):
        code, text = KEYS[key]
        self.call("Input.dispatchKeyEvent", type="keyDown", key=key, windowsVirtualKeyCode=code, text=text)
        self.call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=code)

    def resize(self, width, height):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def prefer(self, scheme):
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def screenshot(self, path):
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        clip = dict(x=0, y=0, width=size["width"], height=min(size["height"], 2400), scale=1)
        with open(path, "wb") as f:
            f.write(base64.b64decode(self.call("Page.captureScreenshot", captureBeyondViewport=True, clip=clip)["data"]))
