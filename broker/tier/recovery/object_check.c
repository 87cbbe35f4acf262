#include "broker/tier/recovery/object_check.h"

#include "broker/tier/bucket.h"
#include "common/base/check.h"
#include "journal/remote/load.h"

void object_check_begin(struct object_check *c, const struct partition_host *host,
                        struct partition_key key, const struct meta_tier *committed)
{
    CHECK(!c->has_manifest);

    c->committed = *committed;
    c->cluster_dir = tier_bucket_dir(host);
    c->dir = tier_key_dir(host, key);
    c->inventory = (struct inventory){
        .manifest = &c->manifest, .from = committed->start, .to = committed->end, .lists = true};
}

static int load_manifest(struct object_check *c, struct store_call *call)
{
    const struct meta_tier *t = &c->committed;
    int rc = t->manifest_size > 0 ? remote_load_manifest(call, c->dir.text, t, &c->manifest) : 0;
    c->is_manifest_lost = rc == -ERR_ABSENT || rc == -ERR_CORRUPT;
    if (rc != 0 && !c->is_manifest_lost) return rc;

    if (c->is_manifest_lost) {
        memcpy(c->why, call->cause, sizeof c->why);
        c->manifest = (struct manifest){.dir = c->dir, .start = t->start, .end = t->end};
    }
    c->has_manifest = true;
    return 0;
}

int object_check_run(struct object_check *c, struct store_call *call)
{
    int rc = c->has_manifest ? 0 : load_manifest(c, call);
    if (rc == 0) rc = inventory_run(&c->inventory, call);
    if (rc != 0 || c->inventory.gap_count == 0) return rc;

    /* Rule 1. An unmounted file system lacks every object, but none is lost. */
    return tier_bucket_read_marker(call, &c->cluster_dir);
}

void object_check_close(struct object_check *c)
{
    inventory_close(&c->inventory);
    manifest_close(&c->manifest);
    c->has_manifest = false;
}
