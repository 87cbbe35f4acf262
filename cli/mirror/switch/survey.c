#include "cli/mirror/switch/survey.h"

#include <string.h>

#include "cli/client/where.h"
#include "cli/mirror/control.h"

/* ---- The mirrors. ---- */

/* Without its ID, a cluster is known by the mirror's name or by its addresses. */
static bool is_mirror_of(const struct sides *s, const struct known_mirror *m,
                         const struct side *source, const char *id)
{
    const char *name = s->command->name;
    const char *servers = pairs_get(&m->settings, "bootstrap.servers");
    if (name != NULL && strcmp(m->name, name) != 0) return false;
    if (id != NULL) return strcmp(m->source_cluster_id, id) == 0;
    return name != NULL || (servers != NULL && where_overlap(servers, source->bootstrap));
}

static bool has_topics(const struct mirrors *all, const struct known_mirror *m)
{
    for (size_t i = 0; i < all->topic_count; i++) {
        if (uuid_equal(all->topics[i].mirror_id, m->id)) return true;
    }
    return false;
}

/* A running mirror precedes an ended one, and that one an ended one without topics. */
static int find_mirror(const struct known_mirror **out, const struct sides *s,
                       const struct side *side, const struct side *source, const char *id)
{
    struct slice_array names = {0};
    int best_rank = 0;
    *out = NULL;
    EACH (m, side->mirrors) {
        int rank = !m->is_promoted ? 3 : has_topics(&side->mirrors, m) ? 2 : 1;
        if (!is_mirror_of(s, m, source, id) || rank < best_rank) continue;
        if (rank > best_rank) names = (struct slice_array){0};
        names_append(s->command->pool, &names, m->name);
        best_rank = rank;
        *out = m;
    }
    if (names.count <= 1 || best_rank == 1) return EXIT_OK;
    return command_fail(s->command, "%s has several mirrors of %s: %s; choose one with --name",
                        side->name, source->name, names_text(s->command->pool, names));
}

const struct known_mirror *survey_patterns(const struct survey *v)
{
    return mirror_runs(v->back) || v->forward == NULL ? v->back : v->forward;
}

/* ---- The topics. ---- */

static const struct topic_info *topic_of(const struct side *side, const char *name)
{
    const struct topic_info *t = metadata_topic(&side->metadata, slice_of_text(name));
    return t != NULL && t->partition_count > 0 ? t : NULL;
}

static bool belongs(const struct side *side, const char *topic, const struct known_mirror *m)
{
    const struct copied_topic *t = mirrors_topic(&side->mirrors, topic);
    return t != NULL && m != NULL && uuid_equal(t->mirror_id, m->id);
}

static bool follows(const struct side *side, const char *topic, const struct known_mirror *m)
{
    return belongs(side, topic, m) &&
           mirrors_topic(&side->mirrors, topic)->state != MIRROR_PROMOTED;
}

static struct mirror_filter *filter_of(const struct known_mirror *m)
{
    return m != NULL ? settings_filter(&m->settings, "mirror.topics") : NULL;
}

static enum switch_side side_of(const struct side *side, const char *topic,
                                const struct known_mirror *m, const char *other_id, bool *has_third)
{
    const struct copied_topic *t = mirrors_topic(&side->mirrors, topic);
    const char *fence = side_fence(side, topic);
    if (t != NULL && t->state != MIRROR_PROMOTED) {
        *has_third |= !follows(side, topic, m);
        return t->state == MIRROR_STOPPED ? SIDE_STOPPED : SIDE_FOLLOWS;
    }
    *has_third |= fence != NULL && strcmp(fence, other_id) != 0;
    return fence != NULL ? SIDE_FENCED : SIDE_WRITABLE;
}

static bool is_copy_of(const struct side *side, const char *topic, const char *other_id)
{
    const struct copied_topic *t = mirrors_topic(&side->mirrors, topic);
    return t != NULL && strcmp(t->source_cluster_id, other_id) == 0;
}

static void add_row(struct survey *v, const struct sides *s, const char *name,
                    struct switch_state state)
{
    struct switch_choice next = switch_next(&state);
    *POOL_ADD(s->command->pool, v->topics) = (struct switched_topic){name, state, next};
}

/* A refusal stops all topics. But one of a topic without a fence must not keep the others from
 * accepting writes again, so it comes after a cancellation. */
static enum switch_step choose_step(const struct survey *v)
{
    enum switch_step lowest = STEP_DONE;
    bool refuses = false;
    EACH (t, v->topics) {
        if (t->next.step == STEP_REFUSE && t->state.to != SIDE_FENCED)
            refuses = true;
        else if (t->next.step < lowest)
            lowest = t->next.step;
    }
    return refuses && lowest != STEP_LIFT ? STEP_REFUSE : lowest;
}

/* A topic that only one cluster has needs no step: the way back copies it, or names it. */
static void add_topic(struct survey *v, const struct sides *s, const struct topic_info *t,
                      struct switch_state state, bool is_selected)
{
    const char *name = t->name, *to_id = s->to.metadata.cluster_id;
    const struct topic_info *theirs = topic_of(&s->from, name);
    const struct copied_topic *copy = mirrors_topic(&s->from.mirrors, name);
    const char *fence = side_fence(&s->to, name);
    bool is_away = state.from == SIDE_AWAY;
    bool is_fenced = fence != NULL && strcmp(fence, v->from_id) == 0;
    bool is_ours = follows(&s->to, name, v->forward) || follows(&s->from, name, v->back) ||
                   (is_fenced && is_away && (is_selected || s->command->name == NULL));
    if (!is_ours && (!is_selected || theirs == NULL)) return;

