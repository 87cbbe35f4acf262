// commands.js -- `jackdaw` commands to copy into a POSIX shell. The page itself changes nothing.

const COPIED_SHOWN_MS = 4000;
// Characters that a terminal acts on, that cannot be seen, or that look like a blank or a quote of the shell.
const UNTYPED = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\p{Pi}\p{Pf}\u2800]/u;
// No argument can have a zero byte. U+FFFD stands for bytes that are not UTF-8, which the page does not know.
const UNSPELLABLE = /[\0\ufffd]|\p{Cs}/u;

// A word that the user must replace, such as placeholder("NAME"). It needs no quotes.
function placeholder(text) {
  return { placeholder: text };
}

function octal(character) {
  return [...new TextEncoder().encode(character)].map(byte => `\\${byte.toString(8).padStart(3, "0")}`).join("");
}

// One word of a shell command. dash has no $'...', so printf writes the characters that cannot be typed.
function quoted(word) {
  if (/^[\w.:/@+,-][\w.:/@+,=-]*$/.test(word)) return word;
  if (!UNTYPED.test(word)) return `'${word.replaceAll("'", "'\\''")}'`;
  // $(...) drops the newlines at its end.
  let end = word.length;
  while (word[end - 1] === "\n") end--;
  const format = [...word.slice(0, end)].map((c, i) =>
    (c === "\n" ? "\\n" : UNTYPED.test(c) || "\\%'\"!`$".includes(c) || (i === 0 && c === "-") ? octal(c) : c));
  return `"$(printf '${format.join("")}')"${end < word.length ? `'${word.slice(end)}'` : ""}`;
}

// Up to three brokers, so that the command works while one is down.
function bootstrapServers() {
  const brokers = [...currentCluster()?.brokers.values() ?? []].filter(b => b.address !== UNKNOWN);
  return brokers.sort((a, b) => (a.state === "fenced") - (b.state === "fenced")).slice(0, 3).map(b => b.address).join(",");
}

// The arguments after `jackdaw`. See command().
function commandWords(verb, operands, options) {
  const hasDash = value => !value.placeholder && String(value).startsWith("-");
  const flags = Object.entries({ ...options, "-b": bootstrapServers() || null }).flatMap(([name, values]) =>
    [values].flat().filter(value => value != null && value !== false).flatMap(value =>
      (value === true ? [name] : hasDash(value) ? [`${name}=${value}`] : [name, value])));
  return [...verb.split(" "), ...(operands.some(hasDash) ? [...flags, "--", ...operands] : [...operands, ...flags])];
}

let lastCopy = null; // {text, isDone}, while the page shows it.

// navigator.clipboard exists only with HTTPS or on localhost. If the browser refuses, the text stays selected.
function copyCommand(element, text) {
  const oncopy = event => {
    event.clipboardData.setData("text/plain", text);
    event.preventDefault();
  };
  getSelection().selectAllChildren(element);
  document.addEventListener("copy", oncopy);
  const copy = lastCopy = { text, isDone: document.execCommand("copy") };
  document.removeEventListener("copy", oncopy);
  if (copy.isDone) getSelection().removeAllRanges();
  setTimeout(() => {
    if (lastCopy === copy) lastCopy = null;
    redraw();
  }, COPIED_SHOWN_MS);
  redraw();
}

function credentialsHint() {
  return session.login !== "none" && "The cluster needs credentials: add --profile NAME or --command-config FILE.";
}

// command("groups reset", [id], {"--to-earliest": true}) shows `jackdaw groups reset ID --to-earliest -b ...`, with a
// button that copies it. A value is text, a number or a placeholder(). An option is omitted for null and false, has no
// value for true, and is repeated for an array.
function command(verb, operands = [], options = {}) {
  const words = ["jackdaw", ...commandWords(verb, operands, options)];
  if (words.some(word => typeof word === "string" && UNSPELLABLE.test(word))) {
    return h("div.muted", "No command can be shown: a name has a zero byte or is not UTF-8.");
  }
  const texts = words.map(word => word.placeholder ?? quoted(String(word))), text = texts.join(" ");
  const copy = lastCopy?.text === text && lastCopy;
  return h("div.command",
    h("pre", texts.map((each, i) => [i > 0 && " ", h(words[i].placeholder ? "var" : "span", each.split("\n").map((line, n) => [n > 0 && h("br"), line]))])),
    button("Copy", event => copyCommand(event.currentTarget.previousSibling, text), { "aria-label": `Copy the command jackdaw ${verb}` }),
    h("span.muted", { role: "status" }, copy && (copy.isDone ? ["Copied. ", credentialsHint()] : "The browser refuses. Press Ctrl+C.")));
}

// A list of commands that is closed at first. `entries` is [[what it does, command()], ...].
function commands(title, entries) {
  return h("details.commands", { key: title }, h("summary", title),
    h("dl", entries.filter(Boolean).map(([text, shown]) => h("div", { key: text }, h("dt", text), h("dd", shown)))),
    h("p.note", "The page changes nothing. Run a command in a shell, after you replace its ", h("var", "MARKED"), " words. ", credentialsHint()));
}
