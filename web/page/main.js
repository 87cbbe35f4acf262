// main.js -- the header, the choice of the view, and the timers.

const SESSION_EVERY_MS = 250;
const SECTIONS = [["", "Overview", "brokers"], ["topics", "Topics", "partitions", "mirrors"], ["schemas", "Schemas"], ["groups", "Groups"],
  ["transactions", "Transactions"], ["clients", "Clients", "client-metrics"], ["disks", "Disks"], ["balance", "Balance"], ["users", "Security", "acls", "quotas"],
  ["settings", "Settings"], ["events", "Events"]];
const THEMES = ["auto", "light", "dark"];
const LOGO = "M22.5 8.6l-4.3-1.5a4.7 4.7 0 00-8.9 1.3L1.5 19.5l6.8-2.3 2.9-.2-.7 4h1.5l.8-4.2a6.7 6.7 0 "
  + "005.5-6.6zM15.3 6.3a1 1 0 110 2 1 1 0 010-2z";

function setTheme(theme) {
  document.documentElement.dataset.theme = theme;
  try {
    localStorage.setItem("theme", theme);
  } catch {
    // The browser may forbid storage.
  }
  redraw();
}

function storedTheme() {
  try {
    return THEMES.find(theme => theme === localStorage.getItem("theme")) ?? "auto";
  } catch {
    return "auto";
  }
}

function togglePause() {
  link.isPaused = !link.isPaused;
  redraw();
}

function nodeName() {
  return session ? `${session.role} ${session.node_id}` : "the node";
}

function header() {
  const isIn = session && !needsLogin(), { theme } = document.documentElement.dataset;
  const [level, text] = link.failure ? ["bad", "Disconnected"] : link.isPaused ? ["info", "Paused"] : ["good", "Live"];
  return [
    button("Skip to the content", () => document.getElementById("main").focus(), { class: "skip" }),
    h("a.brand", { href: "#/" }, h("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: LOGO })), "Jackdaw"),
    isIn && h("nav.sections", { "aria-label": "Main" }, SECTIONS.map(([path, title, ...others]) =>
      h("a", { href: href([path]), "aria-current": [path, ...others].includes(route.path[0]) && "page" }, title))),
    h("div.controls",
      isIn && h("span.link", { title: `This page is served by ${nodeName()}, version ${session.version}` },
        state(level, text), h("span.muted.wide", ` \u00b7 ${nodeName()}`)),
      isIn && button(link.isPaused ? "Resume" : "Pause", togglePause, { key: "pause" }),
      button(`Theme: ${theme}`, () => setTheme(THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length]), { key: "theme" }),
      isIn && session.login === "certificate" && h("span.muted", { title: "The principal of your certificate" }, named(session.user)),
      isIn && session.login === "required" && button(["Log out ", named(session.user)], logOut, { key: "logout" })),
  ];
}

function currentView() {
  if (!session) return link.failure ? heading("Not connected") : h("p.empty.loading", "Loading\u2026");
  if (needsLogin()) return loginView();
  const [section, name, tab] = route.path, resource = useCluster();
  const views = new Map(Object.entries({
    "": overviewView,
    brokers: cluster => (name == null ? overviewView(cluster) : brokerView(cluster, name)),
    topics: cluster => (name ? topicView(cluster, name, tab) : topicsView(cluster)),
    partitions: partitionsView,
    mirrors: () => (name ? mirrorView(name) : mirrorsView()),
    schemas: () => (name ? subjectView(name) : subjectsView()),
    groups: () => (name == null ? groupsView() : groupView(name)),
    transactions: transactionsView,
    clients: () => (name ? clientView(name) : clientsView()),
    "client-metrics": () => (name ? clientMetricView(name) : clientsView()),
    disks: disksView,
    balance: balanceView,
    users: () => (name ? userView(name) : usersView()),
    acls: aclsView,
    quotas: quotasView,
    settings: settingsView,
    events: eventsView,
  }));
  if (!views.has(section)) return [heading("No such view"), h("p", anchor([""], {}, "Go to the overview"))];
  if (!resource.data) return [resource.failure && heading("The cluster is not available"), loaded(resource)];
  const content = loaded(resource, views.get(section));
  announceEvents();
  return content;
}

function draw() {
  show("top", header());
  // The text does not change while the node is away, because a screen reader reads each change.
  show("alert", link.failure && notice("bad", h("strong", `No response from ${nodeName()}, which serves this page.`),
    session && ` The data is stale since ${clock(session.wall_ms)}.`, " The page keeps trying. Every other node serves it, too."));
  show("main", h("div.view", { key: route.path.slice(0, 2).join("/") }, currentView()));
  focusNewLogin();
  const title = [document.querySelector("h1")?.textContent, "Jackdaw"].filter(Boolean).join(" \u00b7 ");
  if (document.title !== title) document.title = title;
}

async function pollSession() {
  if (!session || !(document.hidden || link.isPaused)) await loadSession();
  if (session && !document.hidden && !link.isPaused && !link.failure && !needsLogin()) probeSilentBrokers();
  setTimeout(pollSession, link.failure || needsLogin() ? 1000 : SESSION_EVERY_MS);
}

addEventListener("hashchange", () => {
  const before = route.path.slice(0, 2).join("/");
  route = parseRoute();
  link.isPaused = false;
  if (route.path.slice(0, 2).join("/") !== before) {
    openEvents.clear();
    openRow = null;
    document.getElementById("main").focus({ preventScroll: true });
    scrollTo(0, 0);
  }
  redraw();
});
document.addEventListener("visibilitychange", redraw);
document.documentElement.dataset.theme = storedTheme();
setInterval(() => document.hidden || redraw(), 1000); // For the ages of things.
redraw();
pollSession();
