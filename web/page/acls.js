// acls.js -- the list of ACLs, and what one principal may do, in words.

const HOSTS_SHOWN = 5;
const SETTINGS_ACTIONS = [["DescribeConfigs", "see settings"], ["AlterConfigs", "change settings"]];
// An action is [operation, words]. With a third item, the same operation on the cluster allows it, too.
const RESOURCE_TYPES = new Map([
  [TOPIC, { noun: "topic", option: "--topic", actions: [["Describe", "see it"], ["Read", "read records"], ["Write", "write records"],
    ["Create", "create it", true], ["Delete", "delete it", true], ["Delete", "delete records"], ["Alter", "add partitions"], ...SETTINGS_ACTIONS] }],
  [GROUP, { noun: "group", option: "--group", actions: [["Describe", "see members and offsets"], ["Read", "join it and commit offsets"],
    ["Delete", "delete it"], ...SETTINGS_ACTIONS] }],
  [CLUSTER, { noun: "cluster", option: "--cluster", actions: [["Describe", "see its state, users and ACLs"],
    ["Alter", "change users, ACLs, replicas and leaders"], ["Create", "create any topic"], ["Delete", "delete any topic"],
    ["DescribeConfigs", "see settings and quotas"], ["AlterConfigs", "change settings and quotas"],
    ["IdempotentWrite", "start an idempotent producer"], ["ClusterAction", "act as a broker"]] }],
  [TRANSACTIONAL_ID, { noun: "transactional ID", option: "--transactional-id", actions: [["Describe", "see its state"],
    ["Write", "run transactions"], ["TwoPhaseCommit", "use two-phase commit"]] }],
  [TOKEN, { noun: "delegation token", option: "--delegation-token", actions: [["Describe", "see it"]] }],
  [TOKEN_OWNER, { noun: "token owner", option: "--user-principal", actions: [["CreateTokens", "create its delegation tokens"],
    ["DescribeTokens", "see its delegation tokens"]] }],
]);
const THE_CLUSTER = { type: CLUSTER, isPrefix: false, name: CLUSTER_NAME, key: "cluster" };

function securityHeading(current) {
  return [heading("Security"), tabs("Users, ACLs or quotas", ["Users", "ACLs", "Quotas"].map(text => [text, [text.toLowerCase()], text === current]))];
}

function principalLink(principal) {
  return anchor(["users", principal], {}, named(principal));
}

function patternText({ type, isPrefix, name }) {
  const { noun } = RESOURCE_TYPES.get(type);
  if (type === CLUSTER) return "the cluster";
  return isPrefix ? [`${noun}s that begin with `, h("code", named(name))] : name === "*" ? `all ${noun}s` : [`${noun} `, h("code", named(name))];
}

// ---- Commands.

function resourceOptions({ type, isPrefix, name }) {
  return { [RESOURCE_TYPES.get(type).option]: type === CLUSTER || name, "--prefixed": isPrefix && type !== CLUSTER };
}

// Without --host and --permission, it would remove other ACLs, too.
function removeAclCommand(acl) {
  const { pattern } = acl, resource = resourceOptions(pattern);
  // `jackdaw acls` finds a prefix of the cluster's name only in this way.
  if (pattern.type === CLUSTER && pattern.isPrefix) resource["--match"] = true;
  return command("acls remove", [], { "--principal": acl.principal, ...resource, "--operation": acl.operation,
    "--permission": acl.allows ? "allow" : "deny", "--host": acl.host, "--dry-run": true });
}

function grantCommands(principal) {
  const who = { "--principal": principal }, topic = { "--topic": placeholder("TOPIC") };
  return [
    ["Allow writing to a topic", command("acls allow", [], { ...who, "--producer": true, ...topic })],
    ["Allow reading a topic in a group", command("acls allow", [], { ...who, "--consumer": true, ...topic, "--group": placeholder("GROUP") })],
    ["Deny an operation on a topic (a dry run)", command("acls deny", [], { ...who, ...topic, "--operation": placeholder("OPERATION"), "--dry-run": true })],
  ];
}

