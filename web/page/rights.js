// rights.js -- loads the ACLs, and decides by them as security/acl/authorizer.h does. A test compares the two.

const TOPIC = 2, GROUP = 3, CLUSTER = 4, TRANSACTIONAL_ID = 5, TOKEN = 6, TOKEN_OWNER = 7;
const CLUSTER_NAME = "kafka-cluster", EVERY_USER = "User:*", SECURITY_DISABLED = 54;
// By Kafka's numbers.
const OPERATIONS = ["", "", "All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs",
  "AlterConfigs", "IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit"];
const IMPLIED_BY = { Describe: ["Read", "Write", "Delete", "Alter"], DescribeConfigs: ["AlterConfigs"] };
const AUTHORIZER_KEYS = ["authorizer.class.name", "super.users", "allow.everyone.if.no.acl.found"];

// ---- Addresses, as in security/acl/hosts.c.

// The address in hexadecimal digits, or null.
function addressDigits(text) {
  if (!text.includes(":")) {
    const parts = text.split(".");
    const isValid = parts.length === 4 && parts.every(part => /^(0|[1-9]\d{0,2})$/.test(part) && part < 256);
    return isValid ? parts.map(part => Number(part).toString(16).padStart(2, "0")).join("") : null;
  }
  const bare = text.replace(/^\[(.*)\]$/s, "$1").split("%")[0];
  if (!/^[\da-f:.]+$/i.test(bare) || !URL.canParse(`http://[${bare}]`)) return null;
  const [head, tail = ""] = new URL(`http://[${bare}]`).hostname.slice(1, -1).split("::")
    .map(half => half.split(":").filter(Boolean).map(group => group.padStart(4, "0")).join(""));
  return head + tail.padStart(32 - head.length, "0");
}

// An address or a CIDR range as text that begins with the text of each range that contains it. null: it is neither.
function rangeOf(text) {
  const [, host, count] = text.trim().match(/^([^/]+)(?:\/(\d{1,3}))?$/) ?? [], digits = host && addressDigits(host);
  if (!digits || count > 4 * digits.length) return null;
  const bits = BigInt(`0x${digits}`).toString(2).padStart(4 * digits.length, "0").slice(0, count);
  if (digits.length === 8) return `4:${bits}`;
  return bits.startsWith("0".repeat(80) + "1".repeat(16)) ? `4:${bits.slice(96)}` : `6:${bits}`;
}

// ---- Loading.

// A request that needs `right` on the cluster. whyMissing() shows the ACL for it.
function checkedOnCluster(response, right) {
  try {
    return checked(response, { right });
  } catch (failure) {
    throw Object.assign(failure, { right });
  }
}

function patternKey(type, isPrefix, name) {
  return `${type} ${Number(isPrefix)} ${name}`;
}

// A pattern is {type, isPrefix, name, acls}. Returns them by patternKey(), and all ACLs in order and by principal.
async function loadAcls() {
  const all = { resource_type_filter: 1, resource_name_filter: null, pattern_type_filter: 1, principal_filter: null, host_filter: null,
    operation: 1, permission_type: 1 };
  const response = await askAnyBroker("DescribeAcls", all), isEnabled = response.error_code !== SECURITY_DISABLED;
  const patterns = (isEnabled ? checkedOnCluster(response, "Describe").resources : []).map(resource => {
    const pattern = { type: resource.resource_type, isPrefix: resource.pattern_type === 4, name: resource.resource_name };
    pattern.key = patternKey(pattern.type, pattern.isPrefix, pattern.name);
    pattern.acls = resource.acls.map(({ principal, host, operation, permission_type: permission }) => ({
      key: JSON.stringify([pattern.key, principal, host, operation, permission]), pattern, principal, host, range: rangeOf(host),
      operation: OPERATIONS[operation] ?? String(operation), allows: permission === 3,
    })).sort((a, b) => a.allows - b.allows || compareNames(a.key, b.key));
    return pattern;
  }).sort((a, b) => a.type - b.type || (a.name === "*") - (b.name === "*") || compareNames(a.name, b.name) || a.isPrefix - b.isPrefix);
  const acls = patterns.flatMap(pattern => pattern.acls).sort((a, b) => compareNames(a.principal, b.principal));
  return { isEnabled, patterns: new Map(patterns.map(pattern => [pattern.key, pattern])), acls, byPrincipal: groupBy(acls, acl => acl.principal) };
}

