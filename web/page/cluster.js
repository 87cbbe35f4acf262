// cluster.js -- brokers, controllers, topics and partitions, with the definitions of `jackdaw brokers`, `jackdaw quorum`
// and `jackdaw topics describe`.

const PARTITIONS_PER_REQUEST = 500;
// The active controller sends a heartbeat every 50 ms. The first limit is that of `jackdaw why`; the second is for a
// controller that has not responded since the election.
const CONTROLLER_SILENT_MS = 1000, CONTROLLER_UNHEARD_MS = 200;
const FIRST_LOAD_MS = 20000; // The size of the cluster is not known yet.
const LATEST = -1, EARLIEST = -2;

function partitionKey(topic, partition) {
  return `${topic}-${partition}`;
}

function brokerState(broker) {
  return broker.is_fenced ? "fenced" : broker.stopping ? "stopping" : broker.drained ? "drained" : "serving";
}

let addingDeniedAt = -Infinity;

// By partition key, the replicas that a reassignment adds. Metadata does not tell them from replicas that have fallen behind.
async function loadAdding(metadata) {
  const isShort = metadata.topics.some(topic => topic.partitions.some(p => p.isr_nodes.length < p.replica_nodes.length));
  // Each denied request is an entry of the audit log.
  if (!isShort || performance.now() - addingDeniedAt < 60000) return new Map();
  const response = await askAnyBroker("ListPartitionReassignments", { timeout_ms: 3000, topics: null });
  if (response.error_code in DENIED_RESOURCES) addingDeniedAt = performance.now();
  return new Map(response.topics.flatMap(t => t.partitions.map(p => [partitionKey(t.name, p.partition_index), p.adding_replicas])));
}

function readTopic(topic, before, addingByKey) {
  const partitions = topic.partitions.map(p => {
    const key = partitionKey(topic.name, p.partition_index), old = before?.partitionsByKey.get(key);
    const isSame = old?.topicId === topic.topic_id;
    // A reassignment may have ended since the metadata were read.
    const adding = (addingByKey.get(key) ?? (isSame && old.adding || [])).filter(id => p.replica_nodes.includes(id) && !p.isr_nodes.includes(id));
    return {
      key, topic: topic.name, topicId: topic.topic_id, partition: p.partition_index, leader: p.leader_id,
      epoch: p.leader_epoch, replicas: p.replica_nodes, isr: p.isr_nodes, adding,
      isUnderReplicated: p.leader_id >= 0 && p.isr_nodes.length + adding.length < p.replica_nodes.length,
      move: !isSame ? null : old.leader === p.leader_id ? old.move : { from: old.leader, at: now() },
    };
  }).sort((a, b) => a.partition - b.partition);
  return {
    name: topic.name, id: topic.topic_id, isInternal: topic.is_internal, partitions,
    leaderless: sum(partitions, p => p.leader < 0), underReplicated: sum(partitions, p => p.isUnderReplicated),
  };
}

const ALL_BROKERS = {
    include_fenced_brokers : true,
    include_brokers_elsewhere : true
};

async function loadFromBroker(timeoutMs)
{
    const description = checked(await askAnyBroker("DescribeCluster", ALL_BROKERS));
    const metadata = checked(await askAnyBroker(
        "Metadata", {topics : null, allow_auto_topic_creation : false}, timeoutMs));
    return {description, metadata, adding : await loadAdding(metadata)};
}

// A controller does not serve Metadata, and names no addresses of brokers.
async function loadFromController(ask)
{
    const description = checked(await ask("DescribeCluster", ALL_BROKERS)), parts = [];
    let cursor = null;
    do {
        const response = await ask("DescribeTopicPartitions", {
            topics : [],
            ...cursor &&
                {
                    cursor
                }
        });
        parts.push(...response.topics);
        cursor = response.next_cursor;
    } while (cursor);
    const topics = [...groupBy(parts, part => part.name).values() ].map(
        list => ({...list[0], partitions : list.flatMap(part => part.partitions)}));
    const adding = new Map(topics.flatMap(
        t => t.partitions.map(
            p => [partitionKey(t.name, p.partition_index), p.adding_replicas ?? []])));
    return {description, metadata : {topics}, adding, isFromController : true};
}