// Says why a resource of use() has no data. For a missing right, it adds the ACL that gives it.
function whyMissing({ data, failure }, what) {
  if (data !== undefined || !failure) return null;
  if (!failure.isDenied) return notice("warn", sentence(`${what}: not available: ${failure.message}`));
  const principal = session.user == null ? "User:ANONYMOUS" : session.login === "certificate" ? session.user : `User:${session.user}`;
  return h("div.denied", notice("info", `To see ${what}, ${failure.message}. An administrator can allow it:`),
    command("acls allow", [], { "--principal": principal, "--cluster": true, "--operation": failure.right }));
}

function noAuthorizerNotice() {
  return notice("warn", "The cluster has no authorizer, so every client that can connect may do everything. ",
    "To use ACLs, set authorizer.class.name and super.users on all nodes.");
}

// ---- Lists.

function aclTable(rows, none) {
  return table({
    label: "ACLs", rows, keyOf: acl => acl.key, prefix: "acls-", none,
    commandsOf: acl => [["Remove this ACL (a dry run)", removeAclCommand(acl)]],
    columns: [
      { title: "Principal", class: "name", cell: acl => principalLink(acl.principal), sortBy: acl => acl.principal },
      { title: "Permission", cell: acl => (acl.allows ? state("good", "Allow") : state("bad", "Deny")), sortBy: acl => Number(acl.allows) },
      { title: "Operation", cell: acl => acl.operation, sortBy: acl => acl.operation },
      { title: "On", class: "name", cell: acl => patternText(acl.pattern), sortBy: acl => `${acl.pattern.type} ${acl.pattern.name}` },
      { title: "From", class: "name", cell: acl => (acl.host === "*" ? muted("any address") : named(acl.host)), sortBy: acl => acl.host },
    ],
  });
}

function filteredAcls({ acls, patterns }) {
  const type = naturalNumber(route.query.type), name = (route.query.name ?? "").trim();
  const words = (route.query.q ?? "").toLowerCase().split(/\s+/).filter(Boolean);
  const matching = name && new Set([...RESOURCE_TYPES.keys()].flatMap(each => matchingPatterns(patterns, { type: each, name })));
  const textOf = acl => (acl.text ??= [acl.principal, acl.allows ? "allow" : "deny", acl.operation, acl.pattern.name, acl.host].join(" ").toLowerCase());
  return acls.filter(acl => (!RESOURCE_TYPES.has(type) || acl.pattern.type === type) && (!matching || matching.has(acl.pattern))
    && words.every(word => textOf(acl).includes(word)));
}

function typeOptions() {
  return [...RESOURCE_TYPES].map(([type, { noun }]) => [String(type), capitalized(noun)]);
}

function aclsView() {
  const resource = useAcls(), resets = { "acls-page": null };
  const tools = resource.data?.isEnabled && h("div.tools", searchBox("Filter by any text", "q", resets),
    searchBox("Applies to the name", "name", resets), choice("Type", "type", [["", "All"], ...typeOptions()], resets));
  return [
    securityHeading("ACLs"),
    card("ACLs", tools, whyMissing(resource, "the ACLs") ?? loaded(resource, data => (!data.isEnabled ? noAuthorizerNotice() : [
      aclTable(filteredAcls(data), data.acls.length > 0 ? "No ACL matches." : "There are no ACLs."),
      h("p.note", "A deny overrides every allow. Choose a principal to see what it may do."),
    ]))),
    resource.data?.isEnabled && commands("Commands for ACLs", grantCommands(placeholder("USER"))),
  ];
}

// ---- What a principal may do.

// [{operation, words, isAllowed, reason, acl}, ...] for the actions on a resource.
function actionsOn(rules, principal, range, resource) {
  const decide = decisionsOn(rules, principal, range, resource);
  const onCluster = resource.type === TOPIC && decisionsOn(rules, principal, range, THE_CLUSTER);
  return RESOURCE_TYPES.get(resource.type).actions.map(([operation, words, isOfCluster]) => {
    const own = decide(operation), wider = isOfCluster && !own.isAllowed && onCluster(operation);
    return { operation, words, ...(wider && wider.isAllowed !== false ? { ...wider, isOfCluster } : own) };
  });
}

