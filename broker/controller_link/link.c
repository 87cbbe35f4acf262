#include "broker/controller_link/link.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/controller_link/state.h"
#include "common/check.h"
#include "proto/kafka_batch.h"
#include "proto/kafka_errors.h"
#include "proto/voter_ids.h"

#define SCRATCH_BYTES (8u * 1024 * 1024)
#define TAG_SESSION 1u
#define TAG_STREAM 2u
#define RETRY_MIN_MS 10
#define RETRY_MAX_MS 200
#define STOP_WITHOUT_SESSION_MS 5000
#define HEARTBEATS_PER_SESSION 3
#define STOP_POLL_MS 20    /* Between heartbeats that ask for permission to stop. */
#define WARN_FIRST_MS 2000 /* Early: whoever started the broker is watching. */
#define WARN_INTERVAL_MS 10000
#define FOREIGN_MS 10000 /* How long to look for controllers of our own cluster. */

uint64_t link_applied(const struct link *l)
{
    uint64_t applied = UINT64_MAX;
    for (uint32_t n = 1; n <= l->options->shard_count; n++) {
        if (l->shards[n].applied_index < applied) applied = l->shards[n].applied_index;
    }
    return applied == UINT64_MAX ? 0 : applied;
}

struct link *link_open(struct env *env, const struct broker_options *options)
{
    CHECK(env->actor == BROKER_LINK_ACTOR);
    CHECK(options->voter_count > 0);

    struct link *l = calloc(1, sizeof *l);
    CHECK(l != NULL);
    l->env = env;
    l->options = options;
    l->session_ms = options->session_ms;
    l->epoch = -1;
    l->is_fenced = true;
    uint64_t seed = 0;
    env_random(env, &seed, sizeof seed);
    env_random(env, &l->incarnation, sizeof l->incarnation);
    env_random(env, &l->secret, sizeof l->secret);
    l->prng = prng_from_seed(seed);
    l->warn_due_ms = env_now_ms(env) + WARN_FIRST_MS;
    l->voter_count = options->voter_count;
    memcpy(l->voters, options->voters, options->voter_count * sizeof l->voters[0]);
    l->voter = (uint32_t)prng_range(&l->prng, 0, options->voter_count - 1);
    l->shards = calloc(options->shard_count + 1, sizeof *l->shards);
    l->scratch = (struct arena){.base = malloc(SCRATCH_BYTES), .size = SCRATCH_BYTES};
    CHECK(l->shards != NULL && l->scratch.base != NULL);
    TAILQ_INIT(&l->pending);
    TAILQ_INIT(&l->sent);
    node_auth_open(&l->auth, env, options->node.security, NODE_CONTROLLER);
    l->boot = boot_begin(env, options);
    return l;
}

void link_halt(struct link *l, const char *why)
{
    l->is_halted = true;
    env_halt(l->env, why);
}

/* ---- To the controllers. ---- */

bool link_send(struct link *l, uint64_t conn, const struct rpc_msg *msg)
{
    CHECK(conn != 0);
    struct buf *frame = rpc_encode(msg);
    if (frame == NULL) return false;

    env_send(l->env, conn, &(struct env_piece){.buf = frame, .size = frame->size}, 1);
    return true;
}

/* Sends a message of bounded size, which always fits into a frame. */
static void send(struct link *l, uint64_t conn, const struct rpc_msg *msg)
{
    CHECK(link_send(l, conn, msg));
}

static uint64_t dial(struct link *l, uint32_t tag)
{
    const struct node_voter *voter = &l->voters[l->voter];
    struct env_endpoint to = {.port = voter->port,
                              .tag = tag,
                              .frame_max_bytes = RPC_FRAME_MAX_BYTES,
                              .dial_timeout_ms = l->options->session_ms};
    (void)snprintf(to.host, sizeof to.host, "%s", voter->host);
    const struct security_options *security = l->options->node.security;
    return node_dial_open(&l->auth, tag == TAG_SESSION ? &l->session_dial : &l->stream_dial,
                          security != NULL ? security->controller_listener : NULL, NODE_CONTROLLER,
                          voter->id != 0 ? (int64_t)node_of_voter(voter->id) : NODE_ID_UNKNOWN, to);
}

static void send_hello(struct link *l, uint64_t conn, enum rpc_role role)
{
    struct rpc_msg msg = {.kind = RPC_HELLO};
    msg.hello.role = role;
    msg.hello.node_id = (uint32_t)l->options->id;
    msg.hello.incarnation = l->incarnation;
    msg.hello.cluster_id = slice_of_text(l->cluster_id);
    msg.hello.version = slice_of_text(JACKDAW_VERSION);
    msg.hello.level_max = META_LEVEL;
    send(l, conn, &msg);
}

