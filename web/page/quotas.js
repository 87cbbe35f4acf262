// quotas.js -- the client quotas, and which of them apply to a user.

// `option` is that of `jackdaw quotas`.
const QUOTA_KINDS = [
  { key: "producer_byte_rate", title: "Produce", option: "produce", format: value => `${bytes(value)}/s` },
  { key: "consumer_byte_rate", title: "Consume", option: "consume", format: value => `${bytes(value)}/s` },
  { key: "request_percentage", title: "Request time", option: "request-percentage", format: value => `${value}\u00a0%` },
  { key: "controller_mutation_rate", title: "Partition changes", option: "mutations", format: value => `${value}/s` },
  { key: "connection_creation_rate", title: "New connections", option: "connections", format: value => `${value}/s` },
];
const QUOTA_PARTS = [["user", "user"], ["client-id", "client ID"], ["ip", "address"]];
const QUOTA_NOTE = "A quota applies on each broker; that of partition changes applies in the whole cluster.";

// A part of an entity is a name, null for the default, or undefined if the entity lacks it.
function quotaKey(...parts) {
  return JSON.stringify(QUOTA_PARTS.map((_, i) => (parts[i] === undefined ? 0 : parts[i])));
}

// The quotas by quotaKey(), in order: {key, entity, values}.
async function loadQuotas() {
  const response = checkedOnCluster(await askAnyBroker("DescribeClientQuotas", { components: [], strict: false }), "DescribeConfigs");
  const quotas = response.entries.map(entry => {
    const entity = Object.fromEntries(entry.entity.map(part => [part.entity_type, part.entity_name]));
    return { key: quotaKey(...QUOTA_PARTS.map(([type]) => entity[type])), entity, values: new Map(entry.values.map(v => [v.key, v.value])) };
  });
  return new Map(quotas.sort((a, b) => compareNames(a.key, b.key)).map(quota => [quota.key, quota]));
}

function useQuotas() {
  return use("quotas", loadQuotas, { everyMs: 30000, followsMetadata: true });
}

// Quotas ignore the type of a principal.
function userOf(principal) {
  return principal.slice(principal.indexOf(":") + 1);
}

// The most specific quota that sets the key, as in meta_quota_of_client(). `clientId` is null for one that no quota names.
function quotaOfClient(quotas, user, clientId, key) {
  return [user, null, undefined].flatMap(each => [clientId, null, undefined].map(id => quotas.get(quotaKey(each, id))))
    .find(quota => quota?.values.has(key));
}

function entityText({ entity }) {
  return QUOTA_PARTS.filter(([type]) => type in entity).map(([type, noun], i) => [i > 0 && " with ",
    entity[type] == null ? `each ${noun}` : [`${noun} `, type === "user" ? anchor(["users", `User:${entity.user}`], {}, named(entity.user)) : named(entity[type])]]);
}

function quotaCommands(entity, canDelete) {
  const who = Object.fromEntries(Object.entries(entity).map(([type, name]) => (name == null ? [`--default-${type}`, true] : [`--${type}`, name])));
  const values = "ip" in entity ? { "--connections": placeholder("COUNT") } : { "--produce": placeholder("SIZE"), "--consume": placeholder("SIZE") };
  return [
    ["ip" in entity ? "Limit the new connections per second" : "Limit the bytes per second, such as to 10MiB", command("quotas set", [], { ...who, ...values })],
    canDelete && ["Delete these quotas (a dry run)", command("quotas delete", [], { ...who, "--dry-run": true })],
  ];
}

function quotaValue(quota, { key, format }) {
  return h("span", { title: `${key}=${quota.values.get(key)}` }, format(quota.values.get(key)));
}

function quotasView() {
  const resource = useQuotas();
  return [
    securityHeading("Quotas"),
    card("Quotas", resource.data && h("div.tools", searchBox("Filter by name")), whyMissing(resource, "the quotas") ?? loaded(resource, quotas => [
      table({
        label: "Quotas", rows: [...quotas.values()].filter(quota => matchesSearch(Object.values(quota.entity).join(" "))), keyOf: quota => quota.key,
        none: quotas.size > 0 ? "No quota matches." : "There are no quotas.", commandsOf: quota => quotaCommands(quota.entity, true),
        columns: [
          { title: "For", class: "name", cell: entityText },
          ...QUOTA_KINDS.map(kind => ({ title: kind.title, isNumber: true, help: kind.key, sortBy: quota => quota.values.get(kind.key),
            cell: quota => quota.values.has(kind.key) && quotaValue(quota, kind) })),
        ],
      }),
      h("p.note", `${QUOTA_NOTE} The most specific one counts: the user comes before the client ID, and a name before "each".`),
    ])),
    commands("Commands for quotas", [["Limit a user", { user: placeholder("USER") }], ["Limit each user without a quota", { user: null }],
      ["Limit a client ID", { "client-id": placeholder("ID") }], ["Limit the new connections of an address", { ip: placeholder("ADDRESS") }],
    ].map(([text, entity]) => [text, quotaCommands(entity)[0][1]])),
  ];
}

function userQuotasCard(principal) {
  const resource = useQuotas(), user = userOf(principal), kinds = QUOTA_KINDS.filter(kind => kind.option !== "connections");
  return card("Quotas that apply", null, whyMissing(resource, "the quotas") ?? loaded(resource, quotas => {
    const rowOf = id => ({ id, found: kinds.map(kind => quotaOfClient(quotas, user, id, kind.key)) }), rest = rowOf(null);
    const ids = distinct([...quotas.values()].filter(({ entity }) => (entity.user ?? user) === user).map(({ entity }) => entity["client-id"]));
    const rows = ids.filter(id => id != null).map(rowOf).filter(row => row.found.some((quota, i) => quota !== rest.found[i]));
    return [table({
      label: "Quotas of the user", rows: rows.length > 0 || rest.found.some(Boolean) ? [...rows, rest] : [], keyOf: row => JSON.stringify(row.id),
      prefix: "quotas-", size: 10, none: "No quota limits this user.",
      columns: [
        { title: "Client ID", class: "name labelled", cell: row => (row.id == null ? rows.length > 0 ? "any other" : "any" : h("code", named(row.id))) },
        ...kinds.map((kind, i) => ({ title: kind.title, class: "name", help: kind.key,
          cell: ({ found }) => (found[i] ? [quotaValue(found[i], kind), " ", muted("(", entityText(found[i]), ")")] : muted("no limit")) })),
      ],
    }), quotas.size > 0 && h("p.note", QUOTA_NOTE)];
  }));
}
