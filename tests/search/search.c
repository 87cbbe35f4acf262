#include "tests/search/search.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#define NONE UINT32_MAX
#define BLOCK_SIZE 64
#define DEPTH_MAX 1000
/* A probe that has seen so many states without a goal gives up. That counts as a violation. */
#define PROBE_STATES_MAX 200000

/* Arrays double. Memory that is not yet written costs nothing. */
#define ARRAY(type)             \
    struct {                    \
        type *at;               \
        size_t count, capacity; \
    }
#define RESERVE(a, more) \
    ((a).at = reserve((a).at, &(a).capacity, (a).count + (more), sizeof *(a).at))
#define PUSH(a, ...) (RESERVE(a, 1), (a).at[(a).count++] = (__VA_ARGS__))

/* A state, without its bytes: the steps from the initial state produce them again. */
struct node {
    XXH128_hash_t hash;
    uint32_t parent;
    uint16_t step;
    uint16_t edge_count : 15;
    uint16_t is_live : 1; /* A goal is known to be reachable without faults. */
};

struct slot {
    uint32_t tag;
    uint32_t number; /* The index of the node plus 1. */
};

struct set {
    ARRAY(struct node) nodes;
    struct slot *slots;
    size_t slot_count;
};

struct packed {
    ARRAY(uint8_t) bytes;
};

struct candidate {
    uint64_t rank; /* The distance, then the index in the probe's set. */
    size_t position;
};

enum mode { EXPLORE, REPEAT, PROBE };

struct search {
    const struct search_model *model;
    struct search_result *result;
    FILE *out;
    struct set seen;
    ARRAY(uint32_t) edges; /* The steps that are no faults, in the order of their sources. */
    struct packed level, next_level;

    enum mode mode;
    bool is_tracing;
    uint32_t source;
    const uint8_t *from;
    uint32_t step_count; /* How many steps have begun in this state. */
    uint32_t wanted_step;
    int kind;
    uint8_t *current, *next, *projection, *repeated;

    /* The states on the way to the node that was rebuilt last. */
    uint32_t path[DEPTH_MAX];
    uint8_t *path_states;

    struct set probed;
    struct packed probe_states;
    ARRAY(struct candidate) heap;
    uint32_t probe_end; /* The probed node that has a live successor. */

    sigjmp_buf escape;
};

static struct search *running;

static void *reserve(void *at, size_t *capacity, size_t count, size_t size)
{
    if (count <= *capacity) {
        return at;
    }
    *capacity = count * 2;
    at = realloc(at, *capacity * size);
    if (at == NULL) {
        fputs("search: out of memory\n", stderr);
        exit(2);
    }
    return at;
}

static void *zeroed(size_t size)
{
    size_t capacity = 0;
    return memset(reserve(NULL, &capacity, size / 2 + 1, 1), 0, size);
}

/* Omits the bytes that are 0. A block of 8 words has a bit for each word that is not 0, and such a
 * word has a bit for each byte. A state's buffer has whole blocks. */
static void pack(struct packed *p, const uint8_t *state, size_t size)
{
    RESERVE(p->bytes, 2 * (size + BLOCK_SIZE));
    uint8_t *out = p->bytes.at + p->bytes.count;
    for (const uint8_t *block = state; block < state + size; block += BLOCK_SIZE) {
        uint8_t *words = out++;
        *words = 0;
        for (unsigned i = 0; i < 8; i++) {
            const uint8_t *word = block + 8 * i;
            uint64_t value;
            memcpy(&value, word, sizeof value);
            if (value == 0) continue;

            *words |= (uint8_t)(1u << i);
            uint8_t *bytes = out++;
            unsigned bits = 0;
            for (unsigned k = 0; k < 8; k++) {
                *out = word[k];
                bits |= (unsigned)(word[k] != 0) << k;
                out += word[k] != 0;
            }
            *bytes = (uint8_t)bits;
        }
    }
    p->bytes.count = (size_t)(out - p->bytes.at);
}