static bool refuses_new_cluster(const struct link *l)
{
    const struct security_options *security = l->options->node.security;
    return security != NULL && security->open_refusal != NULL && l->cluster_id[0] == '\0';
}

static void send_register(struct link *l)
{
    const struct broker_options *o = l->options;
    struct rpc_msg msg = {.kind = RPC_REGISTER};
    msg.register_broker.id = o->id;
    msg.register_broker.incarnation = l->incarnation;
    msg.register_broker.secret = l->secret;
    if (o->rack[0] != '\0') msg.register_broker.rack = slice_of_text(o->rack);
    msg.register_broker.shard_count = o->shard_count;
    msg.register_broker.listener_count = o->listener_count;
    for (uint32_t i = 0; i < o->listener_count; i++) {
        const struct broker_listener *from = &o->listeners[i];
        const struct listener_security *own = security_of_listener(o->node.security, from->name);
        msg.register_broker.listeners[i] = (struct meta_listener){
            .name = slice_of_text(from->name),
            .host = slice_of_text(from->advertised_host),
            .port = from->advertised_port != 0 ? from->advertised_port : from->port,
            .protocol = slice_of_text(security_protocol_name(security_protocol_of(own))),
        };
    }
    msg.register_broker.replication_listener = slice_of_text(o->replication_listener);
    /* An empty log is not complete: if the metadata know this broker, it has lost its records. */
    msg.register_broker.is_log_intact =
        CANARY(always_complete) || (l->is_log_intact && !l->is_log_new);
    msg.register_broker.is_log_empty = !CANARY(always_complete) && l->is_log_new;
    msg.register_broker.refuses_new_cluster = refuses_new_cluster(l);
    msg.register_broker.applied_index = link_applied(l);
    msg.register_broker.cluster_id = slice_of_text(l->cluster_id);
    msg.register_broker.version = slice_of_text(JACKDAW_VERSION);
    msg.register_broker.level_max = META_LEVEL;
    msg.register_broker.seed_count = o->node.seed_count;
    for (uint32_t i = 0; i < o->node.seed_count; i++) {
        msg.register_broker.seeds[i] = slice_of_text(o->node.seeds[i]);
    }
    send(l, l->session, &msg);
    l->is_registering = true;
}

/* Several heartbeats per session timeout, even if the configuration of this broker says fewer. */
static uint64_t heartbeat_pause_ms(const struct link *l)
{
    uint64_t most_ms = l->session_ms / HEARTBEATS_PER_SESSION;
    if (CANARY(own_pace)) return l->options->heartbeat_ms;
    return l->options->heartbeat_ms < most_ms ? l->options->heartbeat_ms : most_ms;
}

static void send_heartbeat(struct link *l)
{
    uint64_t now_ms = env_now_ms(l->env);
    l->heartbeat_due_ms = now_ms + (l->is_stopping ? STOP_POLL_MS : heartbeat_pause_ms(l));
    if (l->heartbeat_count == LINK_HEARTBEATS_MAX) return; /* No replies: more do not help. */

    struct rpc_msg msg = {.kind = RPC_HEARTBEAT};
    msg.heartbeat.id = l->options->id;
    msg.heartbeat.epoch = l->epoch;
    msg.heartbeat.applied_index = link_applied(l);
    msg.heartbeat.wants_stop = l->is_stopping;
    msg.heartbeat.shard_count = l->options->shard_count;
    for (uint32_t n = 1; n <= l->options->shard_count; n++) {
        const struct link_shard *s = &l->shards[n];
        /* A shard that has returned the last probe is not late, however long ago that was. */
        bool is_awaited = s->probe_is_out || l->stop_was_sent;
        msg.heartbeat.shard_quiet_ms[n - 1] = is_awaited ? now_ms - s->heard_ms : 0;
        if (s->numbers.disk_oldest_job_ms > msg.heartbeat.disk_quiet_ms) {
            msg.heartbeat.disk_quiet_ms = s->numbers.disk_oldest_job_ms;
        }
    }
    send(l, l->session, &msg);
    l->heartbeats_ms[l->heartbeat_count++] = now_ms;
}

static void send_applied(struct link *l)
{
    uint64_t applied = link_applied(l);
    if (l->stream == 0 || l->phase != LINK_SERVING || applied <= l->reported_index) return;
    if (l->stream_dial.is_pending) return;

    struct rpc_msg msg = {.kind = RPC_APPLIED};
    msg.applied.id = l->options->id;
    msg.applied.epoch = l->epoch;
    msg.applied.index = applied;
    send(l, l->stream, &msg);
    bool was_behind = l->reported_index < l->registered_index;
    l->reported_index = applied;
    /* While the broker is fenced, any new metadata may unfence it. The reply to a heartbeat says so
     * immediately. */
    if (applied >= l->registered_index && (was_behind || l->is_fenced)) {
        send_heartbeat(l);
        /* Every partition is open: sync what recovery found, then write the mark. */
        if (!l->is_marked) {
            link_write_files(l, DIR_FILE_MARK);
            link_write_files(l, DIR_FILE_KNOWN);
        }
        l->is_marked = true;
    }
}

