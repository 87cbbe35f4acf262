// requests.js -- requests to the node that serves the page, which passes them on to the brokers.
//
// A browser opens six connections to a host. One is for the session, one for metadata, one for requests that the
// active controller answers, and three for brokers. Each queue sends one request at a time, so a hung broker holds
// one connection. After a timeout, the requests to that broker fail at once until it answers a probe.

const REQUEST_TIMEOUT_MS = 4000, CONTROLLER_PAUSE_MS = 6000, CONTROLLER_LATE_MS = 700;
const BROKER_CONNECTIONS = 3;
const METADATA_QUEUE = "metadata", CONTROLLER_QUEUE = "controller";
const REGISTRY_QUEUE = -1; // It counts as a broker.

// `status` is that of HTTP; 0: no response. `isDenied`: the user lacks a right.
class Failure extends Error {
  constructor(message, { status = 0, isDenied = false, isTimeout = false, isDisconnected = false } = {}) {
    super(message);
    Object.assign(this, { status, isDenied, isTimeout, isDisconnected });
  }
}

const KAFKA = { OFFSET_OUT_OF_RANGE: 1, CORRUPT: 2, COORDINATOR_NOT_AVAILABLE: 15, NOT_COORDINATOR: 16, TOPIC_DENIED: 29, UNSUPPORTED_VERSION: 35,
  GROUP_NOT_FOUND: 69 };
const DENIED_RESOURCES = { 29: "the topic", 30: "the group", 31: "the cluster", 53: "the transactional ID" };
const ERROR_TEXTS = {
  1: "the offset is outside the log", 2: "the records are corrupt", 3: "the topic or partition does not exist",
  5: "the partition has no leader", 6: "the leader has changed", 7: "the request timed out",
  14: "the coordinator is loading", 15: "the coordinator is not available", 16: "the coordinator has changed",
  35: "the broker's version does not support the request", 41: "no controller is active",
  56: "the log directory is offline", 69: "the group does not exist", 78: "the new leader is catching up",
  100: "the topic does not exist",
};

// `right` and `resource` name what the request needs, in case it is denied.
function kafkaFailure(code, { right = "Describe", resource = DENIED_RESOURCES[code], message } = {}) {
  if (code in DENIED_RESOURCES) return new Failure(`you need ${right} on ${resource}`, { isDenied: true });
  return new Failure(message || ERROR_TEXTS[code] || `the broker responds with error ${code}`);
}

function checked(response, needs = {}) {
  if (response.error_code) throw kafkaFailure(response.error_code, { ...needs, message: response.error_message });
  return response;
}

