#include "tests/sim/mirror/operator.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/text/strbuf.h"
#include "proto/mirror/settings.h"
#include "proto/msg/admin/create_topics.h"
#include "tests/sim/command/command.h"
#include "tests/sim/mirror/mirror_clients.h"

#define TIMEOUT " --timeout 4"
#define SHORT_PROMOTIONS_MAX 5 /* That time out. A slow network needs longer for a single pass. */
#define CREATE_TIMEOUT_MS 3000
#define WORDS_SIZE 1024
#define NAMES_MAX 64

/* The topics that a command names. */
struct names {
    uint32_t count;
    struct uuid ids[NAMES_MAX];
    char text[WORDS_SIZE]; /* Each follows a blank. */
};

struct operator_client {
    struct client c; /* First. It only sends CreateTopics, for which the command uses librdkafka. */
    bool is_waiting;
    struct mirror_history *m;
    char cause[600];
    struct names names;
    bool has_promoted_stopped;
    uint32_t promote_timeout_count;
    bool is_source_ahead; /* Of topics that are promoted, says the last promotion. */
    bool has_chosen_reversal;
    char excluded[WORDS_SIZE]; /* The options of the reversal. */
};

static struct operator_client *operator_of(struct client *c)
{
    return (struct operator_client *)c;
}

static const struct meta_image *image_of(const struct operator_client *o)
{
    return &o->m->own->committed_image;
}

static const struct meta_mirror *mirror_of(const struct operator_client *o)
{
    return meta_mirror_by_name(image_of(o), slice_of_text(OPERATOR_MIRROR));
}

static void add_name(struct names *names, const struct meta_topic *t)
{
    size_t size = strlen(names->text);
    CHECK(names->count < NAMES_MAX && size + 1 + strlen(t->name) < WORDS_SIZE);
    names->ids[names->count++] = t->id;
    names->text[size] = ' ';
    memcpy(names->text + size + 1, t->name, strlen(t->name) + 1);
}

static bool is_stopped(const struct meta_topic *t)
{
    return t->mirror != NULL && t->mirror->state == MIRROR_STOPPED;
}

static void select_topics(struct operator_client *o, bool (*is_selected)(const struct meta_topic *))
{
    o->names = (struct names){0};
    for (const struct meta_topic *t = image_of(o)->topics_by_name; t != NULL; t = t->by_name.next) {
        if (is_selected(t)) add_name(&o->names, t);
    }
}

/* ---- The effects of commands. ---- */

static uint32_t count_named(const struct operator_client *o, bool (*is)(const struct meta_topic *))
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < o->names.count; i++) {
        const struct meta_topic *t = meta_topic_by_id(image_of(o), o->names.ids[i]);
        count += t != NULL && is(t);
    }
    return count;
}

static bool has_mirror(void *o)
{
    return mirror_of(o) != NULL;
}

static bool is_mirror_paused(void *o)
{
    return mirror_setting_number(mirror_settings_of(mirror_of(o)), "mirror.paused") != 0;
}

static bool is_mirror_running(void *o)
{
    return !is_mirror_paused(o);
}

static bool is_narrow(void *o)
{
    const struct meta_mirror *mirror = mirror_of(o);
    for (uint32_t i = 0; i < mirror->setting_count; i++) {
        const struct meta_mirror_setting *s = &mirror->settings[i];
        if (strcmp(s->key, "mirror.topics") == 0) return strcmp(s->value, "t.*") == 0;
    }
    return false;
}

static bool are_resumed(void *o)
{
    return count_named(o, is_stopped) == 0;
}

static bool are_promoted(void *o)
{
    return count_named(o, meta_topic_is_mirrored) == 0;
}

static bool is_finished(void *o)
{
    return mirror_of(o)->is_promoted;
}

static bool are_following(void *arg)
{
    const struct operator_client *o = arg;
    return mirror_of(o) != NULL && count_named(o, meta_topic_is_mirrored) == o->names.count;
}

