// settings.js -- the settings of a broker, and which differ between brokers. The brokers do not send secrets.

// By Kafka's numbers.
const SETTING_SOURCES = { 2: "This broker", 3: "Cluster", 4: "File or environment", 5: "Default" };
const SETTING_FILTERS = new Map([
  ["", ["All", () => true]],
  ["set", ["Not at the default", row => row.config && row.config.config_source !== DEFAULT_CONFIG_SOURCE]],
  ["differing", ["Different between brokers", row => row.variants.length > 1]],
]);

// Adds `keys`: [{name, variants}, ...]. A variant is the brokers that have the same value.
async function loadSettings() {
  const { byBroker, problems } = await loadBrokerSettings(null);
  const valueOf = config => (config ? JSON.stringify([config.value, config.is_sensitive]) : "");
  const keys = distinct([...byBroker.values()].flatMap(settings => [...settings.keys()])).sort(compareNames)
    .map(name => ({ name, variants: [...groupBy(byBroker.keys(), id => valueOf(byBroker.get(id).get(name))).values()] }));
  return { byBroker, keys, problems };
}

// A long key or list breaks after a dot or a comma, and not inside a word or an address.
function settingText(text) {
  return h("code", named(text.split(/(?<=,|[a-z]\.)/).map((part, i) => [i > 0 && h("wbr"), part])));
}

function settingValue(config) {
  if (config?.is_sensitive) return muted("hidden");
  return config?.value == null ? muted("not set") : config.value === "" ? muted("empty") : settingText(config.value);
}

// `target` is the operands that name the resource, such as ["topic", "orders"].
function setSettingCommand(target, key) {
  return command("configs set", [...target, key ? placeholder("VALUE", `${key}=`) : placeholder("KEY=VALUE")], { "--dry-run": true });
}

function deleteSettingCommand(target, key) {
  return command("configs delete", [...target, key], { "--dry-run": true });
}

function brokerSettingCommands(id, { name, config }) {
  if (config?.read_only) return [["This key needs a restart", muted("Change it in the properties file or the environment of the broker.")]];
  const target = !config || config.config_source === 2 ? ["broker", id] : ["cluster"], where = target.length > 1 ? `broker ${id}` : "all brokers";
  return [
    [`Change it for ${where} (a dry run)`, setSettingCommand(target, name)],
    [2, 3].includes(config?.config_source) && [`Delete the value for ${where} (a dry run)`, deleteSettingCommand(target, name)],
  ];
}

function settingsTable({ byBroker, keys }, id) {
  const [, isShown] = SETTING_FILTERS.get(route.query.show) ?? SETTING_FILTERS.get("");
  const isUsual = row => row.variants.length === 1 && row.config.config_source === DEFAULT_CONFIG_SOURCE;
  const rows = keys.map(key => ({ ...key, config: byBroker.get(id).get(key.name) }))
    .filter(row => isShown(row) && matchesSearch(`${row.name}=${row.config?.value ?? ""}`)).sort((a, b) => isUsual(a) - isUsual(b));
  const others = ({ name, variants }) => {
    const rest = variants.filter(ids => !ids.includes(id));
    return [rest.slice(0, 3).map(ids => h("div", muted(`${ids.length > 1 ? "Brokers" : "Broker"} ${ranges(ids)}: `), settingValue(byBroker.get(ids[0]).get(name)))),
      rest.length > 3 && muted(`and ${plural(rest.length - 3, "more value")}`)];
  };
  return table({
    label: "Settings", rows, keyOf: row => row.name, none: "No setting matches.", commandsOf: row => brokerSettingCommands(id, row),
    columns: [
      { title: "Key", class: "name", cell: row => settingText(row.name), sortBy: row => row.name },
      { title: "Value", class: "name", cell: row => settingValue(row.config) },
      { title: "Set by", cell: row => SETTING_SOURCES[row.config?.config_source] ?? UNKNOWN, sortBy: row => row.config?.config_source },
      byBroker.size > 1 && { title: "Differs on", class: "name differs", cell: others },
    ],
  });
}

function settingsView(cluster) {
  const resource = use("settings", loadSettings, { everyMs: 30000, followsMetadata: true });
  const ids = [...cluster.brokers.keys()], wanted = naturalNumber(route.query.broker);
  const id = wanted ?? resource.data?.byBroker.keys().next().value ?? ids[0], fenced = ids.filter(each => !servingBrokers().includes(each));
  const brokers = distinct([id, ...ids]).map(each => [String(each), each]);
  const tools = resource.data && h("div.tools", searchBox("Filter by key or value"), choice("Broker", "broker", wanted == null ? brokers : brokers.sort((a, b) => a[1] - b[1])),
    choice("Show", "show", [...SETTING_FILTERS].map(([value, [text]]) => [value, text])));
  const absence = !ids.includes(id) ? "is not registered" : fenced.includes(id) ? "is fenced" : "has not responded";
  return [
    heading("Settings"),
    card("Settings of a broker", tools, whyMissing(resource, "the settings") ?? loaded(resource, data => (!data.byBroker.has(id)
      ? notice("warn", `Broker ${id} ${absence}, so its settings are unknown.`) : [
        fenced.length > 0 && notice("info", `Fenced brokers are not compared: ${ranges(fenced)}.`), settingsTable(data, id),
        h("p.note", "Keys that are set or differ come first. Secrets are hidden, and are not compared."),
      ]))),
    commands("Commands for settings", [["Change a setting of all brokers (a dry run)", setSettingCommand(["cluster"])],
      ids.includes(id) && [`Change a setting of broker ${id} (a dry run)`, setSettingCommand(["broker", id])]]),
  ];
}
