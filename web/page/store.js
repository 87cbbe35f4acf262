// store.js -- the session, and the data that views use.
//
// A view calls use() each time it is drawn. Only the data of the last drawing is polled, and a load never starts
// before the previous load of the same data has ended.

const UNUSED_KEPT_MS = 60000;
// A broker may apply a change of the metadata a little later than the node that serves the page.
const SETTLE_MS = 400;
const LARGE_PARTITIONS = 20000;

let session = null; // The last response of /api/session.
// `heardAt` is on the browser's monotonic clock. `changedAt`: when the applied index last changed.
const link = { heardAt: 0, changedAt: -Infinity, failure: null, isPaused: false };
const resources = new Map();
let drawing = 0, isDrawPending = false;

// The node's wall clock, because the browser's may be wrong. It stops while the data cannot change.
function now() {
  return session.wall_ms + (link.failure || link.isPaused ? 0 : performance.now() - link.heardAt);
}

function redraw() {
  if (isDrawPending) return;
  isDrawPending = true;
  setTimeout(() => {
    isDrawPending = false;
    drawing++;
    draw();
    loadDue();
  }, 10);
}

// Returns {data, failure, loadedAt}. `data` is undefined before the first success, and stays after a failure.
// `load` gets the previous data. `followsMetadata`: also load when the metadata changes.
// `needsController`: the active controller answers. `coversAll`: the load has data of every partition.
function use(key, load, { everyMs = 2000, followsMetadata = false, needsController = false, coversAll = false } = {}) {
  if (!resources.has(key)) resources.set(key, { startedAt: -Infinity, endedAt: -Infinity, tookMs: 0 });
  return Object.assign(resources.get(key), { load, everyMs, followsMetadata, needsController, coversAll, drawing, usedAt: performance.now() });
}

// Loads that cover all partitions take longer in a large cluster, and are repeated less often.
function sizeFactor() {
  return Math.max(1, (currentCluster()?.partitions.length ?? 0) / LARGE_PARTITIONS);
}

function isDue(resource, time) {
  if (resource.endedAt === -Infinity) return true;
  if (link.isPaused) return false;
  // Otherwise the requests would go to the leaders that the change has just replaced.
  if (resource.followsMetadata && resources.get("cluster")?.isLoading) return false;
  const idleMs = (time - resource.endedAt) / (resource.coversAll ? sizeFactor() : 1);
  if (resource.followsMetadata && resource.startedAt < link.changedAt) return idleMs >= Math.min(resource.tookMs, 2000);
  const settledAt = link.changedAt + SETTLE_MS;
  if (resource.followsMetadata && resource.startedAt < settledAt && time >= settledAt) return true;
  // Each denied request is an entry of the audit log.
  if (resource.failure) return idleMs >= (resource.failure.isDenied ? 60000 : 1000);
  // Data that takes long to load is polled less often.
  return idleMs >= Math.max(resource.everyMs, Math.min(2 * resource.tookMs, 10000));
}

async function loadResource(resource) {
  resource.isLoading = true;
  resource.startedAt = performance.now();
  try {
    resource.data = await resource.load(resource.data);
    resource.failure = null;
    resource.loadedAt = now();
  } catch (failure) {
    if (!(failure instanceof Failure)) console.error(failure);
    if (failure.isDenied) resource.data = undefined;
    resource.failure = failure;
  }
  resource.isLoading = false;
  resource.endedAt = performance.now();
  resource.tookMs = resource.endedAt - resource.startedAt;
  redraw();
}

// A view that the user returns to shows its last data until the new data is there.
function isWorthKeeping(resource, time) {
  const isOutdated = resource.followsMetadata && resource.startedAt < link.changedAt;
  return !isOutdated && resource.everyMs !== Infinity && time - resource.usedAt < UNUSED_KEPT_MS;
}

function loadDue() {
  if (document.hidden || link.failure) return;
  const time = performance.now();
  for (const [key, resource] of resources) {
    if (resource.isLoading) continue;
    if (resource.drawing === drawing) {
      if (isDue(resource, time)) loadResource(resource);
    } else if (!isWorthKeeping(resource, time)) {
      resources.delete(key);
    }
  }
}

function reload(resource) {
  resource.endedAt = -Infinity;
  loadDue();
}

// One user must not see what another has loaded.
function forgetData() {
  resources.clear();
  progressOfGroups.clear();
  timestampCache.clear();
}

async function loadSession() {
  const before = session, hadFailure = link.failure != null;
  try {
    session = await http("api/session", null, { timeoutMs: 2500 * sizeFactor() });
  } catch (failure) {
    link.failure = failure;
    if (!hadFailure) redraw();
    return;
  }
  link.heardAt = performance.now();
  link.failure = null;
  const isOtherUser = session.user !== before?.user || session.login !== before?.login;
  if (isOtherUser) forgetData();
  if (hadFailure || session.applied_index !== before?.applied_index) link.changedAt = link.heardAt;
  if (hadFailure || isOtherUser) redraw();
  else loadDue();
}
