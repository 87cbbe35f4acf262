#include "cli/mirror/switch/sides.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/client/where.h"
#include "cli/mirror/switch/fence.h"
#include "common/base/check.h"

#define PROBE_MS 3000

static int load(struct sides *s, struct side *side)
{
    if (s->loaded == side) return EXIT_OK;

    bool has_addresses = strchr(side->name, ':') != NULL;
    struct where where = {.bootstrap = has_addresses ? side->name : NULL,
                          .profile = has_addresses ? NULL : side->name};
    char *bootstrap = where_bootstrap_again(&where);
    s->loaded = bootstrap != NULL ? side : NULL;
    if (bootstrap == NULL) return EXIT_FAILED;

    free(side->bootstrap);
    side->bootstrap = bootstrap;
    return EXIT_OK;
}

int side_open(struct mirror_command *c, struct sides *s, struct side *side, const char *name)
{
    CHECK(!s->is_open);

    const struct mirror_command *o = s->command;
    s->is_open = true;
    *c = (struct mirror_command){.subcommand = o->subcommand,
                                 .name = name,
                                 .json = o->json,
                                 .dry_run = o->dry_run,
                                 .force = o->force,
                                 .yes = o->yes,
                                 .accepts_missing = o->accepts_missing,
                                 .has_timeout = o->has_timeout,
                                 .end_ms = clock_ms() + (uint64_t)o->timeout_ms,
                                 .pool = o->pool,
                                 .steps = o->steps,
                                 .fenced = &s->fenced};
    if (load(s, side) != EXIT_OK) return EXIT_FAILED;

    c->bootstrap = side->bootstrap;
    admin_init(&c->here, c->bootstrap, o->request_ms);
    c->here.name = side->name;
    c->here.skips_hung = c->here.is_target = true;
    if (name != NULL) admin_init_source(&c->source, c->bootstrap, o->request_ms, name, NULL);
    return EXIT_OK;
}

void side_close(struct mirror_command *c, struct sides *s)
{
    CHECK(s->is_open);

    s->is_open = false;
    admin_close(&c->source);
    admin_close(&c->here);
    pool_close(&c->round_pool);
    strings_close(&c->names);
    pairs_close(&c->settings);
}

static bool read_once(struct side *side, struct admin *a)
{
    struct metadata *m = &side->metadata;
    side->fences = NULL;
    if (!metadata_read_brief(m, a, NULL) || !mirrors_read(&side->mirrors, a, NULL, false))
        return false;
    side->fences = fences_read(m, a);
    return side->fences != NULL && release_read(&side->release, a);
}

int side_read(struct sides *s, struct side *side)
{
    struct mirror_command c;
    int status = side_open(&c, s, side, NULL);
    uint64_t end_ms = clock_ms() + c.here.timeout_ms;
    while (status == EXIT_OK && !read_once(side, &c.here)) {
        bool is_refused = c.here.connection_error == -ERR_ABSENT;
        if (!is_refused && admin_may_retry(&c.here, end_ms)) continue;

        bool may_be_lost = side == &s->from && !c.here.is_final;
        status = command_fail(&c, "%s: %s%s", side->name, c.here.cause,
                              may_be_lost ? "; if this cluster is lost, add --failover" : "");
    }
    side_close(&c, s);
    return status;
}

int side_probe(struct sides *s, struct side *side)
{
    struct mirror_command c;
    int status = side_open(&c, s, side, NULL);
    if (status == EXIT_OK) {
        if (c.here.timeout_ms > PROBE_MS) c.here.timeout_ms = PROBE_MS;
        /* A refused login is a sign of life, too. */
        side->is_away = !metadata_read_brief(&side->metadata, &c.here, &(struct strings){0}) &&
                        !c.here.is_final;
    }
    side_close(&c, s);
    return status;
}

const char *side_fence(const struct side *side, const char *topic)
{
    const struct topic_info *t = metadata_topic(&side->metadata, slice_of_text(topic));
    return t != NULL && side->fences != NULL ? side->fences[t - side->metadata.topics] : NULL;
}

const char *sides_text(const struct sides *s, const char *text)
{
    struct writer out = writer_with(INT32_MAX);
    for (const char *at = text; *at != 0;) {
        size_t size = strncmp(at, "FROM", 4) == 0 ? 4 : strncmp(at, "TO", 2) == 0 ? 2 : 1;
        write_slice(&out, size == 1 ? slice_of(at, 1)
                                    : slice_of_text(size == 4 ? s->from.name : s->to.name));
        at += size;
    }
    const char *result = pool_text(s->command->pool, writer_slice(&out));
    writer_close(&out);
    return result;
}

void sides_close(struct sides *s)
{
    struct side *both[] = {&s->from, &s->to};
    for (size_t i = 0; i < 2; i++) {
        metadata_close(&both[i]->metadata);
        mirrors_close(&both[i]->mirrors);
        free(both[i]->bootstrap);
    }
    pairs_close(&s->fenced);
    *s = (struct sides){0};
}
