#include "broker/state/directory_users.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/zeroed.h"

#define NAME_SIZE (META_NAME_MAX + 16)

struct directory_users {
    struct partition_list partitions; /* The oldest first. */
    UT_hash_handle hh;
    char name[];
};

static struct directory_users *find(const struct shard *s, const char *topic, int32_t number,
                                    char name[NAME_SIZE])
{
    struct directory_users *found = NULL;
    (void)snprintf(name, NAME_SIZE, "%s-%d", topic, number);
    HASH_FIND_STR(s->directory_users, name, found);
    return found;
}

void directory_users_add(struct shard *s, struct partition *p)
{
    if (p->deletion.users != NULL) return;

    char name[NAME_SIZE];
    struct directory_users *users = find(s, p->topic, p->key.partition, name);
    if (users == NULL) {
        size_t size = strlen(name) + 1;
        users = zeroed(sizeof *users + size);
        memcpy(users->name, name, size);
        TAILQ_INIT(&users->partitions);
        HASH_ADD_STR(s->directory_users, name, users);
    }
    p->deletion.users = users;
    TAILQ_INSERT_TAIL(&users->partitions, p, deletion.users_link);
}

void directory_users_remove(struct shard *s, struct partition *p)
{
    struct directory_users *users = p->deletion.users;
    if (users == NULL) return;

    p->deletion.users = NULL;
    TAILQ_REMOVE(&users->partitions, p, deletion.users_link);
    if (!TAILQ_EMPTY(&users->partitions)) return;
    HASH_DEL(s->directory_users, users);
    free(users);
}

static struct partition *first_user(const struct shard *s, const char *topic, int32_t number)
{
    if (s->directory_users == NULL) return NULL;

    char name[NAME_SIZE];
    struct directory_users *users = find(s, topic, number, name);
    return users != NULL ? TAILQ_FIRST(&users->partitions) : NULL;
}

static bool holds_directory(const struct partition *p)
{
    return p->deletion.is_requested && p->state != PARTITION_FAILED;
}

bool directory_users_is_taken(const struct shard *s, const char *topic, int32_t number)
{
    const struct partition *p = first_user(s, topic, number);
    while (p != NULL && !holds_directory(p)) p = TAILQ_NEXT(p, deletion.users_link);
    return p != NULL;
}

struct partition *directory_users_next(const struct shard *s, const char *topic, int32_t number)
{
    struct partition *p = first_user(s, topic, number);
    for (; p != NULL && p->state != PARTITION_WAITING; p = TAILQ_NEXT(p, deletion.users_link)) {
        if (holds_directory(p)) return NULL;
    }
    return p;
}
