// clients.js -- the subscriptions to client metrics, the clients that push metrics, and their values.

const CLIENT_METRICS_RESOURCE = 16;
const CLIENT_VALUES = new Intl.NumberFormat("en-US", { maximumFractionDigits: 3 });
const SMALL_CLIENT_VALUES = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 3 });

// [{name, settings}, ...]. `settings` has the DescribeConfigs entry of each key.
async function loadSubscriptions() {
  const listed = checkedOnCluster(await askAnyBroker("ListConfigResources", { resource_types: [CLIENT_METRICS_RESOURCE] }), "DescribeConfigs");
  const resources = listed.config_resources.map(({ resource_name }) => ({ resource_type: CLIENT_METRICS_RESOURCE, resource_name, configuration_keys: null }));
  const results = resources.length > 0 ? (await askAnyBroker("DescribeConfigs", { resources })).results : [];
  return results.map(result => ({
    name: result.resource_name, settings: new Map(checkedOnCluster(result, "DescribeConfigs").configs.map(config => [config.name, config])),
  }));
}

// A client that has changed its broker is on both for a while. Its last push counts.
async function loadClients(request) {
  const problems = [], clients = new Map(), full = [];
  const answers = await askServing(
      problems,
      async broker => [broker,
                       checkedOnCluster(await askBroker(broker, "DescribeClientMetrics", request),
                                        "Describe")]);
  if (answers.length === 0) throw problems[0] ?? new Failure("no broker serves");
  for (const [broker, response] of answers) {
    if (response.is_full) full.push(broker);
    for (const each of response.clients) {
      const client = { ...each, id: each.client_instance_id, broker, pushedAt: now() - each.age_ms };
      if (!(clients.get(client.id)?.pushedAt > client.pushedAt)) clients.set(client.id, client);
    }
  }
  return { clients: [...clients.values()], full, off: answers.filter(([, r]) => r.series_count_max === 0).map(([broker]) => broker), problems };
}

function useClients(request = {}) {
  return use(`clients ${JSON.stringify(request)}`, () => loadClients(request), { everyMs: 3000 });
}

function clientLink(client) {
  return anchor(["clients", client.id], {}, named(client.client_id));
}

function clientSoftware(client) {
  return `${client.software_name} ${client.software_version}`;
}

function clientPush(client) {
  if (client.terminating) return state("info", "Closed ", ago(client.pushedAt));
  return now() - client.pushedAt > 2 * client.push_interval_ms + 10000 ? state("warn", "Silent, pushed ", ago(client.pushedAt)) : ago(client.pushedAt);
}

function clientValueColumns() {
  return [
    { title: "Labels", class: "name", cell: row => row.labels && settingText(row.labels), sortBy: row => row.labels },
    numberColumn("Value", row => row.value, value => (Math.abs(value) < 1 ? SMALL_CLIENT_VALUES : CLIENT_VALUES).format(value)),
  ];
}

function subscriptionCommands({ name, settings }) {
  const keys = [...settings.values()].filter(config => config.config_source !== DEFAULT_CONFIG_SOURCE).map(config => config.name);
  return [
    ["Change it (a dry run)", setSettingCommand(["client-metrics", name])],
    ["Delete it (a dry run)", command("configs delete", ["client-metrics", name, ...keys], { "--dry-run": true })],
  ];
}

function subscriptionsCard() {
  const resource = use("subscriptions", loadSubscriptions, { everyMs: 30000, followsMetadata: true });
  const list = (key, ifEmpty) => ({ settings }) => (settings.get(key).value ? settingText(settings.get(key).value) : muted(ifEmpty));
  return card("Subscriptions", null, whyMissing(resource, "the subscriptions") ?? loaded(resource, rows => table({
    label: "Subscriptions", rows, keyOf: row => row.name, order: "Name", prefix: "subscriptions-", size: 10, commandsOf: subscriptionCommands,
    none: "There is no subscription, so no client pushes its metrics.",
    columns: [
      { title: "Name", class: "name", cell: row => named(row.name), sortBy: row => row.name },
      { title: "Metrics", class: "name labelled", cell: list("metrics", "none") },
      { title: "Clients", class: "name labelled", cell: list("match", "all") },
      numberColumn("Interval", row => Number(row.settings.get("interval.ms").value), duration),
    ],
  })));
}