/* Returns the position of the following state. */
static size_t unpack(const struct packed *p, size_t position, uint8_t *state, size_t size)
{
    const uint8_t *in = p->bytes.at + position;
    memset(state, 0, size);
    for (uint8_t *block = state; block < state + size; block += BLOCK_SIZE) {
        for (unsigned words = *in++; words != 0; words &= words - 1) {
            uint8_t *word = block + 8 * __builtin_ctz(words);
            for (unsigned bits = *in++; bits != 0; bits &= bits - 1) {
                word[__builtin_ctz(bits)] = *in++;
            }
        }
    }
    return (size_t)(in - p->bytes.at);
}

/* Returns the slot of the hash, or the empty slot in which it belongs. */
static struct slot *find(const struct set *set, XXH128_hash_t hash)
{
    for (size_t i = hash.low64;; i++) {
        struct slot *slot = &set->slots[i & (set->slot_count - 1)];
        if (slot->number == 0 || (slot->tag == (uint32_t)hash.high64 &&
                                  XXH128_isEqual(set->nodes.at[slot->number - 1].hash, hash))) {
            return slot;
        }
    }
}

static void rehash(struct set *set, size_t slot_count)
{
    free(set->slots);
    set->slots = zeroed(slot_count * sizeof *set->slots);
    set->slot_count = slot_count;
    for (uint32_t i = 0; i < set->nodes.count; i++) {
        XXH128_hash_t hash = set->nodes.at[i].hash;
        *find(set, hash) = (struct slot){(uint32_t)hash.high64, i + 1};
    }
}

/* Returns the index of the node with that hash, and adds the node if there is none. */
static uint32_t intern(struct set *set, struct node node)
{
    if (set->nodes.count >= set->slot_count / 4 * 3) {
        rehash(set, set->slot_count * 2);
    }
    struct slot *slot = find(set, node.hash);
    if (slot->number == 0) {
        CHECK(set->nodes.count < NONE - 1);
        PUSH(set->nodes, node);
        *slot = (struct slot){(uint32_t)node.hash.high64, (uint32_t)set->nodes.count};
    }
    return slot->number - 1;
}

static XXH128_hash_t hash_of(struct search *s, const uint8_t *state)
{
    if (s->model->project == NULL) {
        return XXH3_128bits(state, s->model->state_size);
    }
    size_t size = s->model->project(state, s->projection);
    CHECK(size <= s->model->state_size);
    return XXH3_128bits(s->projection, size);
}

static struct node next_node(struct search *s)
{
    return (struct node){
        .hash = hash_of(s, s->next), .parent = s->source, .step = (uint16_t)(s->step_count - 1)};
}

static void check_next(struct search *s)
{
    const char *violation = s->model->check(s->next);
    if (violation != NULL) {
        search_fail(s, violation);
    }
}

static void expand(struct search *s, enum mode mode, uint32_t source, const uint8_t *state)
{
    s->mode = mode;
    s->source = source;
    s->from = state;
    s->step_count = 0;
    s->model->successors(s, state);
}

/* Adds s->next to the set of states. */
static uint32_t visit(struct search *s)
{
    size_t count = s->seen.nodes.count;
    uint32_t index = intern(&s->seen, next_node(s));
    if (index == count) {
        s->result->state_count++;
        check_next(s);
        s->seen.nodes.at[index].is_live =
            s->model->distance == NULL || s->model->distance(s->next) == 0;
        pack(&s->next_level, s->next, s->model->state_size);
    }
    return index;
}

static void explore_step(struct search *s)
{
    uint32_t index = visit(s);
    s->result->transition_count++;
    s->result->kind_counts[s->kind]++;

    struct node *source = &s->seen.nodes.at[s->source];
    if (source->is_live || s->model->kinds[s->kind].is_fault || index == s->source) {
        return;
    }
    if (s->seen.nodes.at[index].is_live) {
        s->edges.count -= source->edge_count;
        source->edge_count = 0;
        source->is_live = true;
        return;
    }
    PUSH(s->edges, index);
    source->edge_count++;
}

