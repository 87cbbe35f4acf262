// balance.js -- what the balancer does and plans, as in `jackdaw balance`.

const BALANCE_MOVES_MAX = 200, BALANCE_EVENTS_SHOWN = 15;
const BALANCE_BROKER_LEVELS = { active: "good", cordoned: "info", drained: "info", down: "warn", lost: "bad" };

async function describeBalance(request) {
  return checked(await askController("DescribeBalance", request));
}

// With the mode off, a plan is only what a user once asked to see.
function isProposal(balance) {
  return balance.mode === "propose" && !balance.is_applying && balance.planned_count > 0;
}

// For the overview. A cluster of an earlier release has no balancer. Full disks have findings of their own.
function balanceFindings() {
  const balance = use("balance totals", () => describeBalance({}).catch(() => null), { everyMs: 10000, needsController: true }).data;
  if (!balance || balance.state === "off") return [];
  return [
    ...balance.unsolved.filter(u => ["no_leader", "no_broker"].includes(u.kind)).map(u => ["warn", u.text, ["balance"]]),
    balance.too_slow_count > 0 && ["warn", `${plural(balance.too_slow_count, "move")} cannot catch up with the producers`, ["balance"]],
    isProposal(balance) && ["info", `The balancer proposes ${plural(balance.planned_count, "move")}`, ["balance"]],
  ];
}

function balanceVerdict(balance) {
  const running = balance.running_count + balance.running_dir_count, why = balance.why && sentence(`moves wait: ${balance.why}`);
  const moves = [running > 0 && `${plural(running, "move", "is", "are")} in progress. `,
    balance.planned_count > 0 && `${plural(balance.planned_count, "move", "has", "have")} not begun. `];
  const [level, title, ...text] = {
    off: ["info", "Off.", "The balancer neither plans nor moves anything by itself."],
    idle: balance.planned_ms === 0 ? ["info", "No plan yet."]
      : balance.unsolved.length > 0 ? ["info", "No move is planned."] : ["good", "Balanced.", "No move is needed."],
    proposing: ["info", "A plan waits for you.", `It has ${plural(balance.planned_count, "move")} and copies ${bytes(balance.planned_bytes)}. `, why],
    paused: ["info", "Paused.", moves, why],
    waiting: ["info", "Waiting.", why],
    moving: ["info", "Moving.", moves, why],
  }[balance.state] ?? ["info", sentence(balance.state), why];
  return [
    verdictBox(level, title, text),
    balance.too_slow_count > 0 && notice("warn", `${plural(balance.too_slow_count, "move")} cannot catch up: producers write more than the limit of `
      + `${bytes(balance.rate)}/s.`),
    balance.unsolved.map(u => notice(u.kind === "held" ? "info" : "warn", sentence(u.text))),
  ];
}

function balanceBrokersCard({ brokers, planned_ms: plannedMs }) {
  const column = (title, key, format, help) => ({ title, help, isNumber: true, sortBy: b => b.now[key],
    cell: b => (format(b.now[key]) === format(b.after[key]) ? format(b.now[key]) : transition(format(b.now[key]), format(b.after[key]))) });
  const measured = format => value => (plannedMs === 0 || value < 0 ? UNKNOWN : format(value));
  return card("Brokers, now and after the plan", null, table({
    label: "Balance of brokers", rows: brokers, keyOf: b => b.broker_id, prefix: "brokers-", none: "No broker is registered.",
    columns: [
      { title: "Broker", cell: b => brokerLink(b.broker_id), sortBy: b => b.broker_id },
      { title: "State", cell: b => state(BALANCE_BROKER_LEVELS[b.state] ?? "info", capitalized(b.state)) },
      brokers.some(b => b.rack) && { title: "Rack", cell: b => named(b.rack || UNKNOWN), sortBy: b => b.rack },
      column("Replicas", "replicas", number), column("Leaders", "leaders", number), column("Size", "bytes", measured(bytes)),
      column("Traffic", "traffic", measured(rate => `${bytes(rate)}/s`), "Written to its replicas, and consumed from its leaders"),
      column("Fullest disk", "disk_percentage", measured(percent => `${percent}\u00a0%`)),
    ],
  }));
}

// `which` is "running" or "planned".
function balanceMovesCard(title, balance, which) {
  const rows = balance[which], count = balance[`${which}_match_count`], reasons = new Map(balance.reasons.map(r => [r.reason, r.text]));
  const place = (ids, dir) => (dir < 0 ? ids.join(", ") : `${ids[0]}, directory ${dir + 1}`);
  return rows.length > 0 && card(title, muted(bytes(balance[`${which}_bytes`])), table({
    label: title, rows, keyOf: m => `${partitionKey(m.topic, m.partition)} ${m.from_dir < 0 || m.from[0]}`, prefix: `${which}-`, size: 20,
    columns: [
      { title: "Partition", class: "name", cell: m => partitionLink(m.topic, m.partition) },
      { title: "Replicas", cell: m => transition(place(m.from, m.from_dir), place(m.to, m.to_dir)) },
      { title: "Cause", class: "text", cell: m => [capitalized(reasons.get(m.reason) ?? m.reason),
        m.is_too_slow && h("div", state("warn", `Producers write ${bytes(m.in_rate)}/s`))] },
      numberColumn("To copy", m => m.bytes, bytes),
    ],
  }), count > rows.length && h("p.note", `These are the first ${number(rows.length)} of ${number(count)}.`));
}

function balanceCommands(balance) {
  const isRunning = balance.running_count + balance.running_dir_count > 0;
  return commands(isProposal(balance) ? "Commands to apply the plan" : "Commands for the balancer", [
    ["Make a new plan, and show it", command("balance show")],
    balance.planned_count > 0 && balance.state !== "moving" && ["Carry out the plan, and show the progress", command("balance apply", [], { "--wait": true })],
    balance.is_paused ? ["Let the balancer go on", command("balance resume")]
      : balance.state !== "off" && ["Begin no further move", command("balance pause")],
    isRunning && ["Cancel the moves in progress, and pause", command("balance cancel")],
    balance.too_slow_count > 0 && ["Raise the limit",
      command("configs set", ["cluster", placeholder("BYTES", `balancer.${balance.is_applying ? "apply." : ""}bytes.per.second=`)])],
    balance.mode !== "on" && ["Heal and balance without asking", command("configs set", ["cluster", "balancer.mode=on"])],
  ]);
}

function balanceView() {
  const request = { include_brokers: true, running_limit: BALANCE_MOVES_MAX, planned_limit: BALANCE_MOVES_MAX };
  const resource = use("balance", () => describeBalance(request), { everyMs: 2000, needsController: true, coversAll: true });
  const filter = { kind: "balancer" };
  return [
    heading("Balance"),
    loaded(resource, balance => [
      balanceVerdict(balance),
      facts([["Mode", balance.mode], ["Limit for each broker", `${bytes(balance.rate)}/s`],
        ["Healing begins after", balance.heal_delay_ms < 0 ? "never" : duration(balance.heal_delay_ms)],
        ["Last plan", balance.planned_ms === 0 ? UNKNOWN : ago(balance.planned_ms)]]),
      balanceCommands(balance),
      balanceBrokersCard(balance),
      balanceMovesCard("Moves in progress", balance, "running"),
      balanceMovesCard("Planned moves", balance, "planned"),
      rightsNote("moves of topics"),
      card("Recent moves", anchor(["events"], filter, "All"),
        loaded(useEvents({ ...filter, limit: BALANCE_EVENTS_SHOWN }), ({ events }) => eventList(events, filter, "The balancer has moved nothing."))),
    ]),
  ];
}
