/* Chooses the data directory of a container. A volume that the user has mounted where another image
 * keeps its data is used, or the node says why not. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/text/strbuf.h"
#include "proto/config/image.h"
#include "proto/config/node_config.h"
#include "proto/config/properties.h"

#define OWN "/var/lib/jackdaw/data"
#define TEST_NODE "/single-node"
#define METADATA "metadata.log.dir"
#define NEW_DISK_FILE "jackdaw-new-disk" /* As in broker/controller_link/state.h. */
#define DATA_RECORD ".data-of-node-%d"
#define ID_SIZE 64 /* The hex digits of an anonymous volume's name, and of a container's ID. */
#define SHORT_ID_SIZE 12
#define SEARCH_DEPTH 4
#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

/* A mount from `top` down to `directory` is meant for the data. Among equals, the first wins. */
static const struct {
    const char *directory, *top;
} places[] = {
    {OWN, OWN},
    {"/bitnami/kafka/data", "/bitnami"},
    {"/var/lib/kafka/data", "/var/lib/kafka"},
    {"/tmp/kraft-combined-logs", "/tmp/kraft-combined-logs"},
    {"/tmp/kraft-broker-logs", "/tmp/kraft-broker-logs"},
    {"/tmp/kraft-controller-logs", "/tmp/kraft-controller-logs"},
    {"/tmp/kafka-logs", "/tmp/kafka-logs"},
    /* The image's anonymous volume hides data/ of this mount. */
    {"/var/lib/jackdaw/volume", "/var/lib/jackdaw"},
};

/* How likely a mount is to outlive the container. The image has a volume only at OWN, so the user
 * has made every other mount. A wrong guess about a host path therefore never rules one out. */
enum rank {
    RANK_NONE,      /* The container's own files, or the image's anonymous volume. */
    RANK_TEMPORARY, /* A tmpfs, or another volume that looks anonymous. */
    RANK_OWN,       /* At OWN. It may be an anonymous volume of an unknown engine. */
    RANK_VOLUME,
};

struct mount {
    char point[IMAGE_PATH_SIZE];
    enum rank rank;
    bool is_writable, is_memory;
};

struct candidate {
    char directory[IMAGE_PATH_SIZE];
    const struct mount *mount;
};

struct volumes {
    const struct image_node *n;
    bool is_test_node;  /* For lack of settings, and not by single-node.properties. */
    const char *suffix; /* TEST_NODE or "". */
    char container[SHORT_ID_SIZE + 1];
    uint32_t mount_count;
    struct mount *mounts;
    uint32_t candidate_count;
    struct candidate candidates[COUNT(places) + 1]; /* The first is OWN. */
};

/* ---- Mounts. ---- */

static bool is_within(const char *path, const char *directory)
{
    size_t size = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
    return strncmp(path, directory, size) == 0 && (path[size] == '\0' || path[size] == '/');
}

/* Returns the ID if `path` ends in `before`, an ID and `after`; otherwise NULL. */
static const char *find_final_id(const char *path, const char *before, const char *after)
{
    size_t size = strlen(path), tail = ID_SIZE + strlen(after);
    if (size < strlen(before) + tail) return NULL;
    const char *id = path + size - tail;
    bool matches = strncmp(id - strlen(before), before, strlen(before)) == 0 &&
                   strspn(id, "0123456789abcdef") == ID_SIZE && strcmp(id + ID_SIZE, after) == 0;
    return matches ? id : NULL;
}

/* As Docker and Podman name it. */
static bool is_anonymous(const char *source)
{
    return find_final_id(source, "/", "/_data") != NULL;
}

static enum rank rank_of(const struct mount *m, const char *source)
{
    if (strcmp(m->point, "/") == 0) return RANK_NONE;
    if (m->is_memory) return RANK_TEMPORARY;
    if (strcmp(m->point, OWN) != 0) return is_anonymous(source) ? RANK_TEMPORARY : RANK_VOLUME;
    /* The second form is that of an image's volume under Kubernetes with containerd. */
    bool is_images = is_anonymous(source) || find_final_id(source, "/volumes/", "") != NULL;
    return is_images ? RANK_NONE : RANK_OWN;
}