static void explore(struct search *s)
{
    s->mode = EXPLORE;
    s->source = NONE;
    memcpy(s->next, s->path_states, s->model->state_size);
    visit(s);
    for (uint32_t index = 0;; s->result->depth++) {
        CHECK(s->result->depth < DEPTH_MAX);
        struct packed done = s->level;
        s->level = s->next_level;
        s->next_level = done;
        s->next_level.bytes.count = 0;
        for (size_t position = 0; position < s->level.bytes.count; index++) {
            position = unpack(&s->level, position, s->current, s->model->state_size);
            expand(s, EXPLORE, index, s->current);
        }
        if (s->next_level.bytes.count == 0) {
            return;
        }
    }
}

static void repeat(struct search *s, const uint8_t *from, uint32_t step, uint8_t *to)
{
    s->wanted_step = step;
    s->repeated = to;
    expand(s, REPEAT, NONE, from);
    CHECK(s->step_count > step);
}

/* Produces the bytes of a state again, and returns its depth. They are in s->path_states. */
static size_t rebuild(struct search *s, uint32_t index)
{
    if (index == 0) {
        return 0;
    }
    for (size_t depth = 1; depth <= s->result->depth && !s->is_tracing; depth++) {
        if (s->path[depth] == index) {
            return depth;
        }
    }
    struct node node = s->seen.nodes.at[index];
    size_t depth = rebuild(s, node.parent) + 1;
    uint8_t *state = s->path_states + depth * s->model->state_size;
    repeat(s, state - s->model->state_size, node.step, state);
    CHECK(XXH128_isEqual(hash_of(s, state), node.hash));
    s->path[depth] = index;
    return depth;
}

static void heap_push(struct search *s, struct candidate c)
{
    PUSH(s->heap, c);
    size_t i = s->heap.count - 1;
    for (; i > 0 && s->heap.at[(i - 1) / 2].rank > c.rank; i = (i - 1) / 2) {
        s->heap.at[i] = s->heap.at[(i - 1) / 2];
    }
    s->heap.at[i] = c;
}

static struct candidate heap_pop(struct search *s)
{
    struct candidate *at = s->heap.at;
    struct candidate first = at[0], last = at[--s->heap.count];
    size_t i = 0;
    for (size_t child = 1; child < s->heap.count; i = child, child = 2 * i + 1) {
        child += child + 1 < s->heap.count && at[child + 1].rank < at[child].rank;
        if (at[child].rank > last.rank) {
            break;
        }
        at[i] = at[child];
    }
    at[i] = last;
    return first;
}

static void probe_step(struct search *s)
{
    struct node node = next_node(s);
    uint32_t number = find(&s->seen, node.hash)->number;
    if (number != 0 && s->seen.nodes.at[number - 1].is_live) {
        s->probe_end = s->source;
        return;
    }
    size_t count = s->probed.nodes.count;
    if (intern(&s->probed, node) != count) {
        return;
    }
    s->result->beyond_count += number == 0;
    check_next(s);
    uint64_t distance = s->model->distance(s->next);
    if (distance == 0) {
        s->probe_end = (uint32_t)count;
        return;
    }
    heap_push(s, (struct candidate){distance << 32 | count, s->probe_states.bytes.count});
    pack(&s->probe_states, s->next, s->model->state_size);
}

/* Looks for a goal without faults and without bounds, the nearest states first. Marks the states
 * on the way as live. If it fails, s->heap is empty unless it gave up. */