async function loadCluster(before)
{
    const {description, metadata, adding, isFromController} = await orFromController(
        METADATA_QUEUE, () => loadFromBroker(before ? undefined : FIRST_LOAD_MS),
        loadFromController);
    const topics = metadata.topics.map(topic => readTopic(topic, before, adding))
                       .sort((a, b) => compareNames(a.name, b.name));
    const partitions = topics.flatMap(topic => topic.partitions);
    const brokers =
        new Map(description.brokers.sort((a, b) => a.broker_id - b.broker_id)
                    .map(b => [b.broker_id, {
                             id : b.broker_id,
                             address : b.host ? address(b)
                                              : (isFromController &&
                                                 before?.brokers.get(b.broker_id)?.address) ||
                                                    UNKNOWN,
                             rack : b.rack,
                             state : brokerState(b),
                             isCordoned : Boolean(b.cordoned),
                             leaders : 0,
                             replicas : 0,
                             underReplicated : 0,
                         }]));
    for (const p of partitions) {
        for (const broker of p.replicas.map(id => brokers.get(id)).filter(Boolean)) {
            broker.replicas++;
            broker.leaders += broker.id === p.leader;
            broker.underReplicated += broker.id === p.leader && p.isUnderReplicated;
        }
    }
    for (const id of [...brokers.keys(), ...silentBrokers.keys()]) {
        if (brokers.has(id) && brokers.get(id).state !== "fenced") continue;
        abandon(id);
        silentBrokers.delete(id);
    }
    return {
        id : description.cluster_id,
        isFromController,
        brokers,
        topics,
        partitions,
        topicsByName : new Map(topics.map(topic => [topic.name, topic])),
        partitionsByKey : new Map(partitions.map(p => [p.key, p])),
    };
}