/* ---- The session. ---- */

static void close_stream(struct link *l)
{
    if (l->stream != 0) env_close(l->env, l->stream, false);
    l->stream = 0;
    l->stream_is_paused = false;
    buf_unref(l->chunks);
    l->chunks = NULL;
}

static void disconnect(struct link *l, bool at_once)
{
    if (l->session != 0) env_close(l->env, l->session, false);
    l->session = 0;
    close_stream(l);
    if (l->phase == LINK_SERVING) l->warn_due_ms = env_now_ms(l->env) + WARN_INTERVAL_MS;
    l->heartbeat_count = 0;
    l->is_registering = false;
    l->phase = LINK_DIALING;
    link_requeue_requests(l);
    /* The pause grows with each round of all controllers: an election outlasts the first one. */
    uint32_t rounds = l->refusals / l->voter_count;
    uint64_t wait_ms = (uint64_t)RETRY_MIN_MS << (rounds < 5 ? rounds : 5);
    if (wait_ms > RETRY_MAX_MS) wait_ms = RETRY_MAX_MS;
    l->retry_at_ms = env_now_ms(l->env) + (at_once ? 0 : wait_ms);
}

static const char *controller_name(struct link *l)
{
    const struct node_voter *v = &l->voters[l->voter];
    if (v->id != 0)
        (void)snprintf(l->voter_name, sizeof l->voter_name, "controller %u", node_of_voter(v->id));
    else
        (void)snprintf(l->voter_name, sizeof l->voter_name, "the controller at %s:%u", v->host,
                       v->port);
    return l->voter_name;
}

static void try_next_voter(struct link *l)
{
    l->is_voter_silent[l->voter] = true;
    l->is_voter_likely = false;
    l->voter = (l->voter + 1) % l->voter_count;
    l->refusals++;
    /* Try every controller once without a pause: one of three may be down. */
    disconnect(l, l->refusals < l->voter_count);
}

static bool has_address(const struct node_voter *v)
{
    return v->port != 0 && v->host[0] != '\0';
}

/* Returns the index of a controller with that address, or voter_count. A controller may be listed
 * twice: with the configured address, by which the operator wants it to be reached, and with the
 * address in the metadata, which is current if the controller has moved. */
static uint32_t find_voter(const struct link *l, const struct node_voter *v)
{
    uint32_t at = 0;
    for (; at < l->voter_count; at++) {
        const struct node_voter *w = &l->voters[at];
        if (w->id != 0 && w->id != v->id) continue;
        if (w->port == v->port && strcmp(w->host, v->host) == 0) break;
    }
    return at;
}

static uint32_t add_voter(struct link *l, const struct node_voter *v)
{
    uint32_t at = find_voter(l, v);
    if (at < l->voter_count || !has_address(v)) return at;
    /* If the list is full, the last entry is replaced. */
    if (l->voter_count == BROKER_VOTERS_MAX + LINK_HINTS_MAX) l->voter_count--;
    l->voters[l->voter_count] = *v;
    l->is_voter_silent[l->voter_count] = false;
    return l->voter_count++;
}

void link_set_voters(struct link *l, const struct post_voters *voters)
{
    struct node_voter dialled = l->voters[l->voter];
    l->voter_count = l->options->voter_count;
    memset(l->is_voter_silent, 0, sizeof l->is_voter_silent);
    for (uint32_t i = 0; i < voters->count; i++) (void)add_voter(l, &voters->items[i]);
    l->voter = add_voter(l, &dialled);
}

/* Returns the index of the first address of that controller that was not silent last time, or
 * voter_count. */
static uint32_t index_of(const struct link *l, uint32_t id)
{
    uint32_t at = 0;
    while (at < l->voter_count && (l->voters[at].id != id || l->is_voter_silent[at])) at++;
    return at;
}

/* Adds the active controller that another controller names, with its address: it may have joined
 * after our configuration was written. Returns its index, or voter_count if it is unknown. */
static uint32_t take_hint(struct link *l, const struct rpc_msg *msg)
{
    struct slice host = msg->not_leader.host;
    struct node_voter v = {.id = msg->not_leader.leader_id, .port = msg->not_leader.port};
    if (v.id == 0) return l->voter_count;
    if (host.size > 0 && host.size < sizeof v.host) memcpy(v.host, host.data, host.size);
    uint32_t hinted = add_voter(l, &v), at = index_of(l, v.id);
    return at < l->voter_count ? at : hinted;
}