static bool is_kept(const struct mount *m)
{
    return m->rank >= RANK_OWN;
}

/* The kernel writes a blank as \040. */
static void unescape(char *text)
{
    char *to = text;
    for (; *text != '\0'; text++) {
        bool is_escape = text[0] == '\\' && strspn(text + 1, "01234567") >= 3;
        if (is_escape)
            *to++ = (char)((text[1] - '0') << 6 | (text[2] - '0') << 3 | (text[3] - '0'));
        else
            *to++ = *text;
        if (is_escape) text += 3;
    }
    *to = '\0';
}

static void read_mounts(struct volumes *v)
{
    char path[IMAGE_PATH_SIZE], source[IMAGE_PATH_SIZE], mode[3], *line = NULL;
    size_t capacity = 0;
    image_path(v->n, slice_of_text("/proc/self"), "mountinfo", path);
    FILE *file = fopen(path, "re");
    if (file == NULL) return;

    while (getline(&line, &capacity, file) > 0) {
        struct mount m = {0};
        _Static_assert(IMAGE_PATH_SIZE == 1024, "the widths of the format");
        if (sscanf(line, "%*s %*s %*s %1023s %1023s %2s", source, m.point, mode) != 3) continue;
        unescape(m.point);
        m.is_writable = strcmp(mode, "rw") == 0;
        /* A subdirectory of a tmpfs belongs to the host. */
        m.is_memory = strstr(line, " - tmpfs ") != NULL && strcmp(source, "/") == 0;
        m.rank = rank_of(&m, source);
        const char *id = find_final_id(source, "/containers/", "/hostname");
        if (id != NULL && strcmp(m.point, "/etc/hostname") == 0)
            memcpy(v->container, id, SHORT_ID_SIZE);
        v->mounts = grow_exactly(v->mounts, v->mount_count + 1, sizeof *v->mounts);
        v->mounts[v->mount_count++] = m;
    }
    free(line);
    (void)fclose(file);
}

static const struct mount *mount_of(const struct volumes *v, const char *path)
{
    static const struct mount container = {.point = "/"};
    const struct mount *found = &container;
    for (uint32_t i = 0; i < v->mount_count; i++) {
        const struct mount *m = &v->mounts[i];
        if (is_within(path, m->point) && strlen(m->point) >= strlen(found->point)) found = m;
    }
    return found;
}

/* ---- What a directory contains. ---- */

static bool has_any(const struct volumes *v, const char *directory, const char *const *names)
{
    while (*names != NULL && !image_has_file(v->n, directory, *names)) names++;
    return *names != NULL;
}

struct identity {
    long long node_id; /* -1: there is none. */
    bool has_broker_id;
};

static int take_identity(void *arg, const char *key, const char *value)
{
    struct identity *identity = arg;
    if (strcmp(key, "node.id") == 0) identity->node_id = atoll(value);
    identity->has_broker_id |= strcmp(key, "broker.id") == 0;
    return 0;
}

static struct identity read_identity(const struct volumes *v, const char *directory)
{
    char path[IMAGE_PATH_SIZE], why[PROPERTIES_WHY_SIZE];
    struct identity identity = {.node_id = -1};
    uint32_t line;
    image_path(v->n, slice_of_text(directory), "meta.properties", path);
    int rc = properties_read(path, take_identity, &identity, &line, why);
    return rc == 0 ? identity : (struct identity){.node_id = -1};
}

/* Kafka with KRaft and all releases of Jackdaw write node.id. */
static bool is_for_zookeeper(const struct volumes *v, const char *directory)
{
    struct identity identity = read_identity(v, directory);
    return identity.has_broker_id && identity.node_id < 0;
}

static const char *advice_for_kafkas(const struct volumes *v, const char *directory)
{
    return is_for_zookeeper(v, directory)
               ? "run that Kafka with its ZooKeeper, and copy the topics with `jackdaw mirror` "
                 "(docs/moving.md)"
               : "convert it with `jackdaw import`";
}