    state.to = side_of(&s->to, name, v->forward, v->from_id, &state.has_third);
    if (!is_away) state.from = side_of(&s->from, name, v->back, to_id, &state.has_third);
    /* In a cycle, FROM would copy a stopped topic that it lacks as soon as TO has promoted it. */
    if (!is_away && theirs == NULL && state.to == SIDE_STOPPED && mirror_runs(v->back) &&
        !state.is_unselected)
        state.from = SIDE_FOLLOWS;
    state.is_unrelated =
        !is_copy_of(&s->to, name, v->from_id) && !is_copy_of(&s->from, name, to_id);
    state.needs_rewind = copy != NULL && stop_needs_rewind(copy->stop);
    state.can_fence &= theirs != NULL;
    state.is_old_fence = state.from == SIDE_FENCED && pairs_get(&s->fenced, name) == NULL;
    /* A copy has higher leader epochs than its source (DESIGN 17.2), whatever the clocks say. */
    state.is_from_later =
        theirs != NULL && theirs->partitions->leader_epoch > t->partitions->leader_epoch;
    if (t->partitions->leader_epoch > v->leader_epoch)
        v->leader_epoch = t->partitions->leader_epoch;
    add_row(v, s, name, state);
}

static void add_topics(struct survey *v, const struct sides *s, bool is_prepared)
{
    const struct mirror_command *c = s->command;
    struct switch_state state = {.from = c->fails_over ? SIDE_AWAY : SIDE_WRITABLE,
                                 .to_mirror_runs = mirror_runs(v->forward),
                                 .can_fence = s->from.release.can_fence,
                                 .is_prepared = is_prepared,
                                 .force = c->force};
    struct mirror_filter *forward = filter_of(v->forward), *back = filter_of(survey_patterns(v));
    EACH_TOPIC (&s->to.metadata, t) {
        /* A topic that has come back once, and was then excluded, is no longer of the switch. */
        bool has_left = filter_keeps(forward, t->name) && !belongs(&s->from, t->name, v->back);
        state.is_unselected = !filter_keeps(back, t->name);
        if (t->partition_count > 0) add_topic(v, s, t, state, has_left || !state.is_unselected);
    }
    mirror_filter_close(back);
    mirror_filter_close(forward);
    if (v->topics.count > 0) return;

    state.is_unselected = false;
    if (!c->fails_over && mirror_runs(v->back)) state.from = SIDE_FOLLOWS;
    state.to = mirror_runs(v->forward) && state.from != SIDE_FOLLOWS ? SIDE_FOLLOWS : SIDE_WRITABLE;
    state.can_fence = false;
    add_row(v, s, NULL, state);
}

/* ---- The clusters. ---- */

/* A cluster that is lost after a first fence has left nothing else here. NULL: it is unknown. */
static const char *only_fence(const struct side *side)
{
    const char *id = NULL;
    for (size_t i = 0; i < side->metadata.topic_count; i++) {
        if (side->fences[i] == NULL) continue;
        if (id != NULL && strcmp(id, side->fences[i]) != 0) return NULL;
        id = side->fences[i];
    }
    return id;
}

static int read_sides(struct sides *s)
{
    const struct mirror_command *c = s->command;
    int status = c->fails_over ? side_probe(s, &s->from) : side_read(s, &s->from);
    if (status == EXIT_OK && c->fails_over && !s->from.is_away && !c->force)
        return command_fail(c,
                            "%s still responds, so both clusters would accept writes; nothing was "
                            "changed. Omit --failover; --force fails over anyway",
                            s->from.name);
    if (status == EXIT_OK) status = side_read(s, &s->to);
    if (status != EXIT_OK) return status;

    const char *id = s->from.metadata.cluster_id;
    if (id == NULL || strcmp(id, s->to.metadata.cluster_id) != 0) return EXIT_OK;
    return command_fail(c, "%s and %s are the same cluster, %s", s->from.name, s->to.name, id);
}

/* Returns the ID of FROM. If it does not respond, a mirror or a fence has it. NULL: it is unknown.
 */
static const char *find_from_id(const struct sides *s, const char *fence)
{
    if (s->from.metadata.cluster_id != NULL) return s->from.metadata.cluster_id;

    const struct known_mirror *found = NULL;
    EACH (m, s->to.mirrors) {
        if (is_mirror_of(s, m, &s->from, NULL) && !mirror_runs(found)) found = m;
    }
    return found != NULL ? found->source_cluster_id : fence;
}

int survey_read(struct survey *v, struct sides *s, bool is_prepared)
{
    const struct mirror_command *c = s->command;
    *v = (struct survey){.step = STEP_DONE};
    int status = read_sides(s);
    if (status != EXIT_OK) return status;

    const char *fence = c->fails_over && c->name == NULL ? only_fence(&s->to) : NULL;
    v->from_id = find_from_id(s, fence);
    if (v->from_id != NULL) status = find_mirror(&v->forward, s, &s->to, &s->from, v->from_id);
    if (status == EXIT_OK)
        status = find_mirror(&v->back, s, &s->from, &s->to, s->to.metadata.cluster_id);
    if (status != EXIT_OK) return status;
    if (survey_patterns(v) == NULL && (fence == NULL || strcmp(fence, v->from_id) != 0))
        return command_fail(c, "%s has no mirror%s%s of %s; see `jackdaw mirror list`%s",
                            s->to.name, c->name != NULL ? " " : "", c->name != NULL ? c->name : "",
                            s->from.name,
                            c->fails_over && c->name == NULL
                                ? ". If one has other addresses of that cluster, add --name"
                                : "");
    add_topics(v, s, is_prepared);
    v->step = choose_step(v);
    return EXIT_OK;
}