static void on_not_leader(struct link *l, uint64_t conn, const struct rpc_msg *msg)
{
    /* A controller that loses leadership sends this on both connections. On the session it comes
     * after the last replies, so that one counts. */
    if (conn == l->stream && l->session != 0) {
        close_stream(l);
        return;
    }
    l->refusals++;
    l->is_voter_silent[l->voter] = false;
    uint32_t leader_id = msg->not_leader.leader_id;
    uint32_t at = take_hint(l, msg);
    bool was_likely = l->is_voter_likely;
    l->is_voter_likely = at < l->voter_count && at != l->voter;
    if (l->is_voter_likely) {
        l->voter = at;
        /* Pause only if controllers keep naming each other. */
        disconnect(l, !was_likely || l->refusals <= l->voter_count);
        return;
    }
    /* If the configuration has no controller IDs, the named leader cannot be found by its ID. There
     * is a leader, however, so try every controller once without a pause. */
    bool is_lost = leader_id == 0 || l->voters[0].id != 0;
    l->voter = (l->voter + 1) % l->voter_count;
    disconnect(l, !is_lost && l->refusals < l->voter_count);
}

/* This controller is active and knows our broker epoch. */
static void become_serving(struct link *l)
{
    l->phase = LINK_SERVING;
    l->refusals = 0;
    l->foreign_ms = 0;
    memset(l->is_voter_silent, 0, sizeof l->is_voter_silent);
    l->reported_index = 0;
    /* After a new registration, the old stream still belongs to the old epoch. */
    close_stream(l);
    l->stream = dial(l, TAG_STREAM);
    link_send_waiting(l);
}

static void on_registered(struct link *l, const struct rpc_msg *msg)
{
    if (!l->is_registering) return;

    l->is_registering = false;
    bool is_first = l->epoch != msg->registered.epoch;
    l->epoch = msg->registered.epoch;
    l->registered_index = msg->registered.index;
    if (is_first) l->is_fenced = true;
    if (l->cluster_id[0] == '\0' && msg->registered.cluster_id.size == META_CLUSTER_ID_SIZE) {
        memcpy(l->cluster_id, msg->registered.cluster_id.data, META_CLUSTER_ID_SIZE);
        l->cluster_id[META_CLUSTER_ID_SIZE] = '\0';
        link_write_files(l, DIR_FILE_CLUSTER);
    }
    if (is_first)
        log_info(l->env, "registered with %s: broker epoch %" PRId64, controller_name(l), l->epoch);
    link_report_session(l);
    become_serving(l);
    send_heartbeat(l);
}

/* Returns whether this broker, and not the controller, belongs to another cluster. A controller may
 * have lost its directory and formed a new cluster because of a wrong voter list, while the others
 * still serve ours. The broker is wrong only if it has never registered and finds no other
 * controller. */
static bool is_foreign_broker(struct link *l)
{
    uint64_t now_ms = env_now_ms(l->env);
    if (l->foreign_ms == 0) l->foreign_ms = now_ms;
    bool has_asked_all = l->voter_count == 1 || now_ms >= l->foreign_ms + FOREIGN_MS;
    return l->epoch < 0 && has_asked_all;
}

static void on_refused(struct link *l, const struct rpc_msg *msg)
{
    if (rpc_login_is_refusal(msg)) {
        (void)node_dial_on_refused(&l->auth, &l->session_dial, msg->refused.text);
        try_next_voter(l); /* The configurations of the controllers may differ. */
        return;
    }
    if (msg->refused.error == KAFKA_POLICY_VIOLATION && refuses_new_cluster(l)) {
        link_halt(l, l->options->node.security->open_refusal);
        return;
    }
    char why[512];
    (void)snprintf(why, sizeof why, "the controllers refuse this broker: %.*s",
                   (int)msg->refused.text.size, (const char *)msg->refused.text.data);
    int16_t error = msg->refused.error;
    bool is_other_cluster = error == KAFKA_INCONSISTENT_CLUSTER_ID;
    if (error == KAFKA_DUPLICATE_BROKER_REGISTRATION || error == KAFKA_UNSUPPORTED_VERSION ||
        (is_other_cluster && is_foreign_broker(l))) {
        link_halt(l, why);
        return;
    }
    uint64_t now_ms = env_now_ms(l->env);
    if (l->refusal_logged_ms == 0 || l->refusal_logged_ms + WARN_INTERVAL_MS <= now_ms) {
        log_warn(l->env, "%s", why);
        l->refusal_logged_ms = now_ms;
    }
    if (is_other_cluster) {
        try_next_voter(l);
        return;
    }
    l->refusals++;
    disconnect(l, false);
}

