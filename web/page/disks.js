// disks.js -- the log directories of all brokers, as in `jackdaw disks`.

const DISK_STATES = {
  healthy: ["good"],
  full: ["bad", "Writes are rejected. Add space, reduce retention, or move replicas to another directory."],
  offline: ["bad", "The broker's log has the cause. Repair the disk, then restart the broker."],
  unknown: ["info", "The broker is fenced."],
};

function diskHealth(directory) {
  return directory.error_code ? "offline" : directory.is_full ? "full" : "healthy";
}

async function loadDisks() {
  const problems = [];
  const disks = (await describeLogDirs(null, problems, { wants_copies: true })).map(directory => {
    const replicas = directory.topics.flatMap(topic => topic.partitions.map(p => ({ ...p, topic: topic.name })));
    const moves = replicas.filter(p => p.is_future_key), { total_bytes: total, usable_bytes: free } = directory;
    return {
      broker: directory.broker, path: directory.log_dir, health: diskHealth(directory), isCordoned: directory.is_cordoned, total, free, moves,
      quarantine: directory.quarantine ?? [],
      used: total > 0 ? 1 - free / total : null, replicas: replicas.length - moves.length, size: sum(replicas, p => p.partition_size),
    };
  });
  if (disks.length === 0 && problems.length > 0) throw problems[0];
  return { disks, problems };
}

function usageBar(disk) {
  if (disk.used == null) return UNKNOWN;
  const percent = Math.round(100 * disk.used);
  return percentBar(percent, disk.health === "full" ? "bad" : percent >= 85 ? "warn" : null);
}

function diskMovesCard(disks) {
  const rows = disks.flatMap(disk => disk.moves.map(move => ({ ...move, disk })));
  return rows.length > 0 && card("Replicas that move between disks", null, table({
    label: "Moves", rows, keyOf: m => `${m.disk.broker} ${partitionKey(m.topic, m.partition_index)}`, prefix: "moves-",
    columns: [
      { title: "Partition", class: "name", cell: m => partitionLink(m.topic, m.partition_index) },
      { title: "To", class: "name", cell: m => [brokerLink(m.disk.broker), " ", h("code", named(m.disk.path))] },
      { title: "State", cell: m => (m.waits_for_space ? state("warn", "Waits for free space") : state("info", "Copying")) },
      numberColumn("Copied", m => m.partition_size, bytes), numberColumn("Records behind", m => m.offset_lag),
    ],
  }));
}

function quarantineCard(disks) {
  const rows = disks.flatMap(disk => disk.quarantine.map(entry => ({ ...entry, disk })));
  const fate = e => (e.is_last_copy ? state("warn", "May be the last copy")
    : state("info", e.expires_in_ms < 0 ? "Does not expire at present" : `Expires in ${duration(e.expires_in_ms)}`));
  return rows.length > 0 && card("Quarantine", null, table({
    label: "Quarantine", rows, keyOf: e => e.id, prefix: "quarantine-",
    commandsOf: e => [["Print its records", command("quarantine export", [e.id])],
      e.is_whole_log && e.has_partition && ["Make it the partition's log", command("quarantine restore", [e.id])],
      ["Delete it for good", command("quarantine drop", [e.id])]],
    columns: [
      { title: "Entry", class: "name", cell: e => h("code", named(e.id)) },
      { title: "Partition", class: "name", cell: e => (e.has_partition ? partitionLink(e.topic, e.partition) : named(partitionKey(e.topic, e.partition))) },
      { title: "Broker", cell: e => brokerLink(e.disk.broker), sortBy: e => e.disk.broker },
      { title: "State", class: "text", cell: e => [fate(e), h("div.muted", capitalized(e.reason))] },
      numberColumn("First offset", e => e.log_start), numberColumn("End offset", e => e.log_end),
      numberColumn("Size", e => e.size_bytes, bytes), numberColumn("Age", e => e.age_ms, duration),
    ],
  }));
}

function disksView(cluster) {
  const resource = use("disks", loadDisks, { everyMs: 5000, followsMetadata: true, coversAll: true });
  const fenced = [...cluster.brokers.values()].filter(b => b.state === "fenced").map(b => ({ broker: b.id, path: UNKNOWN, health: "unknown" }));
  return [
    heading("Disks"),
    card("Log directories", null, loaded(resource, ({ disks }) => table({
      label: "Log directories", rows: [...disks.filter(d => !fenced.some(f => f.broker === d.broker)), ...fenced],
      keyOf: d => `${d.broker} ${d.path}`, order: "Broker", none: "No broker is registered.",
      commandsOf: d => [["Move a replica to another directory of this broker",
        command("disks move", [placeholder("PARTITION")], { "--broker": d.broker, "--to": placeholder("DIRECTORY") })],
      d.health !== "unknown" && [d.isCordoned ? "Let this directory take new replicas again" : "Place no new replicas in this directory",
        command(d.isCordoned ? "disks uncordon" : "disks cordon", [d.path], { "--broker": d.broker })]],
      columns: [
        { title: "Broker", cell: d => brokerLink(d.broker), sortBy: d => d.broker },
        { title: "Directory", class: "name", cell: d => h("code", named(d.path)) },
        { title: "State", class: "text", sortBy: d => -SEVERITY[DISK_STATES[d.health][0]],
          cell: d => [state(DISK_STATES[d.health][0], capitalized(d.health) + (d.isCordoned ? ", cordoned" : "")),
            h("div.muted", DISK_STATES[d.health][1])] },
        { title: "Used", isNumber: true, cell: usageBar, sortBy: d => d.used, help: "Of the file system" },
        numberColumn("Free", d => d.free, bytes), numberColumn("Total", d => d.total, bytes),
        numberColumn("Replicas", d => d.replicas), numberColumn("Size of replicas", d => d.size, bytes),
      ],
    }))),
    diskMovesCard(resource.data?.disks ?? []),
    quarantineCard(resource.data?.disks ?? []),
    storesCard(),
  ];
}
