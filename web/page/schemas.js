// schemas.js -- the subjects of the schema registry, the versions of one, and the subjects of a topic.

const SCHEMAS_EVERY_MS = 10000, SCHEMA_ROWS = 10;
const SCHEMA_TYPES = new Map([["AVRO", "Avro"], ["PROTOBUF", "Protobuf"], ["JSON", "JSON Schema"]]);
const SCHEMA_ID = /^(\d{1,9}|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12})$/;

// A GET of the registry's API. null: it has no such thing.
async function askRegistry(path, query = {}) {
  const target = `/${path.map(encodeURIComponent).join("/")}?${new URLSearchParams(query)}`;
  const { status, body } = await enqueue(REGISTRY_QUEUE, "api/registry", { target }), json = JSON.parse(body);
  if (status === 200 || status === 404) return status === 200 ? json : null;
  throw new Failure(json.message, { status, isDenied: status === 403 });
}

function useRegistry(path, query) {
  return use(`registry ${JSON.stringify([path, query])}`, async () => ({ found: await askRegistry(path, query) }), { everyMs: SCHEMAS_EVERY_MS });
}

// ":.eu:orders-value" has the context ":.eu:".
function subjectParts(subject) {
  const [, context = "", name] = subject.match(/^(:\.[^:]*:)?(.*)$/s);
  return { context, name, topic: name.match(/^(.+)-(?:key|value)$/)?.[1] };
}

function subjectLink(subject, version) {
  return anchor(["schemas", subject], { version }, named(subject), version != null && `, version\u00a0${version}`);
}

function subjectTopicLink(subject) {
  const { topic } = subjectParts(subject);
  return currentCluster().topicsByName.has(topic) && topicLink(topic);
}

// The versions that have an ID or a GUID, as links.
function holdersOf(id, context) {
  const { data, failure } = useRegistry(["resolved"], { [String(id).includes("-") ? "guid" : "id"]: id, subject: context, imports: false });
  if (!data) return muted(failure ? sentence(failure.message) : "Loading\u2026");
  return data.found ? h("span.list", data.found.subjects.slice(0, PAGE_ROWS).map(each => h("span", subjectLink(each.subject, each.version), " ")),
    data.found.subjects.length > PAGE_ROWS && muted(`and ${number(data.found.subjects.length - PAGE_ROWS)} more`)) : muted("no such schema");
}

function registerCommand(subject = placeholder("SUBJECT")) {
  return command("schemas register", [subject, placeholder("FILE")]);
}

// ---- All subjects.

function noSubjects() {
  return ["There are no schemas. Serializers register theirs if schema.registry.url is a broker's HTTP address with the path /registry. ",
    "To register a file (.avsc, .proto or .json) for the values of the topic orders, use the subject orders-value:", registerCommand()];
}

// The registry sorts the names. The filter runs once for each text, because there can be 100,000.
function subjectsTable(data, isDeleted) {
  const all = data.found ?? [], text = searchText();
  if (data.text !== text) Object.assign(data, { text, rows: all.filter(subject => subject.toLowerCase().includes(text)) });
  return table({
    label: "Subjects", rows: data.rows, keyOf: subject => subject,
    none: all.length > 0 ? "No subject's name matches." : isDeleted ? "No subject is deleted." : noSubjects(),
    columns: [{ title: "Subject", class: "name", cell: subject => subjectLink(subject) }, { title: "Topic", class: "name", cell: subjectTopicLink }],
  });
}

function subjectsView() {
  if (!session.has_schemas) return [heading("Schemas"), card("Subjects", null, empty(noSubjects()))];
  const isDeleted = route.query.show === "deleted", subjects = useRegistry(["subjects"], { deletedOnly: isDeleted });
  return [
    heading("Schemas"),
    card("Subjects", h("div.tools", searchBox("Name, ID or GUID"), choice("Show", "show", [["", "In use"], ["deleted", "Deleted"]])),
      SCHEMA_ID.test(searchText()) && notice("info", `Schema ${searchText()}: `, holdersOf(searchText(), "")),
      loaded(subjects, data => subjectsTable(data, isDeleted)), rightsNote("the subjects of topics")),
    commands("Commands for schemas", [["Register a schema (.avsc, .proto or .json)", registerCommand()],
      ["Show the registry's compatibility level", command("schemas compatibility")],
      ["Copy another registry with its IDs (a dry run)", command("schemas copy", [placeholder("URL")], { "--dry-run": true })]]),
  ];
}