/* The broker makes the same check, but only after its controller has written to the directory. */
static bool is_kafkas(const struct volumes *v, const char *directory)
{
    static const char *const kafkas[] = {"bootstrap.checkpoint", ".kafka_cleanshutdown",
                                         "__cluster_metadata-0/quorum-state", NULL};
    static const char *const ours[] = {".jackdaw-directories", ".jackdaw-boot-mark",
                                       "offset-checkpoint", "quorum-state", NULL};
    return !has_any(v, directory, ours) &&
           (has_any(v, directory, kafkas) || is_for_zookeeper(v, directory));
}

static bool has_node(const struct volumes *v, const char *directory)
{
    static const char *const names[] = {"meta.properties", "controller/meta.properties",
                                        ".jackdaw-directories", NULL};
    return has_any(v, directory, names) || is_kafkas(v, directory);
}

static bool has_data(const struct volumes *v, const char *directory)
{
    char inner[IMAGE_PATH_SIZE + sizeof TEST_NODE];
    (void)snprintf(inner, sizeof inner, "%s%s", directory, v->suffix);
    return has_node(v, directory) || has_node(v, inner);
}

/* Returns whether this user may write the file or, if it is missing, create it. Otherwise `owner`
 * describes what is in the way. */
static bool may_write(const struct volumes *v, const char *directory, const char *name,
                      struct stat *owner)
{
    char path[IMAGE_PATH_SIZE];
    image_path(v->n, slice_of_text(directory), name, path);
    for (char *slash; stat(path, owner) != 0; slash[slash == path] = '\0') {
        slash = strrchr(path, '/');
        if (slash == NULL) return true; /* A relative path: the daemon reports it. */
    }
    return access(path, W_OK) == 0;
}

static int check_usable(const struct volumes *v, const char *directory)
{
    static const char *const names[] = {"", "meta.properties", "controller", &TEST_NODE[1]};
    struct server_config *c = v->n->c;
    struct stat owner;
    if (is_kafkas(v, directory))
        return config_refuse(c,
                             "%s has the data of Apache Kafka, which stays unchanged; mount a "
                             "new volume. To keep the data, %s",
                             directory, advice_for_kafkas(v, directory));
    if (v->is_test_node && has_node(v, directory))
        return config_refuse(c,
                             "the container has no settings, but it has %s/meta.properties; start "
                             "it with the settings of the node that owns this data",
                             directory);
    for (size_t i = 0; i < COUNT(names) - (v->suffix[0] == '\0'); i++) {
        if (may_write(v, directory, names[i], &owner)) continue;
        if (errno == EROFS)
            return config_refuse(c, "%s is read-only; mount a writable volume there", directory);
        if (strcmp(mount_of(v, directory)->point, "/") == 0)
            return config_refuse(c,
                                 "user %u may not write to %s, which is on no volume; remove the "
                                 "setting that names it, and mount a volume at " OWN,
                                 getuid(), directory);
        return config_refuse(c,
                             "user %u may not write to %s, which belongs to user %u; run `chown "
                             "-R %u` on the directory that is mounted there, or give the "
                             "container `user: \"%u\"`",
                             getuid(), directory, owner.st_uid, getuid(), owner.st_uid);
    }
    return 0;
}

/* ---- Data elsewhere on a volume. ---- */

static void copy_path(char to[IMAGE_PATH_SIZE], struct slice path)
{
    while (path.size > 1 && path.data[path.size - 1] == '/') path.size--;
    (void)snprintf(to, IMAGE_PATH_SIZE, "%.*s", (int)path.size, (const char *)path.data);
}

struct search {
    const struct mount *mount;
    bool is_for_controller;
    const char *other; /* The directory of this node's other role, or "". */
    char path[IMAGE_PATH_SIZE];
};

static bool is_wanted(const struct volumes *v, const struct search *s)
{
    return read_identity(v, s->path).node_id == image_node_id(v->n) &&
           image_has_file(v->n, s->path, "quorum-state") == s->is_for_controller &&
           strcmp(s->path, s->other) != 0 && !is_kafkas(v, s->path);
}

