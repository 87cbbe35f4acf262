#include "cli/manual/names.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/profile.h"
#include "cli/client/queries/groups.h"
#include "cli/cluster/from_brokers.h"
#include "cli/schemas/queries.h"
#include "proto/kafka/kafka_apis.h"
#include "proto/msg/mirror/describe_mirrors.h"

#define STEP_MS 900 /* There is time for another broker if one hangs. */

static void take_and_free(names_fn *take, char *name)
{
    take(slice_of_text(name));
    free(name);
}

static void list_topics(struct admin *admin, bool are_partitions, bool with_internal,
                        names_fn *take)
{
    struct metadata m = {0};
    (void)metadata_read_topics(&m, admin, NULL);
    EACH_PARTITION (&m, p) {
        if (!with_internal && strncmp(p->topic->name, "__", 2) == 0) continue;
        if (are_partitions)
            take_and_free(take, format_text("%s-%d", p->topic->name, p->number));
        else if (p->number == 0)
            take(slice_of_text(p->topic->name));
    }
    metadata_close(&m);
}

static void list_groups(struct admin *admin, names_fn *take)
{
    struct pool pool = {0};
    struct group_listings all = {0};
    if (admin_read_brokers(admin)) (void)group_listings_read(admin, &pool, admin->running, &all);
    for (size_t i = 0; i < all.count; i++) take(all.items[i].group.group_id);
    pool_close(&pool);
}

static void list_brokers(struct admin *admin, names_fn *take)
{
    (void)admin_read_brokers(admin);
    for (int32_t i = 0; i < admin->cluster.brokers.count; i++)
        take_and_free(take, format_text("%d", admin->cluster.brokers.items[i].broker_id));
}

static void list_controllers(const char *bootstrap, names_fn *take)
{
    struct reported r;
    reported_open(&r, bootstrap);
    for (size_t i = 0; i < r.controllers.count; i++)
        take_and_free(take, format_text("%d", r.controllers.items[i].id));
    reported_close(&r);
}

static void list_mirrors(struct admin *admin, names_fn *take)
{
    struct describe_mirrors_request request = {0};
    struct describe_mirrors_response response;
    if (!ADMIN_CALL(admin, ADMIN_ANY, describe_mirrors, 0, &request, &response)) return;

    const struct described_mirror *mirrors = response.mirrors.items;
    for (int32_t i = 0; i < response.mirrors.count; i++) take(mirrors[i].name);
}

static void list_subjects(const char *bootstrap, names_fn *take)
{
    struct schemas_client client;
    struct strings subjects = {0};
    if (schemas_open(&client, (struct schemas_address){0}, bootstrap, STEP_MS) == EXIT_OK)
        (void)schemas_read_subjects(&client, false, &subjects);
    EACH (subject, subjects) take(slice_of_text(*subject));
    strings_close(&subjects);
    schemas_close(&client);
}

static void list_of_files(enum names_kind kind, const char *dir, names_fn *take)
{
    struct strings names = {0};
    struct cluster c = {0};
    if (kind == NAMES_PROFILES) profile_names(&names);
    if (kind == NAMES_LOCAL_NODES && cluster_open(&c, dir != NULL ? dir : LOCAL_DIR_DEFAULT) == 0) {
        for (size_t i = 0; i < c.node_count; i++) strings_add(&names, c.nodes[i].name);
    }
    for (size_t i = 0; i < names.count; i++) take(slice_of_text(names.items[i]));
    cluster_close(&c);
    strings_close(&names);
}

void names_list(enum names_kind kind, const struct where *where, bool with_internal, names_fn *take)
{
    if (kind == NAMES_NONE || kind == NAMES_PROFILES || kind == NAMES_LOCAL_NODES) {
        list_of_files(kind, where->dir, take);
        return;
    }
    char *bootstrap = where_bootstrap(where);
    if (bootstrap == NULL) return;

    struct admin admin;
    admin_init(&admin, bootstrap, STEP_MS);
    if (kind == NAMES_TOPICS || kind == NAMES_PARTITIONS)
        list_topics(&admin, kind == NAMES_PARTITIONS, with_internal, take);
    else if (kind == NAMES_CONTROLLERS)
        list_controllers(bootstrap, take);
    else if (kind == NAMES_MIRRORS)
        list_mirrors(&admin, take);
    else if (kind == NAMES_SUBJECTS)
        list_subjects(bootstrap, take);
    else if (kind == NAMES_GROUPS)
        list_groups(&admin, take);
    else if (kind == NAMES_BROKERS)
        list_brokers(&admin, take);
    admin_close(&admin);
    free(bootstrap);
}
