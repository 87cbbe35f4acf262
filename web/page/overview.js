// overview.js -- the first view: the health of the cluster, its nodes, activity and last events. Also one broker.

const BROKER_LEVELS = { serving: "good", drained: "info", stopping: "warn", fenced: "bad" };

function useDiskStates() {
  return use("disk states", async () => describeLogDirs([], []), { everyMs: 5000, followsMetadata: true });
}

// The metadata has only the cordon of a whole broker. Its directories also show those of its file.
function isCordoned(broker) {
  const online = (useDiskStates().data ?? []).filter(d => d.broker === broker.id && !d.error_code);
  return broker.isCordoned || (online.length > 0 && online.every(d => d.is_cordoned));
}

function brokerStatus(broker) {
  if (silentBrokers.has(broker.id)) return state("warn", "No response");
  return state(BROKER_LEVELS[broker.state], capitalized(broker.state) + (isCordoned(broker) ? ", cordoned" : ""));
}

function hasLostQuorum(quorum) {
  return quorum.failure != null && !quorum.failure.isDenied && !link.failure;
}

function brokerFindings(cluster) {
  const brokers = [...cluster.brokers.values()];
  const finding = (level, list, ofOne, ofMany) => list.length > 0 && [level,
    list.length === 1 ? `Broker ${list[0].id} ${ofOne}` : `Brokers ${some(list.map(b => b.id), 5)} ${ofMany}`, ["brokers", list[0].id]];
  return [
    finding("warn", brokers.filter(b => b.state === "fenced"), "is fenced", "are fenced"),
    finding("warn", brokers.filter(b => silentBrokers.has(b.id)), "does not respond", "do not respond"),
    brokers.length === 0 && ["bad", "No broker is registered"],
  ];
}

// What needs attention: [[level, text, path, query], ...], the most serious first.
function findings(cluster, quorum, directories, others) {
  const minimum = useMinimumIsr().data, silent = quorum.failure ? [] : quorum.data?.controllers.filter(c => c.isSilent) ?? [];
  const partitions = (level, count, ofOne, ofMany, show) => count > 0 && [level, plural(count, "partition", ofOne, ofMany), ["partitions"], { show }];
  const disks = health => {
    const count = sum(directories ?? [], directory => diskHealth(directory) === health);
    return count > 0 && ["bad", plural(count, "disk", `is ${health}`, `are ${health}`), ["disks"]];
  };
  const nearlyFull = sum(directories ?? [], d => diskHealth(d) === "healthy" && 100 * d.usable_bytes < DISK_FREE_PERCENT * d.total_bytes && d.total_bytes > 0);
  return [
      cluster.isFromController &&
          [ "bad", "No broker answers, so this is the state that the controllers know" ],
      hasLostQuorum(quorum) &&
          [
              "bad",
              "No active controller responds: partitions cannot fail over, and the states below may be out of date"
          ],
      partitions("bad", sum(cluster.topics, t => t.leaderless), "has no leader", "have no leader",
                 "leaderless"),
      partitions("bad", sum(cluster.partitions, p => isBelowMinimum(p, minimum)),
                 "is below min.insync.replicas", "are below min.insync.replicas",
                 "under-replicated"),
      disks("offline"),
      disks("full"),
      ...brokerFindings(cluster),
      silent.length > 0 &&
          [
              "warn", `${silent.length === 1 ? "Controller" : "Controllers"} ${
                          some(silent.map(c => c.id))} ` +
                          `${silent.length === 1 ? "does" : "do"} not respond`
          ],
      partitions("warn", sum(cluster.topics, t => t.underReplicated), "is under-replicated",
                 "are under-replicated", "under-replicated"),
      nearlyFull > 0 &&
          [ "warn", plural(nearlyFull, "disk", "is nearly full", "are nearly full"), [ "disks" ] ],
      ...others,
      ...quorum.data ? balanceFindings() : [],
  ].filter(Boolean)
      .sort((a, b) => SEVERITY[b[0]] - SEVERITY[a[0]]);
}

function verdictBox(level, title, ...text) {
  return h("div.verdict", { class: level }, icon(level), h("p", h("strong", title), " ", text));
}

function verdict(cluster, quorum) {
  const disks = useDiskStates();
  const health = useHealth(quorum.data != null), found = findings(cluster, quorum, disks.data, health.found);
  if (link.failure || useCluster().failure) return verdictBox("info", "Unknown.", "The state below is the last one that the page has loaded.");
  const unchecked = health.unchecked.length > 0 && ` Not checked: ${health.unchecked.join("; ")}.`;
  const sentences = found.map(([, text, path, query]) => [path ? anchor(path, query, text) : text, ". "]), level = found[0]?.[0];
  if (level === "bad" || level === "warn") return verdictBox(level, level === "bad" ? "Needs attention." : "Degraded.", sentences);
  if (!quorum.failure && (!quorum.data || isControllerLate())) return verdictBox("info", "Checking.", "Waiting for the active controller.");
  if (health.isWaiting) return verdictBox("info", "Checking.", "Waiting for the groups, transactions and replicas.");
  const text = `${plural(servingBrokers().length, "broker", "is", "are")} up`
    + (cluster.partitions.length > 0 ? `, and all replicas of ${plural(cluster.partitions.length, "partition")} are in sync.` : ".");
  if (quorum.failure) {
    return verdictBox("info", "No problem in what you may see.", sentences, text, unchecked,
      " You need Describe on the cluster for the rest; other groups and transactions are not checked.");
  }
  if (unchecked) return verdictBox("info", "No problem in what could be checked.", sentences, text, unchecked);
  return level ? verdictBox("info", "Worth a check.", sentences, text) : verdictBox("good", "Healthy.", text);
}