function wordsOf(actions) {
  return actions.map(action => action.words).join("; ");
}

// How the answers differ for the addresses that ACLs name.
function hostExceptions(rules, principal, resource, usual) {
  const patterns = [resource, ...resource.type === TOPIC ? [THE_CLUSTER] : []].flatMap(each => matchingPatterns(rules.patterns, each));
  const hosts = [...new Map(aclsFor(principal, patterns).filter(acl => acl.range).map(acl => [acl.range, acl.host]))];
  return [hosts.slice(0, HOSTS_SHOWN).map(([range, host]) => {
    const changed = actionsOn(rules, principal, range, resource).filter((action, i) => action.isAllowed !== usual[i].isAllowed);
    const [gained, lost] = [true, false].map(isAllowed => wordsOf(changed.filter(action => action.isAllowed === isAllowed)));
    return changed.length > 0 && h("div", muted("From ", named(host), ": "), gained && `may ${gained}. `, lost && `may not ${lost}.`);
  }), hosts.length > HOSTS_SHOWN && h("div.muted", `ACLs name ${number(hosts.length - HOSTS_SHOWN)} more addresses. Check one below.`)];
}

function rightsCell(rules, principal, resource) {
  const actions = actionsOn(rules, principal, null, resource), allowed = actions.filter(action => action.isAllowed);
  const denied = actions.filter(action => action.acl && !action.isAllowed), unknown = actions.filter(action => action.isAllowed == null);
  const line = (level, text) => h("div", state(level, text));
  return [
    allowed.length > 0 && line("good", allowed.length === actions.length ? "Everything" : capitalized(wordsOf(allowed))),
    denied.length > 0 && line("bad", `Denied: ${denied.length === actions.length ? "everything" : wordsOf(denied)}`),
    unknown.length > 0 && line("info", `Unknown: ${unknown.length === actions.length ? "everything" : wordsOf(unknown)}`),
    allowed.length + denied.length + unknown.length === 0 && h("div.muted", "Nothing"),
    hostExceptions(rules, principal, resource, actions),
  ];
}

// The patterns at which the answer can change. If resources without ACLs are open, the ACLs of others close them.
function resourcesOfInterest(rules, principal) {
  const own = new Set([principal, EVERY_USER].flatMap(each => rules.byPrincipal.get(each) ?? []).map(acl => acl.pattern));
  const patterns = groupBy([...rules.patterns.values()].filter(each => rules.allowsEveryone !== false || own.has(each)), each => each.type);
  return [...RESOURCE_TYPES.keys()].flatMap(type => {
    if (type === CLUSTER) return [THE_CLUSTER];
    const specific = (patterns.get(type) ?? []).filter(each => each.isPrefix || each.name !== "*");
    const rest = { type, isPrefix: true, name: "", key: `rest ${type}`, hasOthers: specific.length > 0 };
    return type < TOKEN || patterns.has(type) ? [...specific, rest] : [];
  });
}

function rightsTable(rules, principal) {
  const title = resource => (resource.name !== "" ? patternText(resource)
    : `all ${resource.hasOthers ? "other " : ""}${RESOURCE_TYPES.get(resource.type).noun}s`);
  return [
    table({ label: "Rights", rows: resourcesOfInterest(rules, principal), keyOf: resource => resource.key, prefix: "rights-", size: 25,
      columns: [{ title: "On", class: "name", cell: title }, { title: "May", class: "text unlabelled", cell: resource => rightsCell(rules, principal, resource) }] }),
    h("p.note", "The most specific row applies to a name. A consumer needs rights on its topics and on its group."),
  ];
}