// ---- One subject.

// An imported text that does not parse has no readable form, and is shown as it is.
function useVersion(subject, version) {
  const ask = query => askRegistry(["subjects", subject, "versions", version], { deleted: true, referenceFormat: "qualified", ...query });
  return use(`schema ${version} ${subject}`, async () => {
    const found = await ask({ format: "readable" }).catch(failure => (failure.status === 422 ? ask({}) : Promise.reject(failure)));
    if (!found) throw new Failure(`the subject has no version ${version}`);
    return { schemaType: "AVRO", references: [], ...found };
  }, { everyMs: 60000 });
}

// Deleted versions have negative numbers.
function versionsCard(subject, versions, chosen) {
  const cell = valueOf => signed => {
    const { data, failure } = useVersion(subject, Math.abs(signed));
    return data ? valueOf(data) : muted(failure ? "not available" : UNKNOWN);
  };
  const go = (changes, attributes, ...text) => h("a", { href: href(route.path, { ...route.query, version: chosen, ...changes }), ...attributes }, text);
  return card(plural(versions.length, "version"), null, table({
    label: "Versions", rows: versions.toReversed(), keyOf: Math.abs, size: SCHEMA_ROWS, classOf: signed => Math.abs(signed) === chosen && "moved",
    columns: [
      { title: "Version", cell: signed => [go({ version: Math.abs(signed), from: null }, { "aria-current": Math.abs(signed) === chosen && "true" },
        `Version ${Math.abs(signed)}`), signed < 0 && [" ", h("span.tag", "deleted")]] },
      { title: "Type", cell: cell(v => SCHEMA_TYPES.get(v.schemaType) ?? v.schemaType) },
      { title: "ID", cell: cell(v => v.id) },
      { title: "GUID", cell: cell(v => h("code", v.guid)) },
      { title: "Registered", cell: cell(v => (v.ts > 0 ? clock(v.ts) : UNKNOWN)) },
      { title: "Differences", class: "unlabelled", cell: signed => (Math.abs(signed) === chosen ? muted("shown below")
        : go({ from: Math.abs(signed) }, {}, `Compare with ${chosen}`)) },
    ],
  }));
}

// Two versions can differ in more than their texts.
function versionLines(v) {
  const json = name => (v[name] ? `${name}: ${JSON.stringify(v[name], null, 2)}`.split("\n") : []);
  return [`type: ${v.schemaType}`, ...v.references.map(r => `reference ${r.name}: ${r.subject}, version ${r.version}`), ...json("metadata"), ...json("ruleSet"),
    ...v.schema.trimEnd().replaceAll("\t", "    ").split(/\r?\n/)];
}

function differencesCard(subject, one, other) {
  const [from, to] = [one, other].sort((a, b) => a - b), older = useVersion(subject, from), newer = useVersion(subject, to);
  return card(`From version ${from} to ${to}`, anchor(route.path, { ...route.query, from: null }, "Close"), loaded(older, a => loaded(newer, b => {
    if (b.diff?.guid !== a.guid) b.diff = { guid: a.guid, lines: diffLines(versionLines(a), versionLines(b)) };
    return b.diff.lines.length > 0 ? diffText(b.diff.lines) : empty("The versions do not differ.");
  })));
}

function versionCard(subject, version) {
  return card(`Version ${version}`, null, loaded(useVersion(subject, version), v => [
    h("pre.schema", v.schema.trimEnd()),
    ["metadata", "ruleSet"].map(name => v[name] && h("pre.schema", muted(`${name}: `), JSON.stringify(v[name], null, 2))),
  ]));
}

