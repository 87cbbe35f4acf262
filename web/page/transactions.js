// transactions.js -- open transactions that hold read_committed consumers back. As in `jackdaw txn hanging`, one is
// hanging if all coordinators respond and none of them has its partition in a transaction of its producer.

// The open transactions of the partitions, from their leaders.
async function describeProducers(partitions, problems) {
  const open = [];
  await askLeaders(partitions, problems, async (leader, led) => {
    const topics = byTopic(led).map(([name, list]) => ({ name, partition_indexes: list.map(p => p.partition) }));
    for (const topic of (await askBroker(leader, "DescribeProducers", { topics })).topics) {
      for (const p of topic.partitions) {
        const place = { key: partitionKey(topic.name, p.partition_index), topic: topic.name, partition: p.partition_index };
        if (p.error_code) {
          problems.push(kafkaFailure(p.error_code, { right: "Read", resource: `the topic ${topic.name}` }));
          open.push({ ...place, id: place.key, start: null, producer: null });
        }
        for (const producer of p.active_producers.filter(each => each.current_txn_start_offset >= 0)) {
          const start = producer.current_txn_start_offset;
          open.push({ ...place, id: `${place.key} ${start}`, start, producer: producer.producer_id, lastWrite: producer.last_timestamp, isRefused: producer.is_hanging });
        }
      }
    }
  }, 100);
  return open;
}

// The coordinators' state, by producer ID.
async function describeOwners(producers, problems) {
  const owners = new Map();
  const requests = servingBrokers().flatMap(broker => chunks(producers, 500).map(chunk => [broker, chunk]));
  await gather(requests, problems, async ([broker, chunk]) => {
    const listed = checked(await askBroker(broker, "ListTransactions", { producer_id_filters: chunk })).transaction_states;
    for (const ids of chunks(listed.map(t => t.transactional_id), 100)) {
      for (const t of (await askBroker(broker, "DescribeTransactions", { transactional_ids: ids })).transaction_states) {
        if (t.error_code) problems.push(kafkaFailure(t.error_code));
        else owners.set(t.producer_id, t);
      }
    }
  });
  return owners;
}

async function loadTransactions() {
    if (servingBrokers().length === 0) throw new Failure(NO_BROKER);
    const problems = [], {partitions} = currentCluster();
    // In this order, records that arrive meanwhile do not look unstable.
    const ends = await listOffsets(partitions, LATEST, problems);
    const stables = await listOffsets(partitions, LATEST, problems, true);
    const held = partitions.filter(p => stables.get(p.key) < ends.get(p.key));
    let open = await describeProducers(held, problems);
    const ownerProblems = coordinatorProblems("__transaction_state", "transactional IDs");
    const owners = await describeOwners(
        distinct(open.map(t => t.producer).filter(id => id != null)), ownerProblems);
    for (const t of open) {
        t.owner = owners.get(t.producer);
        t.start ??= stables.get(t.key);
        t.heldBack = Math.max(0, ends.get(t.key) - t.start);
        const isCoordinated =
            !t.isRefused &&
            t.owner?.topics.some(({topic, partitions : numbers}) =>
                                     topic === t.topic && numbers.includes(t.partition));
        t.status = isCoordinated                                      ? "coordinated"
                   : ownerProblems.length === 0 && t.producer != null ? "hanging"
                                                                      : "unknown";
        t.since = isCoordinated ? t.owner.transaction_start_time_ms : t.lastWrite ?? -1;
  }
  // A transaction that has ended between the requests only looks hanging.
  const suspects = new Set(open.filter(t => t.status === "hanging").map(t => t.key));
  const remaining = new Set((await describeProducers(held.filter(p => suspects.has(p.key)), problems)).map(t => t.id));
  open = open.filter(t => t.status !== "hanging" || remaining.has(t.id));
  const leaderless = sum(partitions, p => p.leader < 0);
  if (leaderless > 0) problems.push(new Failure(plural(leaderless, "partition", "has no leader", "have no leader")));
  return { open, problems: [...problems, ...ownerProblems] };
}

function transactionAdvice(t) {
  if (t.status === "unknown") return state("info", "Its state is unknown.");
  if (mayBeHidden(t)) {
    return [state("warn", "It is hanging, or you need Describe on its transactional ID. To check:"), command("txn hanging", [t.topic])];
  }
  if (t.status === "hanging") {
    return [state("bad", "Hanging: no coordinator will end it. If its producer has committed it, use commit in this command. To abort it:"), command("txn abort", [partitionOperand(t)], { "--start-offset": t.start })];
  }
  if (t.owner.transaction_state !== "Ongoing") return state("info", `${t.owner.transaction_state}: it ends when the partition accepts the marker.`);
  const left = duration(t.since + t.owner.transaction_timeout_ms - now());
  return [state("info", `Times out in ${left}. To abort it now and fence its producer:`), command("txn abort", [t.owner.transactional_id])];
}

function transactionsView() {
  return [
    heading("Transactions"),
    h("p.note", "Consumers with read_committed cannot read past the first open transaction of a partition."),
    card("Transactions that hold readers back", null, loaded(use("transactions", loadTransactions, { everyMs: 3000, coversAll: true }), ({ open, problems }) => table({
      label: "Open transactions", rows: open, keyOf: t => t.id, order: "-Open for",
      none: problems.length > 0 ? "None was found in the partitions that respond." : "No transaction holds readers back.",
      columns: [
        { title: "Partition", class: "name", cell: t => partitionLink(t.topic, t.partition), sortBy: t => t.key },
        { title: "Transactional ID", class: "name", cell: t => (t.owner ? named(t.owner.transactional_id) : UNKNOWN) },
        { title: "Producer", cell: t => t.producer ?? UNKNOWN },
        { title: "Open for", isNumber: true, sortBy: t => (t.since < 0 ? null : now() - t.since),
          cell: t => (t.since < 0 ? UNKNOWN : (t.status === "coordinated" ? "" : "\u2265\u00a0") + duration(now() - t.since)) },
        { title: "From offset", isNumber: true,
          cell: t => anchor(["topics", t.topic, "records"], { partition: t.partition, offset: t.start }, number(t.start)) },
        numberColumn("Held back", t => t.heldBack, number, "Records from its first offset to the high watermark"),
        { title: "What happens next", class: "text", cell: transactionAdvice },
      ],
    })), rightsNote("topics")),
  ];
}