/* Adopts the controllers' broker.session.timeout.ms, which takes precedence over ours. */
static void take_session(struct link *l, uint32_t session_ms)
{
    if (session_ms == 0 || session_ms == l->session_ms) return;
    l->session_ms = session_ms;
    uint64_t pause_ms = heartbeat_pause_ms(l);
    if (pause_ms < l->options->heartbeat_ms)
        log_warn(l->env,
                 "controllers fence a broker after %u ms of silence (their "
                 "broker.session.timeout.ms): heartbeats go out every %" PRIu64
                 " ms, and not every %u (broker.heartbeat.interval.ms here)",
                 session_ms, pause_ms, l->options->heartbeat_ms);
    if (l->options->lease_ms >= session_ms)
        log_error(l->env,
                  "leader.lease.ms=%u must be below the controllers' broker.session.timeout.ms=%u: "
                  "an isolated leader may acknowledge records that are then lost",
                  l->options->lease_ms, session_ms);
    uint64_t due_ms = env_now_ms(l->env) + pause_ms;
    if (l->heartbeat_due_ms > due_ms) l->heartbeat_due_ms = due_ms;
}

static void on_heartbeat_reply(struct link *l, const struct rpc_msg *msg)
{
    if (l->heartbeat_count == 0) return; /* No heartbeat is pending. */

    l->is_voter_likely = true;
    /* Replies come in the order of the heartbeats, so this one answers the oldest. The lease must
     * be counted from that heartbeat and not from a later one, or a leader would believe in a lease
     * that it does not have (DESIGN 6.13). */
    uint64_t sent_ms = l->heartbeats_ms[0];
    l->heartbeat_count--;
    memmove(l->heartbeats_ms, l->heartbeats_ms + 1, l->heartbeat_count * sizeof sent_ms);
    if (l->is_registering) return; /* The reply is for an epoch that is being replaced. */
    if (msg->heartbeat_reply.epoch == 0) {
        log_info(l->env, "%s does not know this broker: registering again", controller_name(l));
        l->phase = LINK_GREETING;
        l->dialed_ms = env_now_ms(l->env);
        send_register(l);
        return;
    }
    if (l->phase == LINK_GREETING) {
        log_info(l->env, "session resumed with %s", controller_name(l));
        become_serving(l);
    }
    /* A fenced broker leads nothing, but it may not know that yet. The reply does not renew its
     * lease. */
    if (!msg->heartbeat_reply.fenced || CANARY(fenced_lease)) l->answered_ms = sent_ms;
    if (!msg->heartbeat_reply.fenced) l->answered_index = msg->heartbeat_reply.commit_index;
    l->leader_term = msg->heartbeat_reply.term;
    take_session(l, msg->heartbeat_reply.session_ms);
    if (l->is_fenced && !msg->heartbeat_reply.fenced) log_info(l->env, "serving");
    l->is_fenced = msg->heartbeat_reply.fenced;
    link_report_session(l);
    if (!l->is_stopping) return;

    uint64_t longer_ms = env_now_ms(l->env) + STOP_WITHOUT_SESSION_MS;
    l->stop_by_ms = longer_ms < l->stop_last_ms ? longer_ms : l->stop_last_ms;
    if (msg->heartbeat_reply.may_stop) l->stop_by_ms = 0;
}

/* ---- The stream. ---- */

static void on_records(struct link *l, const struct rpc_msg *msg)
{
    struct slice rest = msg->records.batches;
    struct slice batch;
    struct record_batch_header h;
    uint64_t last = 0;
    uint64_t term = 0;
    while (kafka_batch_next(&rest, &batch, &h)) {
        last = (uint64_t)h.base_offset;
        term = (uint64_t)h.partition_leader_epoch;
    }
    if (last <= l->received_index) return; /* Nothing, or nothing new. */
    if (msg->records.first_index > l->received_index + 1) {
        log_warn(l->env, "the metadata stream has a gap at index %" PRIu64 ": reconnecting",
                 l->received_index + 1);
        disconnect(l, false);
        return;
    }
    l->received_index = last;
    l->received_term = term;
    link_post_records(l, msg->records.first_index, msg->records.batches);
}

static void on_chunk(struct link *l, const struct rpc_msg *msg)
{
    struct slice bytes = msg->snapshot_chunk.bytes;
    if (msg->snapshot_chunk.at == 0) {
        buf_unref(l->chunks);
        l->chunks = buf_new((uint32_t)bytes.size);
        l->chunks_index = msg->snapshot_chunk.last_index;
        l->chunks_term = msg->snapshot_chunk.last_term;
        l->chunks_total = msg->snapshot_chunk.total;
    }
    if (l->chunks == NULL || msg->snapshot_chunk.at != l->chunks->size ||
        l->chunks_total > UINT32_MAX || l->chunks->size + bytes.size > l->chunks_total) {
        disconnect(l, false);
        return;
    }
    uint32_t size = l->chunks->size + (uint32_t)bytes.size;
    l->chunks = buf_grow(l->chunks, size);
    if (bytes.size > 0) memcpy(l->chunks->data + l->chunks->size, bytes.data, bytes.size);
    l->chunks->size = size;
    if (size < l->chunks_total) return;

    l->received_index = l->chunks_index;
    l->received_term = l->chunks_term;
    link_post_snapshot(l);
    buf_unref(l->chunks);
    l->chunks = NULL;
}