function clientsView() {
  const resource = useClients();
  return [
    heading("Clients"),
    card("Clients that push metrics", resource.data?.clients.length > 0 && h("div.tools", searchBox("Filter clients")),
      whyMissing(resource, "the clients") ?? loaded(resource, ({ clients, full, off }) => [
        full.length > 0 && notice("warn", `Clients are missing: metrics.client.series.max is reached on broker ${ranges(full)}. Subscribe to fewer metrics, or raise it.`),
        off.length > 0 && notice("info", `metrics.client.series.max is 0 on broker ${ranges(off)}, which turns client metrics off.`),
        table({
          label: "Clients", keyOf: client => client.id, order: "Client ID",
          rows: clients.filter(c => matchesSearch([c.client_id, c.id, c.principal, c.address, clientSoftware(c)].join(" "))),
          none: clients.length > 0 ? "No client matches." : "No client has pushed metrics. A running client takes up to five minutes to see a new subscription.",
          columns: [
            { title: "Client ID", class: "name", cell: clientLink, sortBy: c => c.client_id },
            { title: "Instance ID", cell: c => h("code", c.id) },
            { title: "Software", class: "name", cell: clientSoftware, sortBy: clientSoftware },
            { title: "User", class: "name", cell: c => named(c.principal), sortBy: c => c.principal },
            { title: "Address", cell: c => c.address, sortBy: c => c.address },
            numberColumn("Values", c => c.value_count),
            { title: "Last push", cell: clientPush, sortBy: c => c.pushedAt },
          ],
        }),
      ])),
    subscriptionsCard(),
    commands("Commands for client metrics", [["Subscribe to the metrics of producers (a dry run)",
      command("configs set", ["client-metrics", placeholder("NAME"), "metrics=org.apache.kafka.producer.", "interval.ms=30s"], { "--dry-run": true })]]),
  ];
}

function clientView(id) {
  const resource = useClients(/^[\w-]{21}[AQgw]$/.test(id) ? { client_instance_id: id } : {});
  const client = resource.data?.clients.find(each => each.id === id);
  return [
    heading(named(client?.client_id ?? id), ["clients", "Clients"]),
    whyMissing(resource, "the client") ?? loaded(resource, () => (!client ? empty("No broker has metrics of this client. It may have stopped.") : [
      facts([["Instance ID", h("code", id)], ["Software", clientSoftware(client)], ["User", named(client.principal)],
        ["Address", client.address], ["Pushes to", brokerLink(client.broker)], ["Interval", duration(client.push_interval_ms)], ["Last push", clientPush(client)]]),
      card("Values", h("div.tools", searchBox("Filter by name or label")),
        client.omitted_count > 0 && notice("warn", `${plural(client.omitted_count, "value", "is", "are")} omitted. `,
          "One client gets a quarter of metrics.client.series.max, and no series twice."),
        table({
          label: "Values", rows: client.values.filter(row => matchesSearch(`${row.name} ${row.series_name} ${row.labels}`)),
          keyOf: row => `${row.series_name} ${row.labels}`, none: client.values.length > 0 ? "No value matches." : "The client has none of the subscribed metrics.",
          columns: [
            { title: "Metric", class: "name", sortBy: row => row.name,
              cell: row => h("a", { href: href(["client-metrics", row.name]), title: row.series_name }, settingText(row.name)) },
            ...clientValueColumns(),
          ],
        })),
    ])),
  ];
}

// One metric of all clients.
function clientMetricView(name) {
  const resource = useClients({ metric: name });
  return [
    heading(settingText(name), ["clients", "Clients"]),
    card("Values of all clients", null, whyMissing(resource, "the values") ?? loaded(resource, ({ clients }) => {
      const rows = clients.flatMap(client => client.values.map(value => ({ ...value, client })));
      return [table({
        label: "Values", rows, keyOf: row => `${row.client.id} ${row.series_name} ${row.labels}`, order: "-Value", none: "No client has pushed this metric.",
        columns: [
          { title: "Client ID", class: "name", cell: row => clientLink(row.client), sortBy: row => row.client.client_id },
          { title: "Instance ID", cell: row => h("code", row.client.id) },
          { title: "Address", cell: row => row.client.address, sortBy: row => row.client.address },
          ...clientValueColumns(),
        ],
      }), rows.length > 0 && h("p.note", "In /metrics: ", distinct(rows.map(row => row.series_name)).map((series, i) => [i > 0 && ", ", h("code", series.split(/(?<=_)/).map(part => [part, h("wbr")]))]))];
    })),
  ];
}