static bool probe(struct search *s, uint32_t index)
{
    size_t size = s->model->state_size;
    memcpy(s->current, s->path_states + rebuild(s, index) * size, size);
    s->probed.nodes.count = s->probe_states.bytes.count = s->heap.count = 0;
    rehash(&s->probed, 64);
    /* The parent of the first node is an index into s->seen. */
    intern(&s->probed, (struct node){.hash = s->seen.nodes.at[index].hash, .parent = index});
    s->probe_end = NONE;

    expand(s, PROBE, 0, s->current);
    while (s->probe_end == NONE) {
        if (s->heap.count == 0 || s->probed.nodes.count > PROBE_STATES_MAX) {
            return false;
        }
        struct candidate c = heap_pop(s);
        unpack(&s->probe_states, c.position, s->current, size);
        expand(s, PROBE, (uint32_t)c.rank, s->current);
    }
    for (uint32_t i = s->probe_end; i != 0; i = s->probed.nodes.at[i].parent) {
        uint32_t live = intern(&s->seen, (struct node){.hash = s->probed.nodes.at[i].hash});
        s->seen.nodes.at[live].is_live = true;
    }
    s->seen.nodes.at[index].is_live = true;
    return true;
}

/* Marks the states that have a live successor, the deepest first, as most edges lead deeper. With
 * `probes`, it probes the others, and returns false at the first failure. */
static bool sweep(struct search *s, bool probes)
{
    size_t end = s->edges.count;
    for (uint32_t index = (uint32_t)s->result->state_count; index-- > 0;) {
        struct node *node = &s->seen.nodes.at[index];
        size_t begin = end - node->edge_count;
        for (size_t i = begin; i < end && !node->is_live; i++) {
            node->is_live = s->seen.nodes.at[s->edges.at[i]].is_live;
        }
        end = begin;
        if (probes && !node->is_live && !probe(s, index)) {
            return false;
        }
    }
    CHECK(end == 0);
    return true;
}

/* Returns the first state from which no goal is reachable, or NONE. */
static uint32_t find_dead_end(struct search *s)
{
    sweep(s, false);
    if (sweep(s, true)) {
        return NONE;
    }
    uint32_t index = 0;
    while (s->seen.nodes.at[index].is_live || probe(s, index)) {
        index++;
        CHECK(index < s->result->state_count);
    }
    snprintf(s->result->violation, sizeof s->result->violation,
             "steps without faults cannot reach a state in which %s%s", s->model->goal,
             s->heap.count > 0 ? " (they go on, but the search gave up)" : "");
    return index;
}

/* Prints the steps to a node of a probe, and leaves the state in s->current. */
static void trace_probed(struct search *s, uint32_t index)
{
    struct node node = s->probed.nodes.at[index];
    size_t size = s->model->state_size;
    if (index == 0) {
        memcpy(s->current, s->path_states + rebuild(s, node.parent) * size, size);
        return;
    }
    trace_probed(s, node.parent);
    repeat(s, s->current, node.step, s->path_states + size);
    memcpy(s->current, s->path_states + size, size);
}

/* Prints the steps to `source`, and then `step` unless that is NONE. */
static void trace(struct search *s, enum mode mode, uint32_t source, uint32_t step)
{
    size_t size = s->model->state_size;
    s->is_tracing = true;
    fputs("trace:", s->out);
    if (mode == PROBE) {
        trace_probed(s, source);
    } else {
        memcpy(s->current, s->path_states + rebuild(s, source == NONE ? 0 : source) * size, size);
    }
    memcpy(s->next, s->current, size);
    if (step != NONE) {
        /* The step may fail again. */
        if (sigsetjmp(s->escape, 1) == 0) {
            repeat(s, s->current, step, s->path_states + size);
        }
    }
    fprintf(s->out, "\nviolation: %s\n", s->result->violation);
    if (s->model->print != NULL) {
        s->model->print(s->next, s->out);
    }
}

static void on_abort(int signal_number)
{
    (void)signal_number;
    const struct check_failure *f = check_failure();
    if (f == NULL || strcmp(f->file, __FILE__) == 0) {
        return;
    }
    char text[sizeof running->result->violation];
    snprintf(text, sizeof text, "%s:%d: CHECK(%s) failed", f->file, f->line, f->expr);
    search_fail(running, text);
}