function referenceCards(subject, version) {
  const referrers = useRegistry(["subjects", subject, "versions", version, "referencedby"]);
  return h("div.pair",
    card("References", null, loaded(useVersion(subject, version), v => table({
      label: "References", rows: v.references, keyOf: r => r.name, prefix: "references-", size: SCHEMA_ROWS, none: "This version refers to no other schema.",
      columns: [{ title: "Name", class: "name", cell: r => named(r.name) }, { title: "Schema", class: "name", cell: r => subjectLink(r.subject, r.version) }],
    }))),
    card("Referenced by", null, loaded(referrers, ({ found }) => table({
      label: "Referenced by", rows: found ?? [], keyOf: id => id, prefix: "referrers-", size: SCHEMA_ROWS, none: "No schema refers to this version.",
      columns: [{ title: "ID", class: "labelled", cell: id => id }, { title: "Schema", class: "name", cell: id => holdersOf(id, subjectParts(subject).context) }],
    }))));
}

function subjectSetting(kind, subject, name) {
  const { data, failure } = useRegistry([kind, subject], { defaultToGlobal: true });
  return data?.found?.[name] ?? (failure ? h("span.fault.muted", sentence(failure.message)) : UNKNOWN);
}

function subjectView(subject) {
  const versions = useRegistry(["subjects", subject, "versions"], { deleted: true, deletedAsNegative: true }), topic = subjectTopicLink(subject);
  return [heading(named(subject), ["schemas", "Schemas"]), loaded(versions, ({ found }) => {
    if (!found) return notice("warn", "This subject does not exist.");
    const latest = found.findLast(signed => signed > 0), chosen = naturalNumber(route.query.version) ?? latest ?? -found.at(-1);
    const from = naturalNumber(route.query.from);
    return [
      facts([["Latest version", latest ?? "all are deleted"], ["Compatibility", subjectSetting("config", subject, "compatibilityLevel")],
        ["Mode", subjectSetting("mode", subject, "mode")], topic && ["Topic", topic]]),
      versionsCard(subject, found, chosen), from != null && differencesCard(subject, from, chosen), versionCard(subject, chosen), referenceCards(subject, chosen),
      commands("Commands for this subject", [["Print this version", command("schemas show", [subject, chosen])],
        ["Check whether a file is compatible", command("schemas check", [subject, placeholder("FILE")])], ["Register it", registerCommand(subject)],
        ["Set the compatibility level (a dry run)", command("schemas compatibility", [subject], { "--set": placeholder("LEVEL"), "--dry-run": true })],
        ["Delete this version (a dry run)", command("schemas delete", [subject, chosen], { "--dry-run": true })]]),
    ];
  })];
}

// ---- A topic.

// The subjects T-key and T-value, and those of TopicRecordNameStrategy, in all contexts.
function subjectsOfTopic({ name }, subjects) {
  return subjects.filter(subject => {
    const parts = subjectParts(subject);
    return parts.topic ? parts.topic === name : /^[\w.]+$/.test(parts.name.slice(name.length + 1));
  });
}

function topicSchemasCard(topic) {
  const configs = useTopicConfigs(topic), keys = configs.data?.filter(c => /\.(schema|subject)\./.test(c.name) && c.config_source !== DEFAULT_CONFIG_SOURCE);
  if (!session.has_schemas && !(keys?.length > 0)) return null;
  const subjects = session.has_schemas ? useRegistry(["subjects"], { subjectPrefix: `:*:${topic.name}-` }) : { data: {} };
  const isOn = keys?.some(c => c.name.endsWith(".validation") && c.value?.toLowerCase() === "true");
  return card("Schemas", keys && (isOn ? state("good", "Records are validated") : muted("Records are not validated")),
    loaded(subjects, ({ found }) => table({
      label: "Subjects of this topic", rows: subjectsOfTopic(topic, found ?? []), keyOf: subject => subject, prefix: "subjects-", size: SCHEMA_ROWS,
      none: "No subject has the name of this topic.", columns: [{ title: "Subject", class: "name", cell: subject => subjectLink(subject) }],
    })),
    keys?.length > 0 && h("p.note", h("span.list", keys.map(c => h("code", `${c.name}=${c.value} `)))));
}
