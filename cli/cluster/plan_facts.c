#include "cli/cluster/plan_facts.h"

#include "cli/configs/settings.h"
#include "proto/config/key_names.h"

#define BROKER_TIMEOUT_MS 2000

static void add_dirs(json_t *broker)
{
    struct wire w;
    json_t *rows = NULL;
    broker_wire_init(&w, broker, BROKER_TIMEOUT_MS);
    if (view_directories(&w, number_in(broker, "id"), &rows) == 0)
        json_object_set_new(broker, "dirs", rows);
    wire_close(&w);
}

/* 0: the cluster has no balancer. */
static uint32_t disk_limit(const json_t *brokers)
{
    static const char *const keys[] = {BALANCER_DISK_MAX, NULL};
    json_t *settings = settings_of_any_broker(brokers, keys);
    const char *value = setting_value(json_object_get(settings, BALANCER_DISK_MAX));
    int64_t percentage = 0;
    bool is_valid = value != NULL && number_of(value, 1, 100, &percentage);
    json_decref(settings);
    return is_valid ? (uint32_t)percentage : 0;
}

static int add_leader_racks(struct plan_facts *facts, struct wire *w)
{
    static const char *const keys[] = {TOPIC_LEADER_RACKS, NULL};
    json_t *results = json_object(), *result = NULL;
    int rc = settings_read_topics(w, facts->view, keys, results);
    const char *topic = NULL;
    json_object_foreach(results, topic, result)
    {
        const char *racks = setting_value(json_object_get(settings_in(results, topic), keys[0]));
        if (racks != NULL) json_object_set_new(facts->leader_racks, topic, json_string(racks));
    }
    json_decref(results);
    return rc;
}

int plan_facts_open(struct plan_facts *facts, struct wire *w, const struct view *v,
                    enum plan_purpose purpose)
{
    *facts = (struct plan_facts){.view = v, .leader_racks = json_object()};
    int rc = view_brokers(&(struct view){0}, w, &facts->brokers);
    if (rc == 0 && !wire_is_foreign(w)) rc = add_leader_racks(facts, w);
    if (rc != 0) return fail("no broker answers: %s", wire_error_text(rc));

    size_t i = 0;
    json_t *broker = NULL;
    json_array_foreach(facts->brokers, i, broker)
    {
        if (!flag_in(broker, "fenced")) add_dirs(broker);
    }
    if (purpose == PLAN_BALANCE) return EXIT_OK;
    facts->sizes = view_sizes(facts->brokers, BROKER_TIMEOUT_MS);
    facts->disk_percentage_max = disk_limit(facts->brokers);
    return EXIT_OK;
}

void plan_facts_close(struct plan_facts *facts)
{
    json_decref(facts->brokers);
    json_decref(facts->sizes);
    json_decref(facts->leader_racks);
    *facts = (struct plan_facts){0};
}