void *search_begin(struct search *s, int kind, const char *format, ...)
{
    uint32_t step = s->step_count++;
    CHECK(step < 1 << 15);
    if (s->mode == REPEAT && step != s->wanted_step) {
        return NULL;
    }
    if (s->mode == PROBE && (s->model->kinds[kind].is_fault || s->probe_end != NONE)) {
        return NULL;
    }
    if (s->is_tracing) {
        fprintf(s->out, "\n%4u. ", ++s->result->trace_length);
        va_list arguments;
        va_start(arguments, format);
        vfprintf(s->out, format, arguments);
        va_end(arguments);
    }
    s->kind = kind;
    return memcpy(s->next, s->from, s->model->state_size);
}

void search_end(struct search *s)
{
    switch (s->mode) {
    case EXPLORE: explore_step(s); break;
    case REPEAT: memcpy(s->repeated, s->next, s->model->state_size); break;
    case PROBE: probe_step(s); break;
    }
}

void search_cut(struct search *s)
{
    if (s->mode == EXPLORE) {
        s->result->cut_count++;
    } else {
        search_end(s);
    }
}

void search_note(struct search *s, const char *format, ...)
{
    if (s->is_tracing) {
        va_list arguments;
        va_start(arguments, format);
        vfprintf(s->out, format, arguments);
        va_end(arguments);
    }
}

bool search_is_tracing(const struct search *s)
{
    return s->is_tracing;
}

void search_count(struct search *s, int kind)
{
    CHECK(kind < SEARCH_KINDS_MAX);
    s->result->kind_counts[kind] += s->mode == EXPLORE;
}

_Noreturn void search_fail(struct search *s, const char *violation)
{
    /* A step that is repeated has succeeded before, unless it is the last one of a trace. */
    CHECK(s->mode != REPEAT || s->is_tracing);
    snprintf(s->result->violation, sizeof s->result->violation, "%s", violation);
    siglongjmp(s->escape, 1);
}

static void search_close(struct search *s)
{
    void *blocks[] = {s->seen.nodes.at,
                      s->seen.slots,
                      s->probed.nodes.at,
                      s->probed.slots,
                      s->edges.at,
                      s->level.bytes.at,
                      s->next_level.bytes.at,
                      s->heap.at,
                      s->probe_states.bytes.at,
                      s->current,
                      s->next,
                      s->projection,
                      s->path_states,
                      s};
    for (size_t i = 0; i < sizeof blocks / sizeof blocks[0]; i++) {
        free(blocks[i]);
    }
}

void search_run(const struct search_model *model, FILE *out, struct search_result *result)
{
    for (size_t kind = 0; model->kinds[kind].name != NULL; kind++) {
        CHECK(kind < SEARCH_KINDS_MAX);
    }
    *result = (struct search_result){0};
    struct search *const s = zeroed(sizeof *s);
    s->model = model;
    s->result = result;
    s->out = out;
    s->current = zeroed(model->state_size + BLOCK_SIZE);
    s->next = zeroed(model->state_size + BLOCK_SIZE);
    s->projection = zeroed(model->state_size);
    s->path_states = zeroed((DEPTH_MAX + 1) * model->state_size);
    rehash(&s->seen, 1024);
    model->initial(s->path_states);

    running = s;
    struct sigaction before;
    sigaction(SIGABRT, &(struct sigaction){.sa_handler = on_abort}, &before);
    if (sigsetjmp(s->escape, 1) == 0) {
        explore(s);
        uint32_t dead_end = find_dead_end(s);
        if (dead_end != NONE) {
            trace(s, EXPLORE, dead_end, NONE);
        }
    } else {
        CHECK(!s->is_tracing);
        trace(s, s->mode, s->source, s->step_count - 1);
    }
    sigaction(SIGABRT, &before, NULL);
    search_close(s);
}
