#include "cli/health/mismatch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/client/command_config.h"
#include "cli/client/http_get.h"
#include "cli/doctor/tasks.h"
#include "cli/health/health.h"
#include "proto/kafka/kafka_apis.h"
#include "proto/meta/meta.h"
#include "proto/meta/meta_terms.h"
#include "proto/msg/node/describe_node.h"

#define ASK_MS 1500u /* A broker that hangs must not delay a report for long. */

struct found {
    struct pool *pool;
    enum meta_mismatch mismatch; /* That of the first broker. */
    struct i32_array brokers;
    bool is_withheld;
};

/* ---- Tasks. ---- */

/* clang-format off */
#define NODE_VERDICT(T, F, A, P, S, N)       \
    F(T, I32,  node_id,     0, ANY, 0)   \
    F(T, NSTR, mismatch,    0, ANY, NIL) \
    F(T, BOOL, is_withheld, 0, ANY, 0)
/* clang-format on */

DECLARE(NODE_VERDICT, node_verdict);
DEFINE(NODE_VERDICT, node_verdict);

static int send_verdict(int32_t id, struct slice mismatch)
{
    return task_send(&schema_node_verdict, &(struct node_verdict){id, .mismatch = mismatch});
}

static int describe_node(const char *address, bool skips_versions)
{
    struct describe_node_request q = {0};
    struct describe_node_response a = {0};
    struct wire w;
    wire_init(&w, address, ASK_MS);
    w.skips_versions = skips_versions;
    int rc = wire_call(&w, KAFKA_API_DESCRIBE_NODE, 0, &q, &a);
    if (rc == 0 && a.error_code != 0) rc = -ERR_DENIED;
    if (rc == 0) (void)send_verdict(a.node_id, a.metadata_mismatch);
    wire_close(&w);
    return rc;
}

/* A broker without metadata closes the connection at any other request, also at a login. */
static int ask_broker(const void *address)
{
    int rc = describe_node(address, false);
    if (rc == -ERR_DENIED && !command_config()->has_sasl) rc = describe_node(address, true);
    if (rc != -ERR_DENIED && rc != -ERR_INVALID) return EXIT_OK;
    return task_send(&schema_node_verdict, &(struct node_verdict){.is_withheld = true});
}

static int ask_status(const void *address)
{
    char *body = NULL;
    const char *name = NULL;
    int id = 0, code = http_get(address, "/status", ASK_MS, &body);
    json_t *status = code == 200 ? json_loads(body, 0, NULL) : NULL;
    if (json_unpack(status, "{si ss}", "node_id", &id, "metadata_mismatch", &name) == 0)
        (void)send_verdict(id, slice_of_text(name));
    json_decref(status);
    free(body);
    return EXIT_OK;
}

static void take_result(struct found *f, const struct task *t)
{
    struct node_verdict v;
    (void)task_receive(t, f->pool, &schema_node_verdict, &v);
    f->is_withheld |= v.is_withheld;
    for (enum meta_mismatch m = META_MISMATCH_NONE + 1; m < META_MISMATCH_COUNT; m++) {
        if (!slice_equal(v.mismatch, slice_of_text(meta_mismatch_name(m)))) continue;
        if (f->mismatch == META_MISMATCH_NONE) f->mismatch = m;
        if (!ids_contain(f->brokers, v.node_id)) *POOL_ADD(f->pool, f->brokers) = v.node_id;
    }
}

static void ask_all(struct found *f, const struct strings *addresses, int (*run)(const void *),
                    uint32_t timeout_ms)
{
    struct task *tasks = pool_take(f->pool, addresses->count, sizeof *tasks);
    for (size_t i = 0; i < addresses->count; i++)
        tasks[i] = (struct task){.run = run, .arg = addresses->items[i], .timeout_ms = timeout_ms};
    tasks_run(tasks, addresses->count);
    for (size_t i = 0; i < addresses->count; i++) {
        take_result(f, &tasks[i]);
        task_close(&tasks[i]);
    }
}

/* ---- The steps. ---- */

#define ADD_COMMAND(pool, m, ...) \
    (*POOL_ADD(pool, (m)->commands) = slice_of_text(pool_format(pool, __VA_ARGS__)))

/* Returns the node's first log directory as a shell word. */
static const char *dir_word(struct pool *pool, const struct node *n)
{
    struct strings dirs = {0};
    node_dirs(n, &dirs);
    const char *word = pool_word(pool, slice_of_text(dirs.count > 0 ? dirs.items[0] : n->home));
    strings_close(&dirs);
    return word;
}

/* Returns false if the broker has no readable copy of the metadata. The caller closes the image. */
static bool read_copy(const struct node *n, struct meta_image *image)
{
    char path[LOCAL_PATH_SIZE] = "";
    struct strings dirs = {0};
    node_dirs(n, &dirs);
    if (dirs.count > 0) path_of(path, "%s/" META_COPY_FILE, dirs.items[0]);
    strings_close(&dirs);
    FILE *file = fopen(path, "rb");
    if (file == NULL) return false;

    struct stat st;
    bool is_read = fstat(fileno(file), &st) == 0 && (uint64_t)st.st_size <= META_COPY_MAX_BYTES;
    if (is_read) {
        uint8_t *bytes = get_memory((size_t)st.st_size + 1);
        size_t size = fread(bytes, 1, (size_t)st.st_size, file);
        is_read = meta_snapshot_read(slice_of(bytes, size), image) == 0;
        free(bytes);
    }
    (void)fclose(file);
    return is_read;
}

