#include "proto/meta/history.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/check.h"
#include "common/text/text.h"

#define ID_DIGITS 16

struct cause {
    const char *name;
    bool is_election;
    bool reuses_epochs;
};

static const struct cause CAUSES[HISTORY_CAUSE_COUNT] = {
#define X(id, value, name, is_election, reuses_epochs) [value] = {name, is_election, reuses_epochs},
    HISTORY_CAUSES(X)
#undef X
};

static const struct cause *cause_of(int32_t cause)
{
    return &CAUSES[cause >= 0 && cause < HISTORY_CAUSE_COUNT ? cause : HISTORY_UNKNOWN];
}

const char *history_cause_name(int32_t cause)
{
    return cause_of(cause)->name;
}

/* ---- As text. ---- */

size_t history_format(const struct histories *h, char out[HISTORY_TEXT_MAX])
{
    CHECK(h->count <= HISTORIES_MAX);

    size_t size = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < h->count; i++) {
        const struct log_history *x = &h->list[i];
        int n = snprintf(out + size, HISTORY_TEXT_MAX - size, "%016" PRIx64 " %d %" PRId64 " %s\n",
                         x->id, x->first_epoch, x->fork_offset, history_cause_name(x->cause));
        CHECK(n > 0 && (size_t)n < HISTORY_TEXT_MAX - size);
        size += (size_t)n;
    }
    return size;
}

/* Removes a word and the separator after it. The word is empty if there is no separator. */
static struct slice take_word(struct slice *text, char separator)
{
    const uint8_t *end = text->size > 0 ? memchr(text->data, separator, text->size) : NULL;
    if (end == NULL) return (struct slice){0};

    struct slice word = slice_of(text->data, (size_t)(end - text->data));
    *text = slice_of(end + 1, text->size - word.size - 1);
    return word;
}

static bool parse_id(struct slice word, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < word.size; i++) {
        uint8_t c = word.data[i];
        bool is_digit = c >= '0' && c <= '9';
        if (!is_digit && (c < 'a' || c > 'f')) return false;
        *out = *out << 4 | (uint64_t)(is_digit ? c - '0' : c - 'a' + 10);
    }
    return word.size == ID_DIGITS;
}

static bool parse_line(struct slice *text, struct log_history *out)
{
    int64_t epoch;
    if (!parse_id(take_word(text, ' '), &out->id)) return false;
    if (!text_to_i64(take_word(text, ' '), &epoch) || epoch < 0 || epoch > INT32_MAX) return false;
    if (!text_to_i64(take_word(text, ' '), &out->fork_offset) || out->fork_offset < 0) return false;

    struct slice name = take_word(text, '\n');
    out->first_epoch = (int32_t)epoch;
    out->cause = HISTORY_UNKNOWN;
    for (int32_t i = 0; i < HISTORY_CAUSE_COUNT; i++) {
        if (slice_equal(name, slice_of_text(CAUSES[i].name))) out->cause = i;
    }
    return name.size > 0;
}

int history_parse(struct slice text, struct histories *out)
{
    struct histories h = {0};
    *out = h;
    do {
        if (h.count == HISTORIES_MAX || !parse_line(&text, &h.list[h.count++]))
            return -ERR_MALFORMED;
    } while (text.size > 0);
    *out = h;
    return 0;
}

/* ---- Lists. ---- */

static uint32_t count_of(const struct histories *h)
{
    CHECK(h->count <= HISTORIES_MAX);
    return h->count > 0 ? h->count : 1;
}

/* Returns the index of the ancestor whose loss costs the least. A log of a forgotten history cannot
 * prove its records above that fork. Repeated crashes leave elections that have no such records. */
static uint32_t least_needed(const struct histories *h)
{
    for (uint32_t i = 1; i + 1 < h->count; i++) {
        const struct log_history *x = &h->list[i], *child = x + 1;
        if (x->cause == HISTORY_ELECTION && child->cause == HISTORY_ELECTION &&
            child->fork_offset <= x->fork_offset)
            return i;
    }
    return 1;
}