static bool is_group_configured(void *o)
{
    return meta_config_find(image_of(o), META_CONFIG_GROUP, CONFIGURED_GROUP, CONFIGURED_KEY) !=
           NULL;
}

/* ---- Commands. ---- */

/* If a refusal names one of the options in `advised`, the command is repeated with it. */
__attribute__((format(printf, 4, 5))) static struct command_result run(struct operator_client *o,
                                                                       bool (*has_effect)(void *o),
                                                                       const char *const *advised,
                                                                       const char *format, ...)
{
    char line[3 * WORDS_SIZE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(line, sizeof line, format, args);
    va_end(args);
    for (;;) {
        struct command_result r = command_run_checked(o->c.cluster, has_effect, o, "%s", line);
        CHECK(r.status != 2); /* A usage error. */
        (void)snprintf(o->cause, sizeof o->cause, "`jackdaw %.100s`: %.480s", line, r.err);
        const char *const *option = r.status == 1 ? advised : NULL;
        while (option != NULL && *option != NULL &&
               (strstr(r.err, *option) == NULL || strstr(line, *option) != NULL))
            option++;
        if (option == NULL || *option == NULL) return r;

        size_t size = strlen(line);
        (void)snprintf(line + size, sizeof line - size, " %s", *option);
    }
}

static const char *const ACCEPT[] = {"--accept-missing", NULL};
static const char *const CONFIRM[] = {"--yes", "--accept-missing", NULL};
static const char *const FORCE[] = {"--force", "--accept-missing", NULL};

/* The offsets of the groups gx0, ... are the numbers of transactions. */
static bool create(struct operator_client *o, bool (*has_effect)(void *o),
                   const char *const *advised, const char *topics, const char *more)
{
    const struct cluster_options *own = &o->c.cluster->options;
    char source[COMMAND_ADDRESSES_SIZE];
    command_addresses(o->m->source->cluster, source);
    return run(o, has_effect, advised,
               "mirror create " OPERATOR_MIRROR " --from %s --topics '%s'%s --groups 'm.*,g.*' "
               "--exclude-groups 'gx.*' --rate %u --set mirror.replication.factor=%u "
               "--set mirror.sync.interval.ms=%u" TIMEOUT,
               source, topics, more, own->mirror.rate_bytes,
               own->broker_count < 3 ? own->broker_count : 3, own->mirror.sync_interval_ms)
               .status == 0;
}

/* A mirror whose first sync has failed keeps trying. */
bool operator_create(struct client *c)
{
    return create(operator_of(c), has_mirror, NULL, ".*", "") || has_mirror(c);
}

bool operator_pause(struct client *c, bool is_paused)
{
    struct operator_client *o = operator_of(c);
    o->m->counts->pauses += is_paused;
    if (is_paused)
        return run(o, is_mirror_paused, NULL, "mirror pause " OPERATOR_MIRROR TIMEOUT).status == 0;
    return run(o, is_mirror_running, NULL,
               "mirror resume " OPERATOR_MIRROR " --accept-missing" TIMEOUT)
               .status == 0;
}

/* To resume after a lost marker is to accept wrong outcomes. */
static bool may_resume(const struct meta_topic *t)
{
    return is_stopped(t) && t->mirror->stop != MIRROR_STOP_LOST_MARKER;
}

static bool has_refused_cut(const struct meta_topic *t)
{
    return is_stopped(t) && t->mirror->stop == MIRROR_STOP_TRUNCATED && t->mirror->must_not_cut;
}

static bool is_deleted_in_rewind(const struct meta_topic *t)
{
    return is_stopped(t) && t->mirror->stop == MIRROR_STOP_DELETED && t->mirror->must_not_cut;
}

bool operator_resume(struct client *c)
{
    struct operator_client *o = operator_of(c);
    /* This fails unless the source has undeleted them. */
    select_topics(o, is_deleted_in_rewind);
    if (o->names.count > 0)
        (void)run(o, NULL, CONFIRM, "mirror resume " OPERATOR_MIRROR "%s --rewind" TIMEOUT,
                  o->names.text);
    select_topics(o, has_refused_cut);
    if (o->names.count > 0) {
        return run(o, NULL, CONFIRM, "mirror resume " OPERATOR_MIRROR "%s --rewind" TIMEOUT,
                   o->names.text)
                   .status == 0;
    }
    select_topics(o, may_resume);
    if (o->names.count == 0) return true;

    struct command_result r =
        run(o, are_resumed, NULL, "mirror resume " OPERATOR_MIRROR "%s --accept-missing" TIMEOUT,
            o->names.text);
    o->m->counts->resumes += r.status == 0;
    return r.status == 0;
}

bool operator_narrow(struct client *c)
{
    return run(operator_of(c), is_narrow, NULL,
               "mirror alter " OPERATOR_MIRROR " --topics 't.*'" TIMEOUT)
               .status == 0;
}

/* ---- The cut-over. ---- */

static void maybe_accept_gaps(struct operator_client *o, struct command_result refusal)
{
    const char *end = strstr(refusal.err, " --accept-gaps`"), *advice = end;
    if (refusal.status != 1 || end == NULL) return;

    while (*advice != '`') advice--;
    advice += strlen("`jackdaw ");
    (void)run(o, NULL, NULL, "%.*s --accept-gaps" TIMEOUT, (int)(end - advice), advice);
}

static bool promote(struct operator_client *o, bool (*has_effect)(void *o), const char *names,
                    const char *option)
{
    const char *timeout =
        o->promote_timeout_count < SHORT_PROMOTIONS_MAX ? TIMEOUT : " --timeout 15";
    struct command_result r = run(o, has_effect, ACCEPT, "mirror promote " OPERATOR_MIRROR "%s%s%s",
                                  names, option, timeout);
    o->promote_timeout_count += strstr(r.err, "timed out") != NULL;
    o->is_source_ahead = r.status == 1 && strstr(r.err, "HAS NEW RECORDS") != NULL;
    maybe_accept_gaps(o, r);
    return r.status == 0;
}

/* Only a command that names a stopped topic promotes it. */
bool operator_catch_up(struct client *c)
{
    struct operator_client *o = operator_of(c);
    select_topics(o, meta_topic_is_mirrored);
    return promote(o, NULL, count_named(o, is_stopped) > 0 ? o->names.text : "", " --dry-run");
}

static bool cut_over(struct operator_client *o, bool (*has_effect)(void *o), const char *names)
{
    if (!o->c.cluster->options.mirror.fails_over) return promote(o, has_effect, names, "");
    return run(o, has_effect, FORCE, "mirror failover " OPERATOR_MIRROR "%s" TIMEOUT, names)
               .status == 0;
}

static bool promote_selected(struct operator_client *o)
{
    o->has_promoted_stopped |= count_named(o, is_stopped) > 0;
    return o->names.count == 0 || cut_over(o, are_promoted, o->names.text);
}

bool operator_promote_topics(struct client *c)
{
    select_topics(operator_of(c), meta_topic_is_mirrored);
    return promote_selected(operator_of(c));
}

bool operator_finish(struct client *c)
{
    struct operator_client *o = operator_of(c);
    select_topics(o, is_stopped);
    if (!c->cluster->options.mirror.fails_over && !promote_selected(o)) return false;

    if (cut_over(o, is_finished, "")) return true;
    if (!o->is_source_ahead || !o->has_promoted_stopped) return false;
    return run(o, is_finished, NULL,
               "mirror failover " OPERATOR_MIRROR " --force --accept-missing" TIMEOUT)
               .status == 0;
}

/* ---- The rewind. ---- */

/* The command refuses a topic with more partitions here. */
static bool is_left_out(const struct operator_client *o, const struct meta_topic *own)
{
    const struct meta_topic *other =
        meta_topic_by_name(&o->m->source->committed_image, slice_of_text(own->name));
    return other->partition_count < own->partition_count;
}

static void choose_reversal(struct operator_client *o)
{
    struct strbuf options = {.to = o->excluded, .size = sizeof o->excluded};
    strbuf_printf(&options, " --reverse");
    o->names = (struct names){0};
    for (const struct meta_topic *t = image_of(o)->topics_by_name; t != NULL; t = t->by_name.next) {
        if (t->name[0] != 't' || meta_topic_is_mirrored(t)) continue;
        if (is_left_out(o, t))
            strbuf_printf(&options, " --exclude %s", t->name);
        else
            add_name(&o->names, t);
    }
}

bool operator_rewind(struct client *c)
{
    struct operator_client *o = operator_of(c);
    if (!c->cluster->options.mirror.is_target) {
        /* A repeated `create` must have the same settings. */
        if (!o->has_chosen_reversal) choose_reversal(o);
        o->has_chosen_reversal = true;
        return create(o, are_following, CONFIRM, "t.*", o->excluded);
    }
    choose_reversal(o);
    return o->names.count == 0 ||
           run(o, are_following, CONFIRM, "mirror resume " OPERATOR_MIRROR "%s --rewind" TIMEOUT,
               o->names.text)
                   .status == 0;
}

/* ---- At the source. ---- */

bool operator_configure_group(struct client *c)
{
    return run(operator_of(c), is_group_configured, NULL,
               "configs set group " CONFIGURED_GROUP " " CONFIGURED_KEY "=read_committed" TIMEOUT)
               .status == 0;
}

bool operator_elect_unclean(struct client *c)
{
    struct operator_client *o = operator_of(c);
    (void)run(o, NULL, NULL, "topics elect " UNCLEAN_TOPIC "-0 --unclean --timeout 1");
    return o->m->unclean_elections > 0;
}

static bool has_response(void *o)
{
    return !((const struct operator_client *)o)->is_waiting;
}

bool operator_create_unclean_topic(struct client *c)
{
    struct operator_client *o = operator_of(c);
    struct create_topics_request_config config = {slice_of_text("min.insync.replicas"),
                                                  slice_of_text("1")};
    struct create_topics_request_topic topic = {.name = slice_of_text(UNCLEAN_TOPIC),
                                                .num_partitions = 1,
                                                .replication_factor = 2,
                                                .configs = {&config, 1}};
    struct create_topics_request q = {.topics = {&topic, 1}, .timeout_ms = CREATE_TIMEOUT_MS};
    o->is_waiting = client_send(c, client_any_broker(c), KAFKA_API_CREATE_TOPICS, &q, NULL, true);
    sim_node_wake(c->node);
    (void)sim_run_while_not(c->cluster->sim, has_response, o, UINT64_MAX);
    (void)snprintf(o->cause, sizeof o->cause, UNCLEAN_TOPIC " does not exist");
    return meta_topic_by_name(image_of(o), topic.name) != NULL;
}

/* ---- The client. ---- */

const char *operator_cause(const struct client *c)
{
    return ((const struct operator_client *)(const void *)c)->cause;
}

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    (void)broker;
    (void)api;
    (void)message;
    (void)context;
    operator_of(c)->is_waiting = false;
}

static uint64_t turn(struct client *c)
{
    (void)c;
    return ENV_NEVER;
}

static void close_operator(struct client *c)
{
    free(c);
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_operator};

struct client *operator_open(struct mirror_history *m)
{
    struct operator_client *o = zeroed(sizeof *o);
    o->c.kind = &kind;
    o->m = m;
    client_open(&o->c, m->own->cluster, m->own->history, "topic-creator", 13300);
    o->c.wants_metadata = false;
    o->c.request_timeout_ms = CREATE_TIMEOUT_MS + 1000;
    return &o->c;
}
