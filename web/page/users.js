// users.js -- the principals that credentials, ACLs, quotas or super.users name, and one of them.

const SCRAM_MECHANISMS = ["unknown", "SCRAM-SHA-256", "SCRAM-SHA-512"];

// The mechanisms by principal.
function useScramUsers() {
  return use("SCRAM users", async () => {
    const { results } = checkedOnCluster(await askAnyBroker("DescribeUserScramCredentials", { users: null }), "Describe");
    return new Map(results.sort((a, b) => compareNames(a.user, b.user)).map(({ user, credential_infos: credentials }) =>
      [`User:${user}`, credentials.map(credential => SCRAM_MECHANISMS[credential.mechanism]).sort()]));
  }, { everyMs: 30000, followsMetadata: true });
}

function setPasswordCommand(user) {
  return command("users set", [user]);
}

function usersTable(scram, acls, quotas, authorizer) {
  const quotasOf = groupBy([...quotas?.values() ?? []].filter(quota => quota.entity.user != null), quota => `User:${quota.entity.user}`);
  const supers = (acls?.isEnabled !== false && authorizer?.superUsers) || [];
  const all = distinct([...scram.keys(), ...acls?.byPrincipal.keys() ?? [], ...quotasOf.keys(), ...supers]);
  const tag = text => [" ", h("span.tag", text)];
  return table({
    label: "Users", rows: all.filter(matchesSearch), keyOf: principal => principal, order: "Principal",
    none: all.length > 0 ? "No user matches." : "No user was found.",
    columns: [
      { title: "Principal", class: "name", sortBy: principal => principal,
        cell: principal => [principalLink(principal), supers.includes(principal) && tag("super user"), principal === EVERY_USER && tag("every user")] },
      { title: "Password", class: "text", cell: principal => scram.get(principal)?.join(", ") ?? muted("no SCRAM credential") },
      numberColumn("ACLs", principal => acls && (acls.byPrincipal.get(principal)?.length ?? 0), number, "ACLs that name the principal"),
      numberColumn("Quotas", principal => quotas && (quotasOf.get(principal)?.length ?? 0), number, "Quotas that name the user"),
    ],
  });
}

function usersView() {
  const scram = useScramUsers(), others = [useAcls(), useQuotas(), useAuthorizer()], [acls, quotas, authorizer] = others;
  const waiting = others.find(resource => !resource.data && !resource.failure);
  return [
    securityHeading("Users"),
    card("Users", scram.data && h("div.tools", searchBox("Filter by name")), whyMissing(scram, "the users and ACLs") ?? loaded(waiting ?? scram, () => [
      acls.data?.isEnabled === false && noAuthorizerNotice(), whyMissing(acls, "the ACLs"),
      whyMissing(quotas, "quotas and super users") ?? whyMissing(authorizer, "the super users"),
      usersTable(scram.data, ...others.map(resource => resource.data)),
      h("p.note", "Users of certificates, OAuth tokens and PLAIN appear only if an ACL, a quota or super.users names them."),
    ])),
    commands("Commands for users", [["Create a user; it asks for the password", setPasswordCommand(placeholder("NAME"))]]),
  ];
}

function userCommands(principal, hasPassword) {
  const user = userOf(principal), isOne = principal !== EVERY_USER, acls = useAcls().data;
  return commands("Commands for this user", [
    ...acls?.isEnabled === false ? [] : grantCommands(principal),
    acls?.byPrincipal.has(principal) && ["Remove all its ACLs (a dry run)", command("acls remove", [], { "--principal": principal, "--dry-run": true })],
    ...isOne ? quotaCommands({ user }, useQuotas().data?.has(quotaKey(user))) : [],
    isOne && principal.startsWith("User:") && [`${hasPassword ? "Change the" : "Set a"} password; it asks for it`, setPasswordCommand(user)],
    hasPassword && ["Delete the user and end its sessions; this has no dry run", command("users delete", [user])],
  ]);
}

function userView(name) {
  // As for `jackdaw acls`, "alice" and "CN=a:b" are names of users.
  const principal = /^[^=]*:/.test(name) ? name : `User:${name}`, scram = useScramUsers().data, mechanisms = scram?.get(principal);
  return [
    heading(named(principal), ["users", "Users"], principal === EVERY_USER ? muted("Every user without ACLs of its own")
      : scram && muted(mechanisms ? `Logs in with ${some(mechanisms)}` : "No SCRAM credential; it may have another way to log in")),
    userCommands(principal, mechanisms != null),
    rightsCards(principal),
    principal !== EVERY_USER && userQuotasCard(principal),
  ];
}
