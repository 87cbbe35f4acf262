/* SyncMirror: the request waits for a round on the shard of the mirrors' coordinators. */
#include "broker/api/coordinated.h"
#include "broker/api/handlers.h"
#include "broker/mirror/sync/sync.h"

static void start(struct shard *s, struct coordinator_request *req)
{
    mirror_syncs_request(&s->host, &s->calls, req);
}

/* conn -> MIRROR_SYNC_SHARD */
bool sync_mirror_on_post(struct shard *s, struct post *post)
{
    if (post->link.kind != POST_MIRROR_SYNC) return false;

    struct coordinator_request *req = (struct coordinator_request *)(void *)post;
    if (post->is_back) {
        coordinated_on_back(s, req);
    } else {
        start(s, req);
    }
    return true;
}

uint64_t sync_mirror_turn(struct shard *s)
{
    if (s->number != MIRROR_SYNC_SHARD) return ENV_NEVER;

    uint64_t next_ms = mirror_syncs_turn(&s->host, &s->calls, s->is_current);
    struct coordinator_request *req;
    while ((req = mirror_syncs_next_finished(&s->host)) != NULL) {
        if (req->post.home == s->number) {
            coordinated_on_back(s, req);
        } else {
            env_give_back(s->env, &req->post);
        }
        next_ms = env_now_ms(s->env);
    }
    return next_ms;
}

bool handle_sync_mirror(struct shard *s, struct request *r, struct slice body)
{
    static const struct coordinated_service service = {
        .topic = "",
        .request_size = sizeof(struct coordinator_request),
        .post_kind = POST_MIRROR_SYNC,
        .start = start,
    };
    coordinated_start(s, r, body, &service,
                      &(struct coordinated_scope){.owner = MIRROR_SYNC_SHARD});
    return true;
}