/* Returns whether this node has a directory at or below s->path, which then names it. */
static bool find_node(const struct volumes *v, struct search *s, unsigned depth)
{
    size_t size = strlen(s->path);
    bool is_test_nodes = strcmp(strrchr(s->path, '/'), TEST_NODE) == 0;
    if (mount_of(v, s->path) != s->mount) return false;
    if (is_test_nodes == (v->suffix[0] != '\0') && is_wanted(v, s)) return true;
    if (is_test_nodes || depth == SEARCH_DEPTH) return false;

    char path[IMAGE_PATH_SIZE];
    image_path(v->n, slice_of_text(s->path), "", path);
    DIR *list = opendir(path);
    if (list == NULL) return false;
    bool is_found = false;
    for (const struct dirent *e; !is_found && (e = readdir(list)) != NULL;) {
        if (e->d_name[0] == '.' || (e->d_type != DT_DIR && e->d_type != DT_UNKNOWN)) continue;
        size_t room = sizeof s->path - size;
        is_found = (size_t)snprintf(s->path + size, room, "/%s", e->d_name) < room &&
                   find_node(v, s, depth + 1);
    }
    (void)closedir(list);
    if (!is_found) s->path[size] = '\0';
    return is_found;
}

/* If a volume is later mounted at /var/lib/jackdaw, the image's own volume hides its data/. So an
 * empty file beside data/ says which node uses it. */
static void maybe_record_data(const struct volumes *v, const char *directory)
{
    const struct mount *m = mount_of(v, directory);
    char name[32], path[IMAGE_PATH_SIZE];
    if (m->rank == RANK_NONE || !is_within(directory + strlen(m->point), "/data")) return;

    (void)snprintf(name, sizeof name, DATA_RECORD, image_node_id(v->n));
    image_path(v->n, slice_of_text(m->point), name, path);
    /* A user who may not create this file cannot start empty on that volume either. */
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd >= 0) (void)close(fd);
}

/* Refuses an empty directory if the node's data is elsewhere on the same volume. The node does not
 * switch to that data, which may be an old copy, or belong to a node of another cluster. */
static int check_not_moved(const struct volumes *v, const char *directory, bool is_for_controller,
                           const char *other)
{
    struct search s = {mount_of(v, directory), is_for_controller, other, ""};
    char own[IMAGE_PATH_SIZE + sizeof TEST_NODE], record[32];
    int32_t id = image_node_id(v->n);
    (void)snprintf(own, sizeof own, "%s%s", directory, v->suffix);
    if (id < 0 || s.mount->rank == RANK_NONE || has_node(v, own) ||
        image_has_file(v->n, own, NEW_DISK_FILE))
        return 0;

    (void)snprintf(record, sizeof record, DATA_RECORD, id);
    if (strcmp(s.mount->point, "/var/lib/jackdaw") == 0 &&
        image_has_file(v->n, s.mount->point, record))
        return config_refuse(v->n->c,
                             "the volume at /var/lib/jackdaw has the data of node %d in data/, "
                             "which the mount at " OWN " hides; mount it at /var/lib/kafka. To "
                             "start empty, create the file %s/" NEW_DISK_FILE,
                             id, own);
    copy_path(s.path, slice_of_text(s.mount->point));
    if (!find_node(v, &s, 0)) return 0;
    return config_refuse(v->n->c,
                         "%s has no data, but %s on the same volume has that of node %d; %s. To "
                         "start empty, create the file %s/" NEW_DISK_FILE,
                         own, s.path, id,
                         v->suffix[0] != '\0' ? "mount the volume at its earlier path"
                         : is_for_controller  ? "set KAFKA_METADATA_LOG_DIR to that directory"
                                              : "set KAFKA_LOG_DIRS to that directory",
                         own);
}

/* An empty directory beside one with data is a new disk. */
static int check_none_moved(const struct volumes *v, const char *list, bool is_for_controller,
                            const char *other)
{
    char directory[IMAGE_PATH_SIZE];
    struct slice word;
    for (const char *rest = list; config_next_word(&rest, &word);) {
        copy_path(directory, word);
        if (has_node(v, directory)) return 0;
    }
    while (config_next_word(&list, &word)) {
        copy_path(directory, word);
        if (check_not_moved(v, directory, is_for_controller, other) != 0) return -ERR_INVALID;
    }
    return 0;
}

