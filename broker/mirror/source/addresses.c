#include "broker/mirror/source/addresses.h"

#include "broker/mirror/source/causes.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"

#define BROKERS_MAX 4096
#define ROUND_BROKERS_MAX 8

static struct slice bootstrap_of(const struct source *s)
{
    return slice_of_text(mirror_setting(s->settings, "bootstrap.servers"));
}

void addresses_init(struct source *s)
{
    struct slice list = bootstrap_of(s);
    struct mirror_address address;
    while (mirror_address_next(&list, &address) == 0) s->bootstrap_count++;
    CHECK(s->bootstrap_count > 0);

    /* The shards of a cluster do not all ask the same broker. */
    s->next_address = ((uint32_t)s->all->host->options->id + s->env->actor) % s->bootstrap_count;
    s->next_bootstrap = s->next_address;
}

static const struct source_broker *find_broker(const struct source *s, int32_t id)
{
    for (uint32_t i = 0; i < s->broker_count; i++) {
        if (s->brokers[i].id == id) return &s->brokers[i];
    }
    return NULL;
}

static void learn_brokers(struct source *s, const struct metadata_response *m)
{
    struct metadata_response_broker_array brokers = m->brokers;
    const struct metadata_response_broker *items = brokers.items;
    uint32_t count = brokers.count < BROKERS_MAX ? (uint32_t)brokers.count : BROKERS_MAX;
    free(s->brokers);
    s->brokers = zeroed(count * sizeof *s->brokers);
    s->broker_count = 0;
    s->is_unconfirmed = m->is_unconfirmed;
    for (uint32_t i = 0; i < count; i++) {
        struct source_broker *b = &s->brokers[s->broker_count];
        b->id = items[i].node_id;
        s->broker_count += mirror_address_of(items[i].host, items[i].port, &b->address);
    }
}

struct source_failure addresses_on_metadata(struct source_link *l,
                                            const struct metadata_response *m)
{
    struct source *s = l->source;
    struct slice id = slice_or_empty(m->cluster_id);
    if (m->error_code != KAFKA_NONE)
        return failure_of(l, KAFKA_BROKER_NOT_AVAILABLE, "Metadata fails with %s",
                          kafka_error_name(m->error_code));
    if (s->cluster_id[0] == '\0' && id.size <= META_SOURCE_ID_MAX)
        memcpy(s->cluster_id, id.data, id.size);
    if (!slice_equal(id, slice_of_text(s->cluster_id)))
        return failure_of(l, KAFKA_INCONSISTENT_CLUSTER_ID,
                          "it belongs to the cluster '%.*s', not to '%s'; check bootstrap.servers "
                          "and the name server",
                          SLICE_TEXT(id), s->cluster_id);

    /* A broker that is starting can list none. */
    if (m->brokers.count > 0) learn_brokers(s, m);
    return (struct source_failure){0};
}

static bool is_same(const struct mirror_address *a, const struct mirror_address *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

bool addresses_is_listed(const struct source *s, const struct mirror_address *address)
{
    for (uint32_t i = 0; i < s->broker_count; i++) {
        if (is_same(&s->brokers[i].address, address)) return true;
    }
    return false;
}

bool addresses_confirm(const struct source_link *l)
{
    const struct source *s = l->source;
    if (l->listed_id < 0) return true;

    const struct source_broker *own = find_broker(s, l->listed_id);
    if (own != NULL) return is_same(&own->address, &l->address);
    return !addresses_is_listed(s, &l->address);
}

bool addresses_include_bootstrap(const struct source *s)
{
    struct slice list = bootstrap_of(s);
    struct mirror_address address;
    while (mirror_address_next(&list, &address) == 0) {
        if (addresses_is_listed(s, &address)) return true;
    }
    return false;
}

static void choose_bootstrap(struct source_link *l, uint32_t index)
{
    struct slice list = bootstrap_of(l->source);
    for (uint32_t i = 0; i <= index; i++) {
        int rc = mirror_address_next(&list, &l->address);
        CHECK(rc == 0);
    }
    l->listed_id = -1;
}

bool addresses_choose(struct source_link *l)
{
    struct source *s = l->source;
    if (l->broker_id == SOURCE_BOOTSTRAP) {
        choose_bootstrap(l, s->next_bootstrap % s->bootstrap_count);
        return true;
    }
    const struct source_broker *b;
    if (l->broker_id == SOURCE_ANY) {
        s->next_address %= s->bootstrap_count + s->broker_count;
        if (s->next_address < s->bootstrap_count) {
            choose_bootstrap(l, s->next_address);
            return true;
        }
        b = &s->brokers[s->next_address - s->bootstrap_count];
    } else {
        b = find_broker(s, l->broker_id);
    }
    if (b != NULL) {
        l->address = b->address;
        l->listed_id = b->id;
    }
    return l->address.port != 0;
}

uint32_t addresses_round_count(const struct source *s)
{
    return s->bootstrap_count +
           (s->broker_count < ROUND_BROKERS_MAX ? s->broker_count : ROUND_BROKERS_MAX);
}

void addresses_skip(struct source *s)
{
    s->next_address++;
}

void addresses_rotate(struct source *s)
{
    uint32_t next = s->next_address + 1;
    bool is_broker = next >= s->bootstrap_count && next < s->bootstrap_count + s->broker_count;
    s->next_address = is_broker ? next : s->bootstrap_count;
}