void history_fork(struct histories *h, struct log_history next)
{
    CHECK(next.fork_offset >= 0);

    h->count = count_of(h);
    if (h->count == HISTORIES_MAX) {
        uint32_t index = least_needed(h);
        struct log_history *dropped = &h->list[index], *merged = dropped + 1;
        const struct cause *a = cause_of(dropped->cause), *b = cause_of(merged->cause);
        bool has_recopy = dropped->cause == HISTORY_RECOPY || merged->cause == HISTORY_RECOPY;
        if (dropped->fork_offset < merged->fork_offset) merged->fork_offset = dropped->fork_offset;
        if (a->is_election > b->is_election || a->reuses_epochs > b->reuses_epochs)
            merged->cause = HISTORY_MERGED;
        if (has_recopy && merged->cause != HISTORY_RECOPY) merged->fork_offset = 0;
        memmove(dropped, merged, (--h->count - index) * sizeof *dropped);
    }
    h->list[h->count++] = next;
}

int32_t history_unclean_epoch(const struct histories *h)
{
    uint32_t i = count_of(h) - 1;
    while (i > 0 && !cause_of(h->list[i].cause)->is_election) i--;
    return h->list[i].first_epoch;
}

bool history_may_have_two_losses(const struct histories *h, int32_t leader_epoch)
{
    uint32_t count = 0;
    for (uint32_t i = 1; i < count_of(h); i++) {
        const struct log_history *x = &h->list[i];
        if (x->first_epoch <= leader_epoch) continue;
        /* An import begins with a fork that stands for Kafka's elections. It has no leader here. */
        if (x->first_epoch == h->list[0].first_epoch) continue;
        /* The other two may stand for a copy. */
        if (x->cause == HISTORY_COPY || x->cause == HISTORY_MERGED || x->cause == HISTORY_REFILL)
            return true;
        count += cause_of(x->cause)->is_election;
    }
    return count >= 2;
}

int64_t history_kept_end(const struct histories *h, int32_t leader_epoch)
{
    int64_t end = INT64_MAX;
    for (uint32_t i = 1; i < count_of(h); i++) {
        const struct log_history *x = &h->list[i];
        if (x->first_epoch > leader_epoch && x->fork_offset < end) end = x->fork_offset;
    }
    return end;
}

/* Nothing proves a fork without an ID, so the leader epochs of the log stand for it. */
static struct histories derive(const struct histories *partition, int32_t epoch)
{
    struct histories h = *partition;
    for (h.count = count_of(&h); h.count > 1; h.count--) {
        const struct log_history *x = history_last(&h);
        if (x->id == 0 && x->first_epoch <= epoch && x->cause != HISTORY_RECOVERY) break;
    }
    return h;
}

struct histories history_of_log(const struct histories *partition, int32_t leader_epoch,
                                const struct histories *recorded, int32_t last_epoch)
{
    struct histories h = *recorded;
    const struct log_history *last = history_last(recorded);
    if (recorded->count <= 1 || last->id == 0) {
        /* An earlier release may have continued the log, and left the file as it was. */
        bool is_later = recorded->count > 1 && last->first_epoch > last_epoch &&
                        last->first_epoch <= leader_epoch;
        h = derive(partition, is_later ? last->first_epoch : last_epoch);
    }
    /* The metadata have gone back, and know nothing about the leaders of these records. */
    if (last_epoch > leader_epoch)
        history_fork(
            &h, (struct log_history){.first_epoch = leader_epoch + 1, .cause = HISTORY_UNKNOWN});
    return h;
}

/* ---- The comparison. ---- */

static bool is_same(const struct log_history *a, const struct log_history *b)
{
    if (a->id != 0 && b->id != 0) return a->id == b->id;
    /* An earlier release keeps neither the ID nor the first epoch of a partition's creation. */
    if (a->cause == HISTORY_CREATION && b->cause == HISTORY_CREATION) return true;
    return a->id == b->id && a->first_epoch == b->first_epoch;
}