function brokersCard(cluster) {
  const rows = [...cluster.brokers.values()];
  return card("Brokers", anchor(["partitions"], {}, "All partitions"), table({
    label: "Brokers", rows, keyOf: b => b.id, prefix: "brokers-", size: 20, none: "No broker is registered.",
    columns: [
      { title: "Broker", cell: b => brokerLink(b.id) },
      { title: "State", cell: brokerStatus },
      { title: "Address", cell: b => named(b.address) },
      rows.some(b => b.rack) && { title: "Rack", cell: b => named(b.rack ?? UNKNOWN) },
      unsorted(numberColumn("Leaders", b => b.leaders, number, "Partitions that the broker leads")),
      unsorted(numberColumn("Replicas", b => b.replicas)),
    ],
  }), countsNote());
}

function controllersCard(quorum) {
  const status = c => (quorum.failure ? state("info", "Unknown")
    : c.role === "leader" && isControllerLate() ? state("warn", "Slow to respond")
    : c.isSilent ? state("bad", c.silentMs == null ? "No response" : `Silent for ${duration(c.silentMs)}`)
    : state("good", { leader: "Active", voter: "Standby", learner: "Learner" }[c.role]));
  return card("Controllers", quorum.data && muted(`Term ${quorum.data.term}`), loaded(quorum, ({ controllers }) => table({
    label: "Controllers", rows: controllers, keyOf: c => c.id, prefix: "controllers-",
    columns: [
      { title: "Controller", cell: c => anchor(["events"], { node: c.id }, `Controller\u00a0${c.id}`) },
      { title: "State", cell: status },
      { title: "Address", cell: c => named(c.address) },
      unsorted(numberColumn("Lag", c => (quorum.failure ? null : c.lag), number, "Entries of the metadata log that it lacks")),
    ],
  })));
}

function laggingCard() {
  return card("Groups that lag most", anchor(["groups"], {}, "All groups"), loaded(useGroups(5000), ({ groups, problems }) => {
    const isBlocked = g => g.causes[0].level === "bad"; // Its lag may be unknown.
    const rows = groups.filter(g => g.lag > 0 || isBlocked(g) || g.rows?.some(isBeyondEnd))
      .sort((a, b) => isBlocked(b) - isBlocked(a) || b.lag - a.lag).slice(0, 5);
    const none = problems.length > 0 ? "No lag was found."
      : groups.length === 0 ? `There are no groups${session.login === "none" ? "" : " on which you have Describe"}.` : "No group lags.";
    return table({ label: "Groups that lag most", rows, keyOf: g => g.id, prefix: "lagging-", none, columns: [
      { title: "Group", cell: g => groupLink(g.id), class: "name" }, ...lagColumns().map(unsorted),
    ] });
  }));
}

function overviewView(cluster) {
  const quorum = useQuorum();
  return [
    heading("Overview", null, muted(`${plural(cluster.topics.length, "topic")} \u00b7 ${plural(cluster.partitions.length, "partition")}`
      + ` \u00b7 cluster ${cluster.id}`)),
    verdict(cluster, quorum),
    h("div.pair", brokersCard(cluster), controllersCard(quorum)),
    activityCard(),
    h("div.pair", eventsCard("Last events"), laggingCard()),
  ];
}

function brokerCommands(broker) {
  const { id, state: status } = broker;
  return commands("Commands for this broker", [
    status === "serving" && ["Move its leaders to other brokers, before maintenance", command("brokers drain", [id])],
    status === "drained" && ["Let it lead partitions again", command("brokers undrain", [id])],
    isCordoned(broker) ? ["Let it take new replicas again", command("brokers uncordon", [id])]
      : ["Place no new replicas on it", command("brokers cordon", [id])],
    ["Change one of its settings (a dry run)", setSettingCommand(["broker", id])],
    ["Remove it from the cluster (omit --dry-run to apply it)", command("brokers remove", [id], { "--dry-run": true })],
  ]);
}

function brokerView(cluster, name) {
  const broker = cluster.brokers.get(naturalNumber(name));
  if (!broker) return [heading(`Broker ${name}`, ["", "Overview"]), notice("warn", "No broker with this ID is registered.")];
  const { id } = broker, isFenced = broker.state === "fenced", fencing = fencingOf(id);
  const node = isFenced ? null : use(`node ${id}`, async () => checked(await askBroker(id, "DescribeNode", {})), { everyMs: 5000 }).data;
  return [
    heading(`Broker ${id}`, ["", "Overview"], brokerStatus(broker), !isFenced && anchor(["settings"], { broker: id }, "Settings")),
    isFenced && (fencing ? verdictBox("warn", `Fenced since ${clock(fencing.wall_ms)}.`, sentence(fencing.summary))
      : verdictBox("warn", "This broker is fenced.", "It is down, starting, or unable to reach the controllers.")),
    facts([["Address", named(broker.address)], broker.rack && ["Rack", named(broker.rack)], ["Leaders", number(broker.leaders)],
      ["Under-replicated", number(broker.underReplicated)], ["Replicas", number(broker.replicas)],
      node && ["Version", node.version], node && ["Up for", duration(node.uptime_ms)]]),
    countsNote(),
    eventsCard("Events of this broker", id),
    activityCard(id),
    partitionsCard("Partitions with a replica here", cluster.partitions.filter(p => p.replicas.includes(id))),
    brokerCommands(broker),
  ];
}