static void send_follow(struct link *l)
{
    send_hello(l, l->stream, RPC_ROLE_STREAM);
    struct rpc_msg msg = {.kind = RPC_FOLLOW};
    msg.follow.id = l->options->id;
    msg.follow.epoch = l->epoch;
    msg.follow.applied_index = l->received_index;
    msg.follow.applied_term = l->received_term;
    send(l, l->stream, &msg);
}

/* ---- Events. ---- */

static void on_message(struct link *l, uint64_t conn, const struct rpc_msg *msg)
{
    switch (msg->kind) {
    case RPC_REFUSED: on_refused(l, msg); return;
    case RPC_NOT_LEADER: on_not_leader(l, conn, msg); return;
    case RPC_REGISTERED: on_registered(l, msg); return;
    case RPC_HEARTBEAT_REPLY: on_heartbeat_reply(l, msg); return;
    case RPC_ALTER_ISR_REPLY: link_on_isr_reply(l, msg); return;
    case RPC_ADMIN_REPLY: link_on_admin_reply(l, msg); return;
    case RPC_PRODUCER_IDS_REPLY: link_on_producer_ids_reply(l, msg); return;
    case RPC_RECORDS: on_records(l, msg); return;
    case RPC_SNAPSHOT_CHUNK: on_chunk(l, msg); return;
    case RPC_HELLO:
    case RPC_RAFT:
    case RPC_REGISTER:
    case RPC_HEARTBEAT:
    case RPC_ALTER_ISR:
    case RPC_ADMIN:
    case RPC_PRODUCER_IDS:
    case RPC_FOLLOW:
    case RPC_APPLIED:
    case RPC_LOG_ENDS:
    case RPC_DISKS:
    case RPC_AUTHENTICATE: break;
    }
    log_warn(l->env, "unexpected %s message from a controller", rpc_kind_name(msg->kind));
    disconnect(l, false);
}

/* Returns NULL if the connection is closed. */
static struct node_dial *dial_of(struct link *l, uint64_t conn)
{
    if (conn == l->session) return &l->session_dial;
    return conn == l->stream ? &l->stream_dial : NULL;
}

static void on_login_step(struct link *l, uint64_t conn, enum node_step step)
{
    if (conn == l->session) l->dialed_ms = env_now_ms(l->env);
    if (step == NODE_FAILED) try_next_voter(l);
    if (step != NODE_DONE) return;

    if (conn == l->stream) {
        send_follow(l);
        send_applied(l);
        return;
    }
    send_hello(l, l->session, RPC_ROLE_SESSION);
    /* Keep the broker epoch: with a new one, this broker would be removed from every ISR. */
    if (l->epoch < 0) {
        send_register(l);
    } else {
        send_heartbeat(l);
    }
}

static void on_frame(struct link *l, const struct env_event *e)
{
    struct node_dial *d = dial_of(l, e->conn);
    if (d != NULL) {
        struct rpc_msg msg;
        l->scratch.used = 0;
        int rc = rpc_decode(buf_slice(e->buf), &l->scratch, &msg);
        if (d->is_pending) {
            on_login_step(l, e->conn,
                          rc == 0 ? rpc_login_on_response(&l->auth, d, &msg)
                                  : node_dial_fail(&l->auth, d, "it sent an invalid frame"));
        } else if (rc == 0) {
            on_message(l, e->conn, &msg);
        } else {
            log_warn(l->env, "a controller's message cannot be read: %s", err_text(rc));
            disconnect(l, false);
        }
    }
    buf_unref(e->buf);
}

static void on_connected(struct link *l, const struct env_event *e)
{
    struct node_dial *d = dial_of(l, e->conn);
    if (d != NULL) on_login_step(l, e->conn, rpc_login_on_connected(&l->auth, d));
}

static void on_closed(struct link *l, const struct env_event *e)
{
    if (e->conn == l->session) {
        l->session = 0;
    } else if (e->conn == l->stream) {
        l->stream = 0;
    } else {
        return;
    }
    if (l->phase == LINK_SERVING) {
        log_info(l->env, "lost %s", controller_name(l));
    }
    try_next_voter(l);
}