/* ---- The choice. ---- */

static void maybe_add_candidate(struct volumes *v, const char *directory, const char *top)
{
    const struct mount *m = mount_of(v, directory);
    bool is_own = v->candidate_count == 0;
    if (!is_own && !is_within(m->point, top)) return;
    /* The volume may have been mounted at the data directory itself before. */
    if (!is_own && !has_data(v, directory) && has_data(v, m->point)) directory = m->point;
    for (uint32_t i = 0; i < v->candidate_count; i++) {
        if (strcmp(v->candidates[i].directory, directory) == 0) return;
    }
    CHECK(v->candidate_count < COUNT(v->candidates));
    struct candidate *added = &v->candidates[v->candidate_count++];
    copy_path(added->directory, slice_of_text(directory));
    added->mount = m;
}

/* `metadata` is the controller's own directory, or "". */
static void find_candidates(struct volumes *v, const char *metadata)
{
    for (size_t i = 0; i < COUNT(places); i++) {
        bool is_taken = i > 0 && strcmp(places[i].directory, metadata) == 0;
        if (!is_taken) maybe_add_candidate(v, places[i].directory, places[i].top);
    }
    /* The image's log.dirs overrides the user's log.dir. In Bitnami's image, it has text logs. */
    char directory[IMAGE_PATH_SIZE];
    copy_path(directory, slice_of_text(config_text(v->n->c, "log.dir")));
    if (config_is_set(v->n->c, "log.dir") && mount_of(v, directory)->rank != RANK_NONE &&
        !is_within(directory, "/opt/bitnami"))
        maybe_add_candidate(v, directory, "/");
}

/* Returns the directory on the best mount that outranks `rank`; NULL: there is none. */
static const char *find_volume(const struct volumes *v, enum rank rank)
{
    const char *best = NULL;
    for (uint32_t i = 0; i < v->candidate_count; i++) {
        const struct mount *m = v->candidates[i].mount;
        if (m->rank <= rank || !m->is_writable) continue;
        best = v->candidates[i].directory;
        rank = m->rank;
    }
    return best;
}

/* Data wins over an empty volume. *chosen stays if there is neither. */
static int choose(const struct volumes *v, const char **chosen)
{
    const char *found = NULL;
    for (uint32_t i = 0; i < v->candidate_count; i++) {
        const char *directory = v->candidates[i].directory;
        if (!has_data(v, directory)) continue;
        if (found != NULL && is_kafkas(v, directory))
            return config_refuse(v->n->c,
                                 "both %s and %s have data; remove one of the volumes, or set "
                                 "KAFKA_LOG_DIRS. The second has the data of Apache Kafka; %s",
                                 found, directory, advice_for_kafkas(v, directory));
        if (found != NULL)
            return config_refuse(v->n->c,
                                 "both %s and %s have data; remove one of the volumes, or set "
                                 "KAFKA_LOG_DIRS to the directory to use",
                                 found, directory);
        found = directory;
    }
    if (found == NULL) found = find_volume(v, mount_of(v, *chosen)->rank);
    if (found != NULL) *chosen = found;
    return 0;
}

/* Returns whether a new node would write to this directory, and lose it with the container. */
static bool would_be_lost(const struct volumes *v, const char *directory)
{
    struct stat owner;
    return !is_kept(mount_of(v, directory)) && !has_data(v, directory) &&
           may_write(v, directory, "", &owner);
}

/* Earlier releases did not read the files of other images, so the data may be in OWN. */
static bool is_from_other_image(const struct server_value *value)
{
    return value != NULL &&
           (strstr(value->origin, "/bitnami/kafka/config/server.properties:") != NULL ||
            strstr(value->origin, "/mnt/shared/config/server.properties:") != NULL);
}

