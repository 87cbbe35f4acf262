/* Chooses the data directory of a container. A volume that the user has mounted where another image
 * keeps its data is used, or the node says why not. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/text/strbuf.h"
#include "proto/config/image.h"
#include "proto/config/node_config.h"

#define OWN "/var/lib/jackdaw/data"
#define TEST_NODE "/single-node"
#define METADATA "metadata.log.dir"
#define VOLUME_ID_SIZE 64 /* The hex digits of an anonymous volume's name. */
#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

/* A mount from `top` down to `directory` is meant for the data. The first that is mounted wins. */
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

struct mount {
    char point[IMAGE_PATH_SIZE];
    bool is_users; /* Neither the container's own files nor an anonymous volume. */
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

static bool is_anonymous(const char *source)
{
    for (const char *at = source; (at = strchr(at, '/')) != NULL;) {
        if (strspn(++at, "0123456789abcdef") == VOLUME_ID_SIZE &&
            strcspn(at, "/") == VOLUME_ID_SIZE)
            return true;
    }
    return false;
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
        m.is_users = strcmp(m.point, "/") != 0 && !is_anonymous(source);
        m.is_writable = strcmp(mode, "rw") == 0;
        m.is_memory = strstr(line, " - tmpfs ") != NULL;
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

/* The broker makes the same check, but only after its controller has written to the directory. */
static bool is_kafkas(const struct volumes *v, const char *directory)
{
    static const char *const kafkas[] = {"bootstrap.checkpoint", ".kafka_cleanshutdown",
                                         "__cluster_metadata-0/quorum-state", NULL};
    static const char *const ours[] = {".jackdaw-directories", ".jackdaw-boot-mark",
                                       "offset-checkpoint", "quorum-state", NULL};
    return has_any(v, directory, kafkas) && !has_any(v, directory, ours);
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
    static const char *const names[] = {"", "meta.properties", "controller", TEST_NODE + 1};
    struct server_config *c = v->n->c;
    struct stat owner;
    if (is_kafkas(v, directory))
        return config_refuse(c,
                             "%s has the data of Apache Kafka, which stays unchanged; convert it "
                             "with `jackdaw import`, or mount a new volume to start empty",
                             directory);
    if (v->is_test_node && has_node(v, directory))
        return config_refuse(c,
                             "the container has no settings, but it has %s/meta.properties; start "
                             "it with the settings of the node that owns this data",
                             directory);
    for (size_t i = 0; i < COUNT(names) - (v->suffix[0] == '\0'); i++) {
        if (may_write(v, directory, names[i], &owner)) continue;
        if (errno == EROFS)
            return config_refuse(c, "%s is read-only; mount a writable volume there", directory);
        return config_refuse(c,
                             "user %u may not write to %s, which belongs to user %u; run `chown "
                             "-R %u` on the directory that is mounted there, or give the "
                             "container `user: \"%u\"`",
                             getuid(), directory, owner.st_uid, getuid(), owner.st_uid);
    }
    return 0;
}

/* ---- The choice. ---- */

static void copy_path(char to[IMAGE_PATH_SIZE], struct slice path)
{
    while (path.size > 1 && path.data[path.size - 1] == '/') path.size--;
    (void)snprintf(to, IMAGE_PATH_SIZE, "%.*s", (int)path.size, (const char *)path.data);
}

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
    if (config_is_set(v->n->c, "log.dir") && mount_of(v, directory)->is_users &&
        !is_within(directory, "/opt/bitnami"))
        maybe_add_candidate(v, directory, "/");
}

/* Returns the first directory on a volume of the user; NULL: there is none. */
static const char *find_volume(const struct volumes *v)
{
    for (uint32_t i = 0; i < v->candidate_count; i++) {
        const struct mount *m = v->candidates[i].mount;
        if (m->is_users && m->is_writable) return v->candidates[i].directory;
    }
    return NULL;
}

/* Data wins over an empty volume. *chosen stays if there is neither. */
static int choose(const struct volumes *v, const char **chosen)
{
    const char *found = NULL;
    for (uint32_t i = 0; i < v->candidate_count; i++) {
        const char *directory = v->candidates[i].directory;
        if (!has_data(v, directory)) continue;
        if (found != NULL)
            return config_refuse(
                v->n->c,
                "both %s and %s have data%s; remove one of the volumes, or set KAFKA_LOG_DIRS to "
                "the directory to use",
                found, directory,
                is_kafkas(v, directory) ? " (Apache Kafka's, which `jackdaw import` converts)"
                                        : "");
        found = directory;
    }
    if (found == NULL) found = find_volume(v);
    if (found != NULL) *chosen = found;
    return 0;
}

/* Returns whether a new node would write to this directory, and lose it with the container. */
static bool would_be_lost(const struct volumes *v, const char *directory)
{
    struct stat owner;
    return !mount_of(v, directory)->is_users && !has_data(v, directory) &&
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
    const char *volume = find_volume(v);
    struct slice word;
    while (config_next_word(&list, &word)) {
        copy_path(directory, word);
        if (is_kafkas(v, directory)) return check_usable(v, directory);
        if (mount_of(v, directory)->is_users) volume = NULL;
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
    if (!is_shared && !(would_be_lost(v, metadata) && mount_of(v, directory)->is_users))
        return check_usable(v, metadata);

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

static void warn_unused(const struct volumes *v, const char *directory)
{
    struct server_config *c = v->n->c;
    bool is_kept = mount_of(v, directory)->is_users;
    if (v->suffix[0] == '\0' && image_has_file(v->n, directory, TEST_NODE "/meta.properties"))
        config_note(c, "warning: %s" TEST_NODE " is not used: it belongs to a node without an ID",
                    directory);
    for (uint32_t i = 0; i < v->mount_count; i++) {
        const struct mount *m = &v->mounts[i];
        if (!m->is_users || !m->is_writable || is_used(v, m, config_text(c, METADATA)) ||
            is_used(v, m, config_text(c, node_directories_key(c))))
            continue;
        bool is_candidate = false;
        for (uint32_t j = 0; j < v->candidate_count; j++)
            is_candidate |= v->candidates[j].mount == m;
        if (!is_candidate && (is_kept || !may_be_for_data(v, m))) continue;
        config_note(c, "warning: the volume at %s is not used: the data is in %s%s", m->point,
                    directory,
                    is_kept ? ""
                            : ", which is lost with the container; to keep it, stop the node, copy "
                              "the data to the volume, and set KAFKA_LOG_DIRS to that copy");
    }
}

static int place_all(struct volumes *v)
{
    struct server_config *c = v->n->c;
    const char *roles = config_is_set(c, "process.roles") ? config_text(c, "process.roles") : "";
    bool has_metadata = config_is_set(c, METADATA);
    bool is_beside = has_metadata && node_is_combined(c);
    const char *key =
        has_metadata && strcmp(roles, "controller") == 0 ? METADATA : node_directories_key(c);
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
    int rc = config_next_word(&rest, &second) && v->suffix[0] == '\0'
                 ? check_several(v, list)
                 : place_one(v, key, directory);
    if (rc == 0 && is_beside) rc = place_metadata(v, metadata, directory);
    if (rc == 0) warn_unused(v, directory);
    return rc;
}

int image_choose_volume(const struct image_node *n, bool is_test_node)
{
    struct volumes v = {
        .n = n, .is_test_node = is_test_node, .suffix = is_test_node ? TEST_NODE : ""};
    read_mounts(&v);
    int rc = place_all(&v);
    free(v.mounts);
    return rc;
}