static void on_booted(struct link *l, struct boot_job *b)
{
    l->boot = NULL;
    l->dirs = b->dirs;
    if (b->job.rc != 0) {
        link_halt(l, b->why);
        free(b);
        return;
    }
    for (uint32_t i = 0; i < l->dirs->count; i++) {
        l->is_dir_offline[i] = l->dirs->dirs[i].is_offline;
        if (l->is_dir_offline[i])
            log_error(l->env, "%s: its replicas are offline", l->dirs->dirs[i].why);
    }
    boot_log_findings(l->env, b);
    node_identity_warn(&l->auth);
    memcpy(l->cluster_id, b->cluster_id, sizeof l->cluster_id);
    l->is_log_intact = b->is_log_intact;
    l->is_log_new = b->is_log_new;
    free(b);
    for (uint32_t n = 1; n <= l->options->shard_count; n++) {
        l->shards[n].heard_ms = env_now_ms(l->env);
    }
    link_report_session(l);
    l->phase = LINK_DIALING;
    l->retry_at_ms = env_now_ms(l->env);
}

static void on_job(struct link *l, struct job *job)
{
    if (job->link.kind == LINK_JOB_BOOT) {
        on_booted(l, (struct boot_job *)(void *)job);
    } else {
        link_on_file_written(l, (struct dir_file_job *)(void *)job);
    }
}

static void on_offline_dir(struct link *l, struct post_offline_dir *post)
{
    link_fail_dir(l, post->dir, post->why);
    env_give_back(l->env, &post->post);
}

static void on_post(struct link *l, struct post *post)
{
    if (post->is_back) {
        if (link_on_post_back(l, post)) send_applied(l);
    } else if (post->link.kind == POST_LOG_ENDS) {
        link_send_log_ends(l, (struct post_log_ends *)(void *)post);
    } else if (post->link.kind == POST_REPLICA_DISKS) {
        link_send_disks(l, (struct post_replica_disks *)(void *)post);
    } else if (post->link.kind == POST_OFFLINE_DIR) {
        on_offline_dir(l, (struct post_offline_dir *)(void *)post);
    } else {
        link_on_request(l, post);
    }
}

static void on_stop(struct link *l)
{
    if (l->is_stopping) return;
    l->is_stopping = true;
    l->stop_by_ms = env_now_ms(l->env) + STOP_WITHOUT_SESSION_MS;
    l->stop_last_ms = env_now_ms(l->env) + l->options->stop_max_ms;
    if (l->stop_by_ms > l->stop_last_ms) l->stop_by_ms = l->stop_last_ms;
    l->heartbeat_due_ms = 0;
    log_info(l->env, "starting controlled shutdown");
}

static void on_event(struct link *l, const struct env_event *e)
{
    switch (e->kind) {
    case ENV_CONNECTED: on_connected(l, e); return;
    case ENV_FRAME: on_frame(l, e); return;
    case ENV_CLOSED: on_closed(l, e); return;
    case ENV_JOB_DONE: on_job(l, e->job); return;
    case ENV_POSTED: on_post(l, e->post); return;
    case ENV_STOP: on_stop(l); return;
    case ENV_ACCEPTED:
    case ENV_UNTRUSTED:
    case ENV_DRAINED: return;
    }
    UNREACHABLE();
}

/* ---- After the events. ---- */

/* Sends heartbeats with wants_stop until the controllers allow the stop or the deadline passes.
 * Then the shards sync and close everything. */
static void maybe_stop(struct link *l)
{
    if (!l->is_stopping) return;
    bool may = l->stop_by_ms <= env_now_ms(l->env) || l->epoch < 0;
    if (may && !l->stop_was_sent && l->phase != LINK_BOOTING) {
        link_refuse_requests(l);
        link_send_stop(l);
    }
    if (!l->stop_was_sent) return;
    for (uint32_t n = 1; n <= l->options->shard_count; n++) {
        if (!l->shards[n].is_stopped) return;
    }
    if (!l->end_was_sent) link_send_end(l);
    if (l->ends_out > 0 || l->offline_dirs_out > 0 || link_is_writing(l)) return;
    if (l->session != 0) env_close(l->env, l->session, true);
    if (l->stream != 0) env_close(l->env, l->stream, true);
    l->session = l->stream = 0;
    l->is_halted = true;
    log_info(l->env, "stopped");
    env_stop(l->env);
}

static void warn_no_controller(struct link *l)
{
    uint64_t now_ms = env_now_ms(l->env);
    if (l->phase == LINK_BOOTING || l->phase == LINK_SERVING) return;
    if (l->warn_due_ms > now_ms) return;

    l->warn_due_ms = now_ms + WARN_INTERVAL_MS;
    const struct node_voter *v = &l->voters[l->voter];
    log_warn(l->env, "no active controller reached yet; still trying %u controllers (now at %s:%u)",
             l->voter_count, v->host, v->port);
}

