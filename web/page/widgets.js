// widgets.js -- the parts that views are made of.

const PAGE_ROWS = 50;
// Each level has a shape of its own, so that no state depends on colour.
const ICONS = {
  good: "M8 1a7 7 0 100 14A7 7 0 008 1zm3 4.3l1.1 1.1L7 11.5 3.9 8.4 5 7.3l2 2z",
  warn: "M8 1l7.8 13.5H.2zm-.8 4.7v4.5h1.6V5.7zm0 5.6v1.6h1.6v-1.6z",
  bad: "M5 1h6l4 4v6l-4 4H5l-4-4V5zm.8 3.7L4.7 5.8 6.9 8l-2.2 2.2 1.1 1.1L8 9.1l2.2 2.2 1.1-1.1"
    + "L9.1 8l2.2-2.2-1.1-1.1L8 6.9z",
  info: "M8 2.5a5.5 5.5 0 100 11 5.5 5.5 0 000-11zM8 4a4 4 0 110 8 4 4 0 010-8z",
};
const SEVERITY = { good: 0, info: 1, warn: 2, bad: 3 };

function icon(level) {
  return h("svg.icon", { class: level, viewBox: "0 0 16 16", "aria-hidden": "true" }, h("path", { d: ICONS[level] }));
}

function state(level, ...text) {
  return h("span.state", { class: level }, icon(level), h("span", text));
}

function muted(...text) {
  return h("span.muted", text);
}

// A name that a user chose. Its direction does not affect the text around it.
function named(text) {
  return text === "" ? muted("(empty name)") : h("bdi", text);
}

function anchor(path, query, ...text) {
  return h("a", { href: href(path, query) }, text);
}

function topicLink(topic) {
  return anchor(["topics", topic], {}, named(topic));
}

function partitionLink(topic, partition) {
  return anchor(["topics", topic], { partition }, named(`${topic}-${partition}`));
}

function groupLink(id) {
  return anchor(["groups", id], {}, named(id));
}

function brokerLink(id) {
  return anchor(["brokers", id], {}, `Broker\u00a0${id}`);
}

function ago(ms) {
  return h("time", { title: dateTime(ms) }, `${duration(now() - ms)} ago`);
}

// A button that cannot be used keeps the focus, which a disabled one would lose.
function button(text, onclick, { isOff = false, ...attributes } = {}) {
  return h("button", { type: "button", onclick: isOff ? null : onclick, "aria-disabled": isOff && "true", ...attributes }, text);
}

function heading(title, parent, ...beside) {
  return h("div.heading",
    parent && h("div.parent", anchor([parent[0]], {}, parent[1]), h("span", { "aria-hidden": "true" }, " /")),
    h("h1", title), beside);
}

function card(title, beside, ...content) {
  return h("section.card", { key: title }, h("div.card-head", h("h2", title), beside), content);
}

// [[label, value], ...]
function facts(pairs) {
  return h("dl.facts", pairs.filter(Boolean).map(([label, value]) => h("div", { key: label }, h("dt", label), h("dd", value))));
}

function percentBar(percent, level = null) {
  return h("span.usage", h("svg", { viewBox: "0 0 100 6", preserveAspectRatio: "none", "aria-hidden": "true" },
    h("rect", { width: percent, height: 6, class: level })), `${percent}\u00a0%`);
}

function notice(level, ...text) {
  return h("p.notice", { class: level }, icon(level), h("span", text));
}

function empty(...text) {
  return h("p.empty", text);
}

// Says what is missing from data that was loaded in part.
function problemNotices(problems = [], prefix = "Incomplete") {
  const messages = distinct(problems.map(problem => problem.message));
  return messages.length > 0 && notice("warn", `${prefix}: ${messages.slice(0, 3).join("; ")}`,
    messages.length > 3 && `; and ${plural(messages.length - 3, "more problem")}`, ".");
}

// The content for a resource of use(), or the reason why there is none.
function loaded(resource, content) {
  const { data, failure } = resource;
  if (data === undefined && !failure) {
    const isLate = isControllerLate() || (resource.isLoading && performance.now() - resource.startedAt >= CONTROLLER_LATE_MS);
    return h("p.empty.loading", resource.needsController && isLate ? "Waiting for the active controller\u2026" : "Loading\u2026");
  }
  if (failure?.isDenied) return notice("info", sentence(failure.message));
  if (data === undefined) return notice("warn", sentence(`not available: ${failure.message}`));
  return [
    failure && !link.failure && notice("warn", sentence(`not updated since ${clock(resource.loadedAt)}: ${failure.message}`)),
    !link.failure && problemNotices(data.problems),
    content(data),
  ];
}

// The brokers omit what the user may not describe, and do not say so.
function rightsNote(what) {
  return session.login !== "none" && h("p.note", `This shows only ${what} on which you have Describe.`);
}

function countsNote() {
  return session.login !== "none" && h("p.note", "The counts of leaders and replicas cover only topics on which you have Describe.");
}

function tabs(label, entries) {
  return h("nav.tabs", { "aria-label": label }, entries.map(([text, path, isCurrent]) =>
    h("a", { href: href(path), "aria-current": isCurrent && "page" }, text)));
}

function searchBox(label, parameter = "q", resets = { page: null }) {
  const oninput = event => setQuery({ [parameter]: event.target.value, ...resets });
  return h("input", { type: "search", name: parameter, "aria-label": label, placeholder: label, autocomplete: "off",
    spellcheck: "false", value: route.query[parameter] ?? "", oninput });
}