/* Reads the copy of the first broker that refuses the controllers. Without one, it stays empty. */
static void read_refused_copy(const struct found *f, const struct cluster *c,
                              struct meta_image *image)
{
    for (const struct node *n = c->nodes; n < c->nodes + c->layout.brokers; n++) {
        if (ids_contain(f->brokers, n->id) && read_copy(n, image)) return;
        meta_image_close(image);
    }
}

/* Another broker's copy helps only if it continues the refused one. A broker that is behind can
 * join the controllers at any time, and `quorum recover` would then refuse its copy. */
static bool has_useful_copy(const struct found *f, const struct node *n,
                            const struct meta_image *refused)
{
    struct meta_image image = {0};
    bool is_useful = read_copy(n, &image);
    if (is_useful && !ids_contain(f->brokers, n->id) && refused->cluster_id[0] != '\0') {
        struct meta_position position = meta_position_of(refused);
        is_useful = strcmp(image.cluster_id, refused->cluster_id) == 0 &&
                    meta_relation_to(&image, &position) == META_CONTAINS;
    }
    meta_image_close(&image);
    return is_useful;
}

static const char *copy_options(const struct found *f, const struct cluster *c)
{
    struct meta_image refused = {0};
    const char *options = "";
    read_refused_copy(f, c, &refused);
    for (const struct node *n = c->nodes; n < c->nodes + c->layout.brokers; n++) {
        if (has_useful_copy(f, n, &refused))
            options = pool_format(f->pool, "%s --from-broker %s", options, dir_word(f->pool, n));
    }
    meta_image_close(&refused);
    return options;
}

static void add_local_commands(struct mismatch *m, const struct found *f, const struct cluster *c)
{
    struct pool *pool = f->pool;
    const struct node *first = &c->nodes[c->layout.brokers], *end = c->nodes + c->node_count;
    const char *where = pool_word(pool, slice_of_text(c->dir));
    ADD_COMMAND(pool, m, "jackdaw down --dir %s", where);
    ADD_COMMAND(pool, m, "jackdaw quorum recover %s/server.properties%s --yes",
                pool_word(pool, slice_of_text(first->home)), copy_options(f, c));
    for (const struct node *n = first + 1; n < end; n++)
        ADD_COMMAND(pool, m, "mv %s %s.old-$(date +%%s)", dir_word(pool, n), dir_word(pool, n));
    ADD_COMMAND(pool, m, "jackdaw up --dir %s", where);
    for (const struct node *n = first + 1; n < end; n++)
        ADD_COMMAND(pool, m, "jackdaw quorum add %d@%s --from %s --dir %s", n->id, n->address,
                    dir_word(pool, n), where);
}

#define ADVICE                                                                                \
    "The brokers have deleted nothing. If the controllers' current directories still exist, " \
    "start the controllers on those. Otherwise recover the quorum"
#define INSTALLED_ADVICE                                                                         \
    ADVICE " (docs/operations/lost-quorum.md): stop all controllers, run the following on "      \
           "one of them, and start it. Then empty the directories of the others, add each with " \
           "`jackdaw quorum add`, and start the brokers that exit. If none of these brokers is " \
           "on that host, fetch " META_COPY_FILE " from their log.dirs, and pass those files:"
#define INSTALLED_COMMAND \
    "sudo -u jackdaw jackdaw quorum recover /etc/jackdaw/controller.properties%s --yes"

static int by_id(const void *a, const void *b)
{
    return ORDER(*(const int32_t *)a, *(const int32_t *)b);
}

struct mismatch *mismatch_detect(struct pool *pool, const struct strings *addresses,
                                 const char *http, const struct cluster *local, uint32_t timeout_ms)
{
    struct found f = {.pool = pool};
    struct strings nodes = {0};
    ask_all(&f, addresses, ask_broker, timeout_ms);
    if (f.is_withheld && http != NULL) strings_list(&nodes, http);
    for (size_t i = 0; f.is_withheld && http == NULL && i < local->node_count; i++) {
        const struct node *n = &local->nodes[i];
        if (n->is_broker && n->http_address[0] != '\0') strings_add(&nodes, n->http_address);
    }
    ask_all(&f, &nodes, ask_status, timeout_ms);
    strings_close(&nodes);
    if (f.mismatch == META_MISMATCH_NONE) return NULL;

    bool is_local = local->node_count > (size_t)local->layout.brokers;
    struct mismatch *m = pool_take(pool, 1, sizeof *m);
    LIST_SORT(f.brokers, by_id);
    *m = (struct mismatch){.mismatch = slice_of_text(meta_mismatch_name(f.mismatch)),
                           .cause = slice_of_text(meta_mismatch_cause(f.mismatch)),
                           .brokers = f.brokers,
                           .advice = slice_of_text(is_local ? ADVICE ":" : INSTALLED_ADVICE)};
    if (is_local)
        add_local_commands(m, &f, local);
    else
        ADD_COMMAND(pool, m, INSTALLED_COMMAND,
                    f.mismatch != META_MISMATCH_EPOCHS ? " --from-broker /var/lib/jackdaw/broker"
                                                       : "");
    return m;
}