static int place_one(struct volumes *v, const char *key, char directory[IMAGE_PATH_SIZE])
{
    struct server_config *c = v->n->c;
    const struct server_value *value = config_find(c, NULL, NULL, key);
    bool is_default = strcmp(directory, OWN) == 0 && value != NULL && value->origin[0] == '/';
    bool is_new_file = is_from_other_image(value) && has_data(v, OWN);
    const char *chosen = directory;
    /* A directory that cannot be read may have data. */
    char own[IMAGE_PATH_SIZE];
    image_path(v->n, slice_of_text(OWN), "", own);
    if (is_default && access(own, X_OK) != 0 && errno == EACCES) return check_usable(v, OWN);

    if ((is_default || is_new_file || would_be_lost(v, directory)) && choose(v, &chosen) != 0)
        return -ERR_INVALID;
    if (check_usable(v, chosen) != 0) return -ERR_INVALID;
    if (strcmp(chosen, directory) != 0) {
        config_note(c, "the data is in %s, on the volume at %s, and not in %s", chosen,
                    mount_of(v, chosen)->point, directory);
        copy_path(directory, slice_of_text(chosen));
    } else if (v->suffix[0] == '\0') {
        return 0;
    }
    char text[IMAGE_PATH_SIZE + sizeof TEST_NODE];
    (void)snprintf(text, sizeof text, "%s%s", directory, v->suffix);
    image_set(v->n, strcmp(key, METADATA) == 0 ? METADATA : "log.dirs", text);
    return 0;
}

/* One of several directories may be a failed disk, so only a forgotten volume is refused. */
static int check_several(const struct volumes *v, const char *list)
{
    char directory[IMAGE_PATH_SIZE], lost[IMAGE_PATH_SIZE] = "";
    const char *volume = find_volume(v, RANK_TEMPORARY);
    struct slice word;
    while (config_next_word(&list, &word)) {
        copy_path(directory, word);
        if (is_kafkas(v, directory)) return check_usable(v, directory);
        if (is_kept(mount_of(v, directory))) volume = NULL;
        if (would_be_lost(v, directory)) copy_path(lost, word);
    }
    if (volume == NULL || lost[0] == '\0') return 0;
    return config_refuse(v->n->c,
                         "log.dirs names %s, which is lost with the container, and nothing on the "
                         "volume at %s; set KAFKA_LOG_DIRS=%s",
                         lost, mount_of(v, volume)->point, volume);
}

/* The controller of a combined node has a subdirectory of the broker's, unless it has its own. */
static int place_metadata(const struct volumes *v, const char *metadata, const char *directory)
{
    bool is_shared = strcmp(metadata, directory) == 0;
    bool is_worse = mount_of(v, metadata)->rank < mount_of(v, directory)->rank;
    if (!is_shared && !(is_worse && would_be_lost(v, metadata)))
        return check_usable(v, metadata) != 0 ? -ERR_INVALID
                                              : check_not_moved(v, metadata, true, directory);

    config_note(v->n->c, "the metadata is in %s%s/controller, and not in %s", directory, v->suffix,
                metadata);
    image_set(v->n, METADATA, "");
    return 0;
}

/* ---- Volumes that are not used. ---- */

static bool is_used(const struct volumes *v, const struct mount *m, const char *list)
{
    char directory[IMAGE_PATH_SIZE];
    struct slice word;
    while (list != NULL && config_next_word(&list, &word)) {
        copy_path(directory, word);
        if (mount_of(v, directory) == m) return true;
    }
    return false;
}

static bool may_be_for_data(const struct volumes *v, const struct mount *m)
{
    static const char *const others[] = {"/proc", "/sys", "/dev", "/etc", "/run", "/usr"};
    for (size_t i = 0; i < COUNT(others); i++) {
        if (is_within(m->point, others[i])) return false;
    }
    return !m->is_memory && strstr(m->point, "/config") == NULL &&
           image_has_file(v->n, m->point, ".");
}

