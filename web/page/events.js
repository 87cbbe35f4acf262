// events.js -- what has changed in the cluster and why, as in `jackdaw why`.

const EVENT_KINDS = [["", "All"], ["broker", "Brokers"], ["controller", "Controllers"], ["leader", "Leaders"],
  ["isr", "In-sync replicas"], ["balancer", "Balancer"], ["topic", "Topics"], ["config", "Configuration"], ["security", "Security"],
  ["other", "Other"]];
const EVENTS_MAX = 500, EVENTS_IN_DIGEST = 7, CHANGES_SHOWN = 100;
const openEvents = new Set();

// `filter` has fields of DescribeEvents.
function useEvents(filter) {
  const request = { after_index: 0, limit: 10, change_limit: 0, ...filter };
  return use(`events ${JSON.stringify(request)}`, async () => checked(await askController("DescribeEvents", request)),
    { everyMs: 30000, followsMetadata: true, needsController: true });
}

function leaderName(id) {
  return id < 0 ? "none" : id;
}

function transition(before, after) {
  return before === after ? muted(after) : [before, h("span", { "aria-hidden": "true" }, " \u2192 "), h("span.unseen", " to "), h("b", after)];
}

// The partitions are loaded when the user opens the event.
function eventChanges(event, filter) {
  const found = use(`changes ${event.index} ${JSON.stringify(filter)}`, async () => {
    const { events } = checked(await askController("DescribeEvents",
      { ...filter, after_index: event.index - 1, limit: EVENTS_MAX, change_limit: CHANGES_SHOWN }));
    return events.find(each => each.index === event.index && each.kind === event.kind)?.changes ?? [];
  }, { everyMs: Infinity, needsController: true });
  return loaded(found, changes => [
    table({
      label: `Partitions of event ${event.index}`, rows: changes, size: CHANGES_SHOWN, prefix: "changes-",
      keyOf: c => partitionKey(c.topic, c.partition), none: "The partitions are no longer known.",
      columns: [
        { title: "Partition", cell: c => partitionLink(c.topic, c.partition) },
        { title: "Leader", cell: c => transition(leaderName(c.leader_before), leaderName(c.leader)) },
        { title: "In-sync replicas", cell: c => transition(c.isr_before.join(", ") || "none", c.isr.join(", ") || "none") },
        changes.some(c => c.move) && { title: "Move of the balancer",
          cell: c => c.move && [transition(c.replicas_before.join(", "), c.replicas.join(", ")), " ", h("span.move", c.move)] },
      ],
    }),
    changes.length === CHANGES_SHOWN && h("p.note", `These are the first ${CHANGES_SHOWN}. The page of a topic has its own events.`),
  ]);
}

const NODE_STATE_LEVELS = { fenced: "bad", stopping: "warn", unfenced: "good" };

function eventItem(event, filter) {
  const text = h("bdi", event.summary), level = NODE_STATE_LEVELS[event.node_state];
  const key = `${event.index} ${event.kind} ${event.node_id}`;
  const ontoggle = ({ target }) => {
    if (target.open) openEvents.add(key);
    else openEvents.delete(key);
    redraw();
  };
  return h("li", { key },
    h("div.when", h("time", { title: dateTime(event.wall_ms) }, clock(event.wall_ms)), muted(`${duration(now() - event.wall_ms)} ago`)),
    h("span.tag", event.kind === "isr" ? "ISR" : event.kind),
    h("div.what", level ? h("span.marked", icon(level), text) : text,
      event.similar > 0 && muted(` (and ${plural(event.similar, "similar event")} before it)`),
      event.change_count > 0 && h("details", { open: openEvents.has(key), ontoggle },
        h("summary", plural(event.change_count, "partition")), openEvents.has(key) && eventChanges(event, filter))));
}

function eventList(events, filter, none = "No events.") {
  return events.length === 0 ? empty(none) : h("ol.events", events.map(event => eventItem(event, filter)));
}

function useBrokerEvents() {
  return useEvents({ kind: "broker", limit: 100 });
}

// The event that has fenced a broker that is fenced now.
function fencingOf(id) {
  return useBrokerEvents().data?.events.find(event => event.node_id === id && event.node_state === "fenced");
}

// When a broker returns, many partitions change one by one. Those events must not hide why it was away.
function digest(events, brokerEvents) {
  const older = brokerEvents.filter(event => event.index < events.at(-1)?.index), kept = [];
  for (const event of [...events, ...older]) {
    const last = kept.at(-1);
    if (["isr", "leader"].includes(event.kind) && last?.kind === event.kind) last.similar++;
    else kept.push({ ...event, similar: 0 });
  }
  return kept.slice(0, EVENTS_IN_DIGEST);
}

// `node` is null for the whole cluster.
function eventsCard(title, node = null) {
  const filter = node == null ? {} : { node_id: node };
  const brokerEvents = useBrokerEvents().data?.events.filter(event => node == null || event.node_id === node) ?? [];
  return card(title, anchor(["events"], { node }, "All events"),
    loaded(useEvents({ ...filter, limit: 100 }), ({ events }) => eventList(digest(events, brokerEvents), filter)));
}

function eventsView() {
  const node = naturalNumber(route.query.node);
  const filter = { kind: route.query.kind || null, topic: route.query.topic || null, node_id: node ?? -1 };
  const limit = Math.min(naturalNumber(route.query.limit) || PAGE_ROWS, EVENTS_MAX);
  const resource = useEvents({ ...filter, limit: EVENTS_MAX });
  const scope = [filter.topic && ["the topic ", topicLink(filter.topic)], node != null && `node ${node}`].filter(Boolean);
  return [
    heading("Events"),
    card("Changes of the cluster, newest first", h("div.tools", searchBox("Filter by text"), choice("Kind", "kind", EVENT_KINDS)),
      scope.length > 0 && notice("info", "Only events of ", scope.map((part, i) => [i > 0 && " and ", part]), ". ",
        anchor(["events"], {}, "Show all")),
      loaded(resource, ({ events, oldest_ms: oldest }) => {
        const matching = events.filter(event => mentionsSearch(`${event.summary} ${event.cause}`));
        const end = events.length >= EVENTS_MAX ? `The page has the newest ${EVENTS_MAX} events. Choose a kind, a topic or a broker for older ones.`
          : oldest > 0 && `The history begins at ${clock(oldest)}.`;
        return [
          eventList(matching.slice(0, limit), filter, "No event matches."),
          h("div.pager", muted(matching.length <= limit && end),
            button("Show more", () => setQuery({ limit: limit + PAGE_ROWS }), { isOff: matching.length <= limit })),
        ];
      })),
  ];
}

let announcedIndex = null;

// Tells a screen reader of brokers and controllers that come and go, in every view.
function announceEvents() {
  const { data } = useEvents({ limit: 100 });
  if (!data) return;
  const fresh = data.events.filter(event => event.index > (announcedIndex ?? Infinity) && ["broker", "controller"].includes(event.kind));
  announcedIndex = data.last_index;
  if (fresh.length > 0) show("announce", fresh.slice(0, 2).map(event => sentence(event.summary)).join(" "));
}