function reasonText({ operation, isAllowed, reason, acl, isOfCluster }) {
  if (reason === "no authorizer") return "The cluster has no authorizer.";
  if (reason === "super user") return "The user is in super.users.";
  if (reason === "no match") return "No ACL allows it.";
  if (reason === "no ACL") {
    return `${isOfCluster ? "The cluster" : "It"} has no ACL for anyone, and allow.everyone.if.no.acl.found is ${isAllowed ?? "unknown"}.`;
  }
  return [`An ACL ${acl.allows ? "allows" : "denies"} ${acl.operation} on `, patternText(acl.pattern), " for ", named(acl.principal),
    acl.host !== "*" && [" from ", named(acl.host)], ".", ![operation, "All"].includes(acl.operation) && ` That includes ${operation}.`];
}

function checkCard(rules, principal) {
  const type = [...RESOURCE_TYPES.keys()].find(each => String(each) === route.query.type) ?? TOPIC;
  const resource = type === CLUSTER ? THE_CLUSTER : { type, isPrefix: false, name: route.query.name ?? "" };
  // Only the name of a topic cannot have blanks.
  if (type === TOPIC) resource.name = resource.name.trim();
  const host = (route.query.host ?? "").trim(), range = rangeOf(host);
  const tools = h("div.tools", choice("Type", "type", typeOptions(), {}), type !== CLUSTER && searchBox("Name", "name", {}),
    searchBox("Client address", "host", {}));
  const grant = ({ operation }) => command("acls allow", [], { "--principal": principal, ...resourceOptions(resource),
    "--operation": type === CLUSTER && operation === "Delete" ? "All" : operation, "--host": host || null });
  return card("Check one resource", tools, host && (!range || host.includes("/"))
    ? notice("warn", "The client address is not an IP address, such as 192.0.2.7. ACLs do not match host names.")
    : table({
      label: "Check", rows: resource.name ? actionsOn(rules, principal, range, resource) : [], keyOf: action => action.words, prefix: "check-",
      none: "Enter a name to see each answer, and the ACL that decides it.",
      commandsOf: action => [action.acl ? ["Remove the ACL that decides (a dry run)", removeAclCommand(action.acl)] : ["Allow it", grant(action)]],
      columns: [
        { title: "Action", class: "text", cell: action => capitalized(action.words) },
        { title: "Answer", cell: ({ isAllowed }) => (isAllowed == null ? state("info", "Unknown") : isAllowed ? state("good", "Allowed") : state("bad", "Denied")) },
        { title: "Operation", cell: action => action.operation },
        { title: "Why", class: "text", cell: reasonText },
      ],
    }), resource.name && !host && h("p.note", "Without an address, the ACLs for specific addresses do not count."));
}

function authorizerNotices(authorizer) {
  const { data } = authorizer, isHidden = data && (data.superUsers == null || data.allowsEveryone == null);
  return [
    (isHidden || (!data && authorizer.failure))
      && notice("warn", "These answers follow from the ACLs alone. A user in super.users may do everything, and the page cannot see that setting."),
    whyMissing(authorizer, "super.users and allow.everyone.if.no.acl.found"),
    data?.differing.length > 0 && notice("warn", `The brokers differ in ${some(data.differing)}. These answers are those of broker ${data.broker}. `,
      anchor(["settings"], { show: "differing" }, "Compare the settings")),
  ];
}

function rightsCards(principal) {
  const acls = useAcls(), authorizer = useAuthorizer(), title = "What may this user do?";
  if (!acls.data) return card(title, null, whyMissing(acls, "the ACLs") ?? loaded(acls));
  if (!acls.data.isEnabled) return card(title, null, noAuthorizerNotice());
  if (!authorizer.data && !authorizer.failure) return card(title, null, loaded(authorizer));
  const rules = { ...acls.data, ...authorizer.data };
  const own = distinct([principal, EVERY_USER]).flatMap(each => rules.byPrincipal.get(each) ?? []);
  return [
    card(title, null, authorizerNotices(authorizer), loaded(acls, () => (rules.superUsers?.includes(principal)
      ? notice("good", "Everything: the user is in super.users, so no ACL applies to it.") : rightsTable(rules, principal)))),
    checkCard(rules, principal),
    card("ACLs for this user", null, aclTable(own, "No ACL names this user or User:*.")),
  ];
}