/* `target` is the directory on the unused volume that the node would take; NULL: there is none. */
static void warn_of_loss(const struct volumes *v, const char *directory, const struct mount *unused,
                         const char *target)
{
    const struct mount *m = mount_of(v, directory);
    const char *to = target != NULL ? target : unused->point;
    char text[4 * IMAGE_PATH_SIZE];
    struct strbuf advice = {.to = text, .size = sizeof text};
    /* --volumes-from shows neither the container's own files nor its tmpfs. */
    if (strcmp(m->point, "/") == 0 || m->is_memory || has_data(v, to)) {
        strbuf_printf(&advice, "copy the data to an empty directory on the volume, and set "
                               "KAFKA_LOG_DIRS to that copy");
    } else {
        strbuf_printf(&advice,
                      "run `docker run --rm --user %u:%u --volumes-from %s jackdaw:local "
                      "sh -c 'mkdir -p \"%s\" && cp -R \"%s/.\" \"%s\"'`%s before you replace the "
                      "container",
                      getuid(), getgid(), v->container, to, directory, to,
                      target != NULL ? "" : ", and mount the volume at " OWN);
    }
    config_note(v->n->c,
                "warning: the volume at %s is not used: the data is in %s, which is lost with the "
                "container; to keep it, stop the node, and %s",
                unused->point, directory, text);
}

static void warn_unused(const struct volumes *v, const char *directory)
{
    struct server_config *c = v->n->c;
    const struct mount *used = mount_of(v, directory);
    if (v->suffix[0] == '\0' && image_has_file(v->n, directory, TEST_NODE "/meta.properties"))
        config_note(c, "warning: %s" TEST_NODE " is not used: it belongs to a node without an ID",
                    directory);
    for (uint32_t i = 0; i < v->mount_count; i++) {
        const struct mount *m = &v->mounts[i];
        bool is_better = is_kept(m) || (m->rank > used->rank && !m->is_memory);
        if (!is_better || !m->is_writable || is_used(v, m, config_text(c, METADATA)) ||
            is_used(v, m, config_text(c, node_directories_key(c))))
            continue;
        const char *target = NULL;
        for (uint32_t j = 0; j < v->candidate_count && target == NULL; j++) {
            if (v->candidates[j].mount == m) target = v->candidates[j].directory;
        }
        if (target == NULL && (is_kept(used) || !may_be_for_data(v, m))) continue;
        if (is_kept(used))
            config_note(c, "warning: the volume at %s is not used: the data is in %s", m->point,
                        directory);
        else
            warn_of_loss(v, directory, m, target);
    }
}

static int place_all(struct volumes *v)
{
    struct server_config *c = v->n->c;
    const char *roles = config_is_set(c, "process.roles") ? config_text(c, "process.roles") : "";
    bool has_metadata = config_is_set(c, METADATA);
    bool is_beside = has_metadata && node_is_combined(c);
    bool is_controller = strcmp(roles, "controller") == 0;
    const char *key = has_metadata && is_controller ? METADATA : node_directories_key(c);
    const char *list = config_text(c, key), *rest = list;
    char directory[IMAGE_PATH_SIZE], metadata[IMAGE_PATH_SIZE] = "";
    struct slice first, second;
    if (!config_next_word(&rest, &first) || first.size >= IMAGE_PATH_SIZE / 2) return 0;

    copy_path(directory, first);
    if (strcmp(directory, OWN TEST_NODE) == 0) {
        v->suffix = TEST_NODE;
        copy_path(directory, slice_of_text(OWN));
    }
    if (is_beside) copy_path(metadata, slice_of_text(config_text(c, METADATA)));
    find_candidates(v, is_beside && image_has_file(v->n, metadata, "quorum-state") ? metadata : "");
    bool is_several = config_next_word(&rest, &second) && v->suffix[0] == '\0';
    int rc = is_several ? check_several(v, list) : place_one(v, key, directory);
    if (rc == 0)
        rc = is_several ? check_none_moved(v, list, is_controller, metadata)
                        : check_not_moved(v, directory, is_controller, metadata);
    if (rc == 0 && is_beside) rc = place_metadata(v, metadata, directory);
    if (rc != 0) return rc;

    maybe_record_data(v, directory);
    warn_unused(v, directory);
    return 0;
}

int image_choose_volume(const struct image_node *n, bool is_test_node)
{
    struct volumes v = {.n = n,
                        .is_test_node = is_test_node,
                        .suffix = is_test_node ? TEST_NODE : "",
                        .container = "CONTAINER"};
    read_mounts(&v);
    int rc = place_all(&v);
    free(v.mounts);
    return rc;
}
