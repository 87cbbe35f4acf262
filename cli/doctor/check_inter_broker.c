/* Checks of the advertised inter-broker addresses.
 *
 * A firewall may hide them from this client. So the followers of a broker decide, and the client's
 * own attempt counts only if the broker has none. */
#include "cli/doctor/checks.h"

#define LOST_MIN_MS 1000 /* A fetcher connects again sooner. */

struct followers {
    const char *lost; /* The ids of those without a connection. */
    long long lost_count, longest_ms, connected_count;
};

static const json_t *listener_of(const json_t *node)
{
    return member(description_of(node), "inter_broker");
}

static const json_t *probe_of(const json_t *node)
{
    return member(node, "inter_broker_probe");
}

static bool has_other_port(const json_t *node)
{
    long long bound = number_in(listener_of(node), "bound_port");
    return bound > 0 && bound != number_in(listener_of(node), "port");
}

static struct followers followers_of(struct report *r, const json_t *facts, json_int_t leader)
{
    struct followers f = {.lost = ""};
    json_t *ids = json_array();
    FOR_EACH(p, member(member(facts, "topics"), "partitions")) {
        if (number_in(p, "leader") != leader) continue;
        FOR_EACH(replica, member(p, "replicas")) {
            json_int_t id = json_integer_value(replica);
            if (id != leader && !ids_have(ids, id)) json_array_append(ids, replica);
        }
    }
    FOR_EACH(replica, ids) {
        long long id = json_integer_value(replica), lost_ms = leader_lost_ms(facts, id, leader);
        if (lost_ms < 0) {
            f.connected_count += probe_of(find_node(facts, id, false)) != NULL;
            continue;
        }
        f.lost = say(r, "%s%s%lld", f.lost, f.lost_count++ > 0 ? ", " : "", id);
        if (lost_ms > f.longest_ms) f.longest_ms = lost_ms;
    }
    json_decref(ids);
    return f;
}

static bool fails_alone(const json_t *facts, const json_t *node)
{
    size_t good_count = 0;
    if (probe_is_good(probe_of(node)) || has_problem(probe_of(node), "failed")) return false;

    FOR_EACH(other, member(facts, "nodes")) {
        if (other == node || probe_of(other) == NULL) continue;
        if (!probe_is_good(probe_of(other))) return false;
        good_count++;
    }
    return good_count > 0;
}

/* Returns another broker with the same address and no worse a claim to it; NULL: none. */
static const json_t *owner_of_address(const json_t *facts, const json_t *node)
{
    FOR_EACH(other, member(facts, "nodes")) {
        if (other == node || probe_of(other) == NULL) continue;
        if (is_same_text(probe_of(other), probe_of(node), "address") &&
            (has_other_port(node) || !has_other_port(other)))
            return other;
    }
    return NULL;
}

/* Returns NULL if nothing is wrong. */
static const char *cause_of(struct report *r, const json_t *facts, const json_t *node)
{
    const json_t *owner = owner_of_address(facts, node);
    if (owner != NULL)
        return say(r, "broker %lld advertises the same address", number_in(owner, "id"));

    struct followers f = followers_of(r, facts, number_in(node, "id"));
    bool is_alone = fails_alone(facts, node);
    if (f.lost_count > 0 && (f.longest_ms >= LOST_MIN_MS || is_alone))
        return say(r, "broker%s %s cannot fetch from it at this address",
                   f.lost_count > 1 ? "s" : "", f.lost);
    if (!is_alone || f.connected_count > 0) return NULL;
    return has_problem(probe_of(node), "unresolvable")
               ? "this address cannot be resolved, while those of the other brokers work"
               : "this address accepts no connection, while those of the other brokers do";
}

void check_inter_broker(struct report *r, const json_t *facts)
{
    FOR_EACH(node, member(facts, "nodes")) {
        const char *cause = probe_of(node) != NULL ? cause_of(r, facts, node) : NULL;
        if (cause == NULL) continue;

        const json_t *listener = listener_of(node);
        if (has_other_port(node))
            cause = say(r, "%s; the listener is bound to port %lld", cause,
                        number_in(listener, "bound_port"));
        report_finding(r, DOCTOR_ADVERTISED_ADDRESS,
                       say(r, "broker %lld, advertised to other brokers as %s",
                           number_in(node, "id"), text_in(probe_of(node), "address")),
                       cause,
                       say(r,
                           "Set %s in advertised.listeners of the broker to an address by which "
                           "the other brokers reach it, and restart it. If the address is right, "
                           "check the firewall and the listener's security settings.",
                           text_in(listener, "name")));
    }
}