function searchText() {
  return (route.query.q ?? "").trim().toLowerCase();
}

function matchesSearch(text) {
  return text.toLowerCase().includes(searchText());
}

// The spellings of cli/base/partition_name.h: orders-0, orders/0 and orders:0.
function partitionMatchesSearch({ topic, partition }) {
  return ["-", "/", ":"].some(separator => matchesSearch(topic + separator + partition));
}

// For text that may name partitions, which it spells orders-0.
function mentionsSearch(text) {
  return matchesSearch(text) || text.toLowerCase().includes(searchText().replace(/(?<=\S)[/:](?=\d|$)/g, "-"));
}

// `options` is [[value, text], ...]; the first is the default. `resets` are parameters that a change removes.
function choice(label, parameter, options, resets = { page: null }) {
  const value = options.some(([each]) => each === route.query[parameter]) ? route.query[parameter] : options[0][0];
  const onchange = event => setQuery({ [parameter]: event.target.value, ...resets });
  return h("label.field", { key: parameter }, h("span", label),
    h("select", { name: parameter, value, onchange }, options.map(([each, text]) => h("option", { value: each }, text))));
}

// ---- Tables.

function compareValues(a, b) {
  return typeof a === "string" && typeof b === "string" ? compareNames(a, b) : (a ?? -1) - (b ?? -1);
}

function tableHead(columns, order, prefix) {
  return h("thead", h("tr", { role: "row" }, columns.map(column => {
    const direction = order === column.title ? "ascending" : order === `-${column.title}` ? "descending" : null;
    const descends = direction ? direction === "ascending" : column.isNumber;
    const onclick = () => setQuery({ [`${prefix}sort`]: (descends ? "-" : "") + column.title, [`${prefix}page`]: null });
    return h("th", { key: column.title, role: "columnheader", scope: "col", "aria-sort": direction, title: column.help,
      class: [column.isNumber && "number", column.sortBy && "sortable"].filter(Boolean).join(" ") },
    column.sortBy ? button(column.title, onclick) : column.title);
  })));
}

// The roles keep it a table for screen readers where a narrow screen shows each row as a block.
function tableRow(columns, row, key, classOf) {
  return h("tr", { key, role: "row", class: classOf?.(row) }, columns.map((column, i) =>
    h(i === 0 ? "th" : "td", { key: column.title, role: i === 0 ? "rowheader" : "cell", scope: i === 0 && "row",
      "data-label": column.title, class: column.isNumber ? "number" : column.class }, column.cell(row))));
}

function pager(label, page, size, total, prefix) {
  const turn = to => () => setQuery({ [`${prefix}page`]: to + 1 });
  const last = Math.ceil(total / size) - 1;
  return h("nav.pager", { "aria-label": `Pages of ${label}` },
    muted(`${number(page * size + 1)}\u2013${number(Math.min(total, (page + 1) * size))} of ${number(total)}`),
    button("First", turn(0), { isOff: page === 0 }), button("Previous", turn(page - 1), { isOff: page === 0 }),
    button("Next", turn(page + 1), { isOff: page === last }), button("Last", turn(last), { isOff: page === last }));
}

// A column is {title, cell(row), sortBy(row), isNumber, help, class}. `order` is a title, with "-" for descending.
// `prefix` tells the parameters of several tables apart. `columns` may be a function of the rows on the page, for
// data that is loaded only for those; `sortKeys` then has sortBy by title. `commandsOf(row)`: see commands.js.
function table({ label, rows, columns, keyOf, classOf, commandsOf, none, order, sortKeys, prefix = "", size = PAGE_ROWS }) {
  if (rows.length === 0) return empty(none);
  order = route.query[`${prefix}sort`] ?? order ?? "";
  const title = order.replace(/^-/, ""), sign = order.startsWith("-") ? -1 : 1;
  const sortBy = sortKeys ? new Map(Object.entries(sortKeys)).get(title) : columns.find(c => c?.title === title)?.sortBy;
  const sorted = sortBy ? [...rows].sort((a, b) => sign * compareValues(sortBy(a), sortBy(b))) : rows;
  const wanted = (naturalNumber(route.query[`${prefix}page`]) || 1) - 1;
  const page = Math.min(wanted, Math.ceil(rows.length / size) - 1);
  const shown = sorted.slice(page * size, (page + 1) * size);
  const used = (sortKeys ? columns(shown) : columns).filter(Boolean).map(c => ({ sortBy: sortKeys?.[c.title], ...c }));
  const idOf = row => `${label} ${keyOf(row)}`;
  if (commandsOf) used.push(openerColumn(idOf));
  return [
    h("div.scroll", h("table", { role: "table", "aria-label": label },
      tableHead(used, order, prefix), h("tbody", shown.map(row =>
        [tableRow(used, row, keyOf(row), classOf), openedRow(idOf(row), used.length, () => commandsOf(row))])))),
    rows.length > size && pager(label, page, size, rows.length, prefix),
  ];
}

function numberColumn(title, valueOf, format = number, help = null) {
  return { title, isNumber: true, cell: row => format(valueOf(row)), sortBy: valueOf, help };
}

function unsorted(column) {
  return { ...column, sortBy: null };
}