function address({ host, port }) {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

function useCluster() {
  return use("cluster", loadCluster, { everyMs: 15000, followsMetadata: true, coversAll: true });
}

// The last known state. Views that load other data are drawn only once there is one.
function currentCluster() {
  return resources.get("cluster")?.data;
}

function servingBrokers() {
  return [...(currentCluster()?.brokers.values() ?? [])].filter(broker => broker.state !== "fenced").map(broker => broker.id);
}

// Like gather(), for each broker that serves.
function askServing(problems, job)
{
    if (servingBrokers().length === 0) problems.push(new Failure(NO_BROKER));
    return gather(servingBrokers(), problems, job);
}

// The controller has not yet removed these from the ISR. Without a quorum, it cannot.
function silentReplicas(partition) {
  return partition.leader < 0 ? [] : partition.isr.filter(id => silentBrokers.has(id));
}

// ---- Controllers.

// By controller: the last term in which the leader knew its log. The leader forgets that at each new connection, and
// a dying process can still accept one.
const heardInTerm = new Map();

// How long a controller has not responded. An election counts as a response, so the time is unknown without a later one.
function silenceOf(c, term, leaderTime) {
  if (c.log_end_offset > 1) heardInTerm.set(c.replica_id, term);
  const silentMs = c.last_fetch_timestamp < 0 ? null : Math.max(0, leaderTime - c.last_fetch_timestamp);
  const isUnheard = heardInTerm.get(c.replica_id) !== term && silentMs > CONTROLLER_UNHEARD_MS;
  return { silentMs: isUnheard ? null : silentMs, isSilent: isUnheard || silentMs == null || silentMs > CONTROLLER_SILENT_MS };
}

async function loadQuorum() {
  const topics = [{ topic_name: "__cluster_metadata", partitions: [{ partition_index: 0 }] }];
  const response = checked(await askController("DescribeQuorum", { topics }));
  const quorum = checked(response.topics[0].partitions[0]);
  const listenerOf = id => response.nodes.find(node => node.node_id === id)?.listeners[0];
  const leaderTime = quorum.current_voters.find(voter => voter.replica_id === quorum.leader_id)?.last_fetch_timestamp;
  const learners = quorum.observers.filter(observer => listenerOf(observer.replica_id));
  const controllers = [...quorum.current_voters, ...learners].map(c => ({
    id: c.replica_id, address: listenerOf(c.replica_id) ? address(listenerOf(c.replica_id)) : UNKNOWN,
    role: c.replica_id === quorum.leader_id ? "leader" : learners.includes(c) ? "learner" : "voter",
    lag: Math.max(0, quorum.high_watermark - c.log_end_offset),
    ...silenceOf(c, quorum.leader_epoch, leaderTime),
  }));
  noteSilences(controllers);
  return { term: quorum.leader_epoch, controllers: controllers.sort((a, b) => a.id - b.id) };
}

function useQuorum() {
  return use("quorum", loadQuorum, { everyMs: 400, followsMetadata: true, needsController: true });
}

// ---- Requests about partitions.

// Calls job(leader, partitions) for the partitions that have a leader, in requests of bounded size.
function askLeaders(partitions, problems, job, size = PARTITIONS_PER_REQUEST) {
  const requests = [...groupBy(partitions.filter(p => p.leader >= 0), p => p.leader)]
    .flatMap(([leader, led]) => chunks(led, size).map(chunk => [leader, chunk]));
  return gather(requests, problems, ([leader, chunk]) => job(leader, chunk));
}

function byTopic(partitions) {
  return [...groupBy(partitions, p => p.topic)];
}

// Offsets by partition key, for a timestamp, LATEST or EARLIEST. `isStable`: as a read_committed consumer sees them.
async function listOffsets(partitions, timestamp, problems, isStable = false) {
  const offsets = new Map();
  await askLeaders(partitions, problems, async (leader, led) => {
    const topics = byTopic(led).map(([name, list]) => ({ name, partitions: list.map(p => ({ partition_index: p.partition, timestamp })) }));
    const request = { replica_id: -1, isolation_level: Number(isStable), timeout_ms: REQUEST_TIMEOUT_MS, topics };
    for (const topic of (await askBroker(leader, "ListOffsets", request)).topics) {
      for (const p of topic.partitions) {
        if (p.error_code) problems.push(kafkaFailure(p.error_code, { resource: `the topic ${topic.name}` }));
        else offsets.set(partitionKey(topic.name, p.partition_index), p.offset);
      }
    }
  });
  return offsets;
}

// The log directories of the brokers that serve, with the replicas of `partitions`; null: with all replicas.
async function describeLogDirs(partitions, problems, more = {}) {
  const topics = partitions && byTopic(partitions).map(([topic, list]) => ({ topic, partitions: list.map(p => p.partition) }));
  const lists = await askServing(
      problems, async broker => checked(await askBroker(broker, "DescribeLogDirs", {topics, ...more}))
                                    .results.map(directory => ({broker, ...directory})));
  return lists.flat();
}

// The size of each partition by its key: the leader's replica, and what is only in the bucket.
function leaderSizes(directories) {
  const sizes = new Map(), cluster = currentCluster();
  for (const directory of directories) {
    for (const topic of directory.topics) {
      for (const p of topic.partitions) {
        const key = partitionKey(topic.name, p.partition_index);
        if (!p.is_future_key && cluster?.partitionsByKey.get(key)?.leader === directory.broker)
          sizes.set(key, p.partition_size + p.remote_only_size);
      }
    }
  }
  return sizes;
}

async function describeTopicConfigs(names, keys = null) {
  const wanted = names.map(name => ({ resource_type: 2, resource_name: name, configuration_keys: keys }));
  return (await askAnyBroker("DescribeConfigs", { resources: wanted })).results;
}

// min.insync.replicas by name, for topics with under-replicated partitions.
function useMinimumIsr() {
  return use("minimum ISR", async () => {
    const names = currentCluster().topics.filter(topic => topic.underReplicated > 0).map(topic => topic.name);
    const minimum = new Map();
    for (const chunk of chunks(names, 200)) {
      for (const result of await describeTopicConfigs(chunk, ["min.insync.replicas"])) {
        if (result.configs.length > 0) minimum.set(result.resource_name, Number(result.configs[0].value));
      }
    }
    return minimum;
  }, { everyMs: 30000, followsMetadata: true });
}

function isBelowMinimum(partition, minimum) {
  return partition.isUnderReplicated && partition.isr.length < minimum?.get(partition.topic);
}