function useAcls() {
  return use("ACLs", loadAcls, { everyMs: 30000, followsMetadata: true });
}

// The settings of the brokers that serve: {byBroker, problems}, each a map by key. `keys` is null for all.
async function loadBrokerSettings(keys) {
  const problems = [];
  const lists = await askServing(problems, async id => {
      const wanted = [ {resource_type : 4, resource_name : String(id), configuration_keys : keys} ];
      const [result] = (await askBroker(id, "DescribeConfigs", {resources : wanted})).results;
      return [
          id, new Map(checkedOnCluster(result, "DescribeConfigs")
                          .configs.map(config => [config.name, config]))
      ];
  });
  if (lists.length === 0) throw problems[0];
  return { byBroker: new Map(lists), problems };
}

// `superUsers` and `allowsEveryone` are those of `broker`, and null if it hides them. `differing`: keys that others have otherwise.
async function loadAuthorizer() {
  const { byBroker } = await loadBrokerSettings(AUTHORIZER_KEYS), [[broker, settings]] = byBroker;
  const read = ({ is_sensitive: isHidden, value } = {}, parse) => (isHidden ? null : parse(value ?? ""));
  const usersOf = text => (text.match(/(\\.|[^;])+/gs) ?? []).map(user => user.trim()).filter(Boolean).sort();
  const valuesOf = each => [read(each.get(AUTHORIZER_KEYS[0]), Boolean), read(each.get(AUTHORIZER_KEYS[1]), usersOf),
    read(each.get(AUTHORIZER_KEYS[2]), text => text.trim().toLowerCase() === "true")];
  const values = valuesOf(settings), others = [...byBroker.values()].map(valuesOf);
  return { broker, superUsers: values[1], allowsEveryone: values[2],
    differing: AUTHORIZER_KEYS.filter((_, i) => others.some(other => String(other[i]) !== String(values[i]))) };
}

function useAuthorizer() {
  return use("authorizer", loadAuthorizer, { everyMs: 30000 });
}

// ---- Deciding.

// The patterns that match a name. With `isPrefix`, those that match all names that begin with it.
function matchingPatterns(patterns, { type, isPrefix, name }) {
  const keys = [!isPrefix && name !== "*" && patternKey(type, false, name),
    ...Array.from({ length: name.length }, (_, i) => patternKey(type, true, name.slice(0, i + 1))), patternKey(type, false, "*")];
  return keys.map(key => patterns.get(key)).filter(Boolean);
}

// `rules` has the results of loadAcls() and loadAuthorizer(). `range` is from rangeOf(); null: an address that no ACL names.
// Returns a function from an operation to {isAllowed, reason, acl}. isAllowed is null if it depends on an unknown setting.
function decisionsOn(rules, principal, range, resource) {
  if (!rules.isEnabled) return () => ({ isAllowed: true, reason: "no authorizer" });
  if (rules.superUsers?.includes(principal)) return () => ({ isAllowed: true, reason: "super user" });
  const patterns = matchingPatterns(rules.patterns, resource);
  if (patterns.length === 0) return () => ({ isAllowed: rules.allowsEveryone ?? null, reason: "no ACL" });
  const own = aclsFor(principal, patterns).filter(acl => acl.host === "*" || (acl.range && range?.startsWith(acl.range)));
  return operation => {
    const covers = each => each.operation === operation || each.operation === "All";
    const acl = own.find(each => !each.allows && covers(each)) ?? own.find(each => each.allows && covers(each))
      ?? own.find(each => each.allows && IMPLIED_BY[operation]?.includes(each.operation));
    return { isAllowed: acl?.allows ?? false, reason: acl ? "ACL" : "no match", acl };
  };
}

function aclsFor(principal, patterns) {
  return patterns.flatMap(pattern => pattern.acls.filter(acl => acl.principal === principal || acl.principal === EVERY_USER));
}