/* Lowers the limits by the forks of one side after the common ancestor. */
static void add_forks(struct history_match *m, const struct histories *h, uint32_t ancestor)
{
    for (uint32_t i = ancestor + 1; i < h->count; i++) {
        const struct log_history *x = &h->list[i];
        if (x->fork_offset < m->common_end) m->common_end = x->fork_offset;
        if (x->first_epoch < m->comparable_epoch_end) m->comparable_epoch_end = x->first_epoch;
        if (cause_of(x->cause)->reuses_epochs && x->fork_offset < m->comparable_end)
            m->comparable_end = x->fork_offset;
        if (x->cause == HISTORY_RECOPY) m->comparable_end = 0;
    }
}

struct history_match history_compare(const struct histories *a, const struct histories *b)
{
    for (uint32_t i = count_of(a); i-- > 0;) {
        for (uint32_t j = count_of(b); j-- > 0;) {
            if (!is_same(&a->list[i], &b->list[j])) continue;

            struct history_match m = {HISTORY_SAME, INT64_MAX, INT32_MAX};
            add_forks(&m, a, i);
            add_forks(&m, b, j);
            return m;
        }
    }
    return (struct history_match){0};
}

int64_t history_common_end(const struct histories *partition, const struct log_history *log)
{
    return history_compare(partition, &(struct histories){1, {*log}}).common_end;
}

static bool has_history(const struct histories *h, const struct log_history *x)
{
    for (uint32_t i = 0; i < count_of(h); i++) {
        if (is_same(&h->list[i], x)) return true;
    }
    return false;
}

int64_t history_missed_cut(const struct histories *partition, const struct histories *log)
{
    int64_t cut = INT64_MAX;
    for (uint32_t i = count_of(partition); i-- > 0;) {
        const struct log_history *x = &partition->list[i];
        if (has_history(log, x)) return cut;

        bool may_be_rewind =
            x->cause == HISTORY_REWIND || x->cause == HISTORY_RECOPY || x->cause == HISTORY_MERGED;
        if (may_be_rewind && x->fork_offset < cut) cut = x->fork_offset;
    }
    return 0;
}

int64_t history_missed_election(const struct histories *partition, const struct histories *log,
                                int32_t epoch_end)
{
    int64_t offset = INT64_MAX;
    for (uint32_t i = count_of(partition) - 1; i > 0; i--) {
        const struct log_history *x = &partition->list[i];
        if (has_history(log, x)) break;

        bool counts = cause_of(x->cause)->is_election && x->id != 0 && x->first_epoch < epoch_end;
        if (counts && x->fork_offset < offset) offset = x->fork_offset;
    }
    return offset;
}

/* Without an ID, the fork of a recovery is at offset 0 anyway. */
bool history_missed_recovery(const struct histories *partition, const struct histories *log)
{
    for (uint32_t i = partition->count; i-- > 0;) {
        const struct log_history *x = &partition->list[i];
        if (x->id == 0) continue;
        for (uint32_t k = 0; k < log->count; k++) {
            if (log->list[k].id == x->id) return false;
        }
        if (x->cause == HISTORY_AFTER_RECOVERY) return true;
    }
    return false;
}

/* ---- Between a mirror and its source. ---- */

/* Returns how far the link of one side reaches into the current history of the other; -1: there is
 * no link. Only an ID matches: is_same() would take any two creations for one. */
static int64_t linked_end(struct history_link link, const struct histories *other)
{
    if (link.id == 0 || link.id == HISTORY_UNNAMED) return -1;

    int64_t end = link.end;
    for (uint32_t i = count_of(other); i-- > 0;) {
        if (other->list[i].id == link.id) return end;
        if (other->list[i].fork_offset < end) end = other->list[i].fork_offset;
    }
    return 0;
}

int64_t history_agreed_end(const struct history_side *a, const struct history_side *b)
{
    if (history_last(&a->list)->id == 0 || history_last(&b->list)->id == 0) return -1;

    int64_t forward = linked_end(a->copied, &b->list), back = linked_end(b->copied, &a->list);
    return forward > back ? forward : back;
}