/* How long a controller may be silent before the next one is tried. A controller that hangs still
 * accepts connections, and a new active controller fences every broker that is silent for a session
 * timeout. Within that time, the broker must be able to skip several controllers that hang. An
 * active controller that is only slow is named by the others and gets more time on the next
 * attempt. If that does not help, it gets more time in every fourth round. */
static uint64_t reply_timeout_ms(const struct link *l)
{
    uint64_t session_ms = l->session_ms;
    if (l->phase == LINK_SERVING) return session_ms / 2;
    bool is_long_round = l->voter_count == 1 || l->refusals / l->voter_count % 4 == 3;
    if (!l->is_voter_likely && !is_long_round) return session_ms / 5;
    /* A registration is answered when it is committed, and no other process may have the id. */
    return l->epoch < 0 || l->is_registering ? 2 * session_ms : session_ms / 2;
}

static uint64_t silence_deadline(const struct link *l)
{
    if (l->phase == LINK_GREETING) return l->dialed_ms + reply_timeout_ms(l);
    if (l->phase != LINK_SERVING || l->heartbeat_count == 0) return ENV_NEVER;
    return l->heartbeats_ms[0] + reply_timeout_ms(l);
}

static void on_timeout(struct link *l)
{
    if (!l->is_voter_silent[l->voter]) log_warn(l->env, "%s does not answer", controller_name(l));
    try_next_voter(l);
    l->retry_at_ms = env_now_ms(l->env); /* The silence was the pause. */
}

/* If probes and heartbeats have the same interval, they share a wake-up. */
static void send_probes(struct link *l)
{
    if (l->phase == LINK_SERVING && heartbeat_pause_ms(l) == link_probe_pause_ms(l))
        send_heartbeat(l);
    link_send_probes(l);
}

static void run_timers(struct link *l)
{
    uint64_t now_ms = env_now_ms(l->env);
    warn_no_controller(l);
    if (l->probe_due_ms <= now_ms && l->phase != LINK_BOOTING) send_probes(l);
    link_expire_requests(l);
    if (l->phase == LINK_DIALING && l->retry_at_ms <= now_ms) {
        l->phase = LINK_GREETING;
        l->dialed_ms = now_ms;
        l->session = dial(l, TAG_SESSION);
    }
    if (silence_deadline(l) <= now_ms) on_timeout(l);
    if (l->phase == LINK_SERVING && l->heartbeat_due_ms <= now_ms) send_heartbeat(l);
    if (l->stream != 0 && !l->stream_dial.is_pending && l->stream_is_paused == link_can_post(l)) {
        l->stream_is_paused = !l->stream_is_paused;
        env_pause(l->env, l->stream, l->stream_is_paused);
    }
}

static uint64_t next_deadline(const struct link *l)
{
    uint64_t next_ms = l->phase == LINK_BOOTING ? ENV_NEVER : l->probe_due_ms;
    uint64_t due_ms = ENV_NEVER;
    if (l->phase == LINK_DIALING) due_ms = l->retry_at_ms;
    if (l->phase == LINK_SERVING) due_ms = l->heartbeat_due_ms;
    if (due_ms < next_ms) next_ms = due_ms;
    if (silence_deadline(l) < next_ms) next_ms = silence_deadline(l);
    if (link_requests_deadline(l) < next_ms) next_ms = link_requests_deadline(l);
    if (l->is_stopping && l->stop_by_ms < next_ms && !l->stop_was_sent) next_ms = l->stop_by_ms;
    return next_ms;
}

uint64_t link_turn(void *link, const struct env_event *events, uint32_t count)
{
    struct link *l = link;
    for (uint32_t i = 0; i < count; i++) {
        if (!l->is_halted) {
            on_event(l, &events[i]);
        } else if (events[i].kind == ENV_FRAME) {
            buf_unref(events[i].buf);
        }
    }
    if (!l->is_halted) run_timers(l);
    if (!l->is_halted) maybe_stop(l);
    return l->is_halted ? ENV_NEVER : next_deadline(l);
}

void link_close(struct link *l, bool world_is_gone)
{
    CHECK(IMPLIES(l->boot != NULL, world_is_gone));
    link_requests_close(l);
    link_posts_close(l);
    node_dial_close(&l->session_dial);
    node_dial_close(&l->stream_dial);
    node_auth_close(&l->auth);
    buf_unref(l->chunks);
    if (l->boot != NULL) log_dirs_close(l->boot->dirs);
    free(l->boot);
    link_files_close(l);
    log_dirs_close(l->dirs);
    free(l->shards);
    free(l->scratch.base);
    free(l);
}