// A GET if there is no body.
async function http(path, body, { timeoutMs = REQUEST_TIMEOUT_MS * sizeFactor(), abort = new AbortController() } = {}) {
  const timer = setTimeout(() => abort.abort(), timeoutMs);
  const post = body && { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
  let response, text;
  try {
    response = await fetch(path, { cache: "no-store", signal: abort.signal, ...post });
    text = await response.text();
  } catch {
    const isTimeout = abort.signal.aborted;
    throw new Failure(isTimeout ? "the request timed out" : "the connection failed", { isTimeout, isDisconnected: !isTimeout });
  } finally {
    clearTimeout(timer);
  }
  let json = null;
  try {
    json = JSON.parse(text || "{}");
  } catch {
    // A proxy may respond with HTML.
  }
  if (response.ok && json) return json;
  const { status } = response;
  throw new Failure(json?.error ?? `unexpected response with HTTP status ${status}`, { status, isTimeout: status === 504 });
}

let waitingRequests = [];
const runningRequests = new Map(); // By queue: a broker's ID, or one of the constants.
const silentBrokers = new Map(); // The time of the last timeout, by ID.

function sendWaiting() {
  for (const request of [...waitingRequests]) {
    const toBrokers = [...runningRequests.keys()].filter(Number.isInteger).length;
    if (runningRequests.has(request.queue)) continue;
    if (Number.isInteger(request.queue) && toBrokers >= BROKER_CONNECTIONS) continue;
    waitingRequests.splice(waitingRequests.indexOf(request), 1);
    runningRequests.set(request.queue, request);
    request.sentAt = performance.now();
    http(request.path, request.body, request).then(request.resolve, request.reject).finally(() => {
      runningRequests.delete(request.queue);
      sendWaiting();
    });
  }
}

function enqueue(queue, path, body, timeoutMs) {
  return new Promise((resolve, reject) => {
    waitingRequests.push({ queue, path, body, timeoutMs, resolve, reject, abort: new AbortController() });
    sendWaiting();
  });
}

// Ends the requests of a queue as if they had timed out.
function abandon(queue) {
  const abandoned = waitingRequests.filter(request => request.queue === queue);
  waitingRequests = waitingRequests.filter(request => request.queue !== queue);
  for (const request of abandoned) request.reject(new Failure("no response", { isTimeout: true }));
  runningRequests.get(queue)?.abort.abort();
}

function isSilence(failure) {
  return failure.isTimeout || (failure.status === 502 && failure.message.includes("cannot be reached"));
}

let isProbing = false;

// One probe at a time, so that any number of silent brokers hold one connection.
async function probeSilentBrokers() {
  const [id, since] = silentBrokers.entries().next().value ?? [];
  if (isProbing || id == null || performance.now() - since < 1000) return;
  isProbing = true;
  const probe = { node: id, api: "Metadata", request: { topics: [] } };
  const answers = await enqueue(id, "api/kafka", probe, 2000).then(() => true, failure => !isSilence(failure));
  if (silentBrokers.delete(id) && !answers) silentBrokers.set(id, performance.now());
  isProbing = false;
}

async function callBroker(id, path, body) {
  if (silentBrokers.has(id)) throw new Failure(`broker ${id} does not respond`);
  try {
    return await enqueue(id, path, { node: id, ...body });
  } catch (failure) {
    if (!isSilence(failure)) throw failure;
    if (servingBrokers().includes(id) && !silentBrokers.has(id)) {
      silentBrokers.set(id, performance.now());
      abandon(id);
    }
    throw failure.isTimeout ? new Failure(`broker ${id} does not respond`) : failure;
  }
}

function askBroker(id, api, request, version) {
  return callBroker(id, "api/kafka", { api, version, request });
}

const NO_BROKER = "no broker serves";

// Whether the page of a controller has no reason to try the brokers.
function skipsBrokers()
{
    return session.reaches_controller && !session.has_serving_broker;
}

// The node chooses the broker, and asks the next one if it is slow.
async function askAnyBroker(api, request, timeoutMs, queue = METADATA_QUEUE)
{
    if (skipsBrokers()) throw new Failure(NO_BROKER, {status : 502});
    return enqueue(queue, "api/kafka", {node : null, api, request}, timeoutMs);
}

// Returns the result of `viaBroker()`. If no broker answers, the page of a controller calls
// `direct` instead, with a function that sends a request to the active controller.
async function orFromController(queue, viaBroker, direct)
{
    try {
        return await viaBroker();
    } catch (failure) {
        if (!session.reaches_controller || ![502, 504].includes(failure.status)) throw failure;
        return direct((api, request) =>
                          enqueue(queue, "api/kafka", {to_controller : true, api, request}));
    }
}

let controllerSilentAt = -Infinity;

function isControllerLate() {
  return performance.now() - runningRequests.get(CONTROLLER_QUEUE)?.sentAt >= CONTROLLER_LATE_MS;
}

// Without a quorum, each of these requests would hold one of the node's few connections to a broker. So after a
// timeout they fail at once, for a while or until the metadata changes.
async function askController(api, request) {
  const message = "no active controller responds";
  if (controllerSilentAt > link.changedAt && performance.now() - controllerSilentAt < CONTROLLER_PAUSE_MS) throw new Failure(message);
  const timer = setTimeout(redraw, CONTROLLER_LATE_MS);
  try {
      return await orFromController(CONTROLLER_QUEUE,
                                    () => askAnyBroker(api, request, undefined, CONTROLLER_QUEUE),
                                    ask => ask(api, request));
  } catch (failure) {
    if (!failure.isTimeout) throw failure;
    controllerSilentAt = performance.now();
    abandon(CONTROLLER_QUEUE);
    throw new Failure(message);
  } finally {
    clearTimeout(timer);
  }
}

// Runs `job` for all items at once. Returns the results, and adds the failures to `problems`.
// If the node of the page is gone, the whole load fails, so that the previous data stays.
async function gather(items, problems, job) {
  const results = [];
  for (const outcome of await Promise.allSettled([...items].map(job))) {
    if (outcome.status === "fulfilled") results.push(outcome.value);
    else if (outcome.reason instanceof Failure && !outcome.reason.isDisconnected) problems.push(outcome.reason);
    else throw outcome.reason;
  }
  return results;
}
