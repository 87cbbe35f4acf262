#include "common/store/store_dir.h"

#include <stdio.h>

#include "common/base/zeroed.h"

#define ID_SIZE 33
#define ID_CHARACTERS "0123456789abcdef"
#define CREATE_ATTEMPTS_MAX 16
#define COPY_STEP_BYTES (1024 * 1024)

struct store_dir {
    struct store store;
    struct count next_id;
};

struct path {
    char text[FS_PATH_MAX];
};

_Static_assert(STORE_URL_SIZE + STORE_KEY_SIZE + ID_SIZE + 2 <= FS_PATH_MAX, "every path fits");

static const char *root_of(const struct store_call *c)
{
    return c->store->url + strlen("file://");
}

/* With an `id`, it returns the path of that upload. */
static struct path path_of(const struct store_call *c, const char *key, const char *id)
{
    struct path p;
    int size = snprintf(p.text, sizeof p.text, "%s/%s%s%.*s", root_of(c), key,
                        id == NULL ? "" : "~", ID_SIZE, id == NULL ? "" : id);
    CHECK(size > 0 && (size_t)size < sizeof p.text);
    return p;
}

/* Shortens the path to its directory. Returns false if it is the root already. */
static bool go_up(const struct store_call *c, struct path *p)
{
    char *slash = strrchr(p->text + strlen(root_of(c)), '/');
    if (slash != NULL) *slash = '\0';
    return slash != NULL;
}

/* Converts an error of fs.h. */
static int explain(struct store_call *c, int rc)
{
    struct fs_space space;
    if (rc == 0) return 0;
    if (rc == -ERR_ABSENT) {
        int root_rc = c->fs->ops->space(c->fs, root_of(c), &space);
        if (root_rc == 0) return store_fail(c->cause, rc, "no such file");
        if (root_rc == -ERR_ABSENT)
            return store_fail(c->cause, -ERR_DENIED,
                              "the store's directory does not exist; create or mount it");
        rc = root_rc;
    }
    if (rc == -ERR_AGAIN) return store_fail(c->cause, rc, "the request is cancelled");
    return store_fail(c->cause, rc == -ERR_DENIED ? rc : -ERR_AGAIN, "%s", err_text(rc));
}

/* ---- Writing ---- */

static int make_parents(struct store_call *c, const char *key)
{
    struct path p = path_of(c, key, NULL);
    int rc = 0;
    char *slash = p.text + strlen(root_of(c));
    while (rc == 0 && (slash = strchr(slash + 1, '/')) != NULL) {
        *slash = '\0';
        rc = c->fs->ops->mkdir(c->fs, p.text);
        *slash = '/';
    }
    return rc;
}

/* Another host may choose the same name, or remove a directory that is still empty. */
static int create(struct store_call *c, const char *key, char id[ID_SIZE], struct file **out)
{
    struct store_dir *d = (struct store_dir *)c->store;
    int rc = -ERR_EXISTS;
    for (int i = 0; i < CREATE_ATTEMPTS_MAX && (rc == -ERR_EXISTS || rc == -ERR_ABSENT); i++) {
        rc = rc == -ERR_ABSENT ? make_parents(c, key) : 0;
        if (rc != 0) continue;
        (void)snprintf(id, ID_SIZE, "%llx%08x", (unsigned long long)c->fs->ops->wall_ms(c->fs),
                       (uint32_t)count_add(&d->next_id, 1));
        rc = c->fs->ops->open(c->fs, path_of(c, key, id).text, FS_WRITE | FS_CREATE | FS_EXCL, out);
    }
    return rc;
}

static int write_at(struct store_call *c, struct file *file, uint64_t at, struct slice bytes)
{
    struct iovec iov = {.iov_len = bytes.size};
    memcpy(&iov.iov_base, &bytes.data, sizeof bytes.data); /* An iovec has no const. */
    return bytes.size == 0 ? 0 : c->fs->ops->pwritev(c->fs, file, &iov, 1, at);
}

/* Closes the file, after a sync if `rc` is 0. The page cache is left to the local logs. */
static int finish(struct store_call *c, struct file *file, uint64_t at, uint64_t size, int rc)
{
    if (rc == 0) rc = c->fs->ops->sync(c->fs, file);
    if (rc == 0 && size > 0) c->fs->ops->uncache(c->fs, file, at, size);
    c->fs->ops->close(c->fs, file);
    return rc;
}

/* Every level is synced, because the writer that has created one may not have synced it yet. */
static int publish(struct store_call *c, const char *key, const char *id)
{
    struct path p = path_of(c, key, NULL);
    int rc = c->fs->ops->rename(c->fs, path_of(c, key, id).text, p.text);
    while (rc == 0 && go_up(c, &p)) rc = c->fs->ops->sync_dir(c->fs, p.text);
    return rc;
}

/* Removes the empty directories above a removed file, and syncs the first one that stays. */
static int prune(struct store_call *c, struct path p)
{
    while (go_up(c, &p) && strcmp(p.text, root_of(c)) != 0) {
        int rc = c->fs->ops->rmdir(c->fs, p.text);
        if (rc != 0 && rc != -ERR_ABSENT && c->fs->ops->sync_dir(c->fs, p.text) == 0) return 0;
    }
    return c->fs->ops->sync_dir(c->fs, root_of(c));
}

static int discard(struct store_call *c, const char *key, const char *id)
{
    struct path p = path_of(c, key, id);
    int rc = c->fs->ops->unlink(c->fs, p.text);
    return rc != 0 ? rc : prune(c, p);
}

/* Ends a put or a copy whose temporary file is closed. */
static int publish_or_discard(struct store_call *c, const char *key, const char *id, int rc)
{
    if (rc == 0) rc = publish(c, key, id);
    if (rc != 0) (void)discard(c, key, id);
    return rc;
}

/* A writer's file or directory was removed by another one, who took it for an orphan. */
static int explain_write(struct store_call *c, int rc)
{
    rc = explain(c, rc);
    return rc == -ERR_ABSENT ? -ERR_AGAIN : rc;
}

static int dir_put(struct store_call *c, const char *key, struct slice bytes)
{
    char id[ID_SIZE];
    struct file *file = NULL;
    int rc = create(c, key, id, &file);
    if (rc != 0) return explain_write(c, rc);

    rc = finish(c, file, 0, bytes.size, write_at(c, file, 0, bytes));
    return explain_write(c, publish_or_discard(c, key, id, rc));
}

static int copy_bytes(struct store_call *c, struct file *from, struct file *to, uint64_t *size)
{
    uint8_t *step = malloc(COPY_STEP_BYTES);
    CHECK(step != NULL);
    int rc = 0;
    for (size_t got = COPY_STEP_BYTES; rc == 0 && got == COPY_STEP_BYTES; *size += got) {
        rc = c->fs->ops->pread(c->fs, from, step, COPY_STEP_BYTES, *size, &got);
        if (rc == 0) rc = write_at(c, to, *size, slice_of(step, got));
        if (rc == 0 && store_is_cancelled(c)) rc = -ERR_AGAIN;
    }
    free(step);
    return rc;
}

static int dir_copy(struct store_call *c, const char *from, const char *to)
{
    struct file *source = NULL, *file = NULL;
    int rc = c->fs->ops->open(c->fs, path_of(c, from, NULL).text, FS_READ, &source);
    if (rc != 0) return explain(c, rc);

    char id[ID_SIZE];
    uint64_t size = 0;
    rc = create(c, to, id, &file);
    if (rc == 0) {
        rc = copy_bytes(c, source, file, &size);
        rc = publish_or_discard(c, to, id, finish(c, file, 0, size, rc));
    }
    c->fs->ops->close(c->fs, source);
    return explain_write(c, rc);
}

static bool has_same_directory(const char *a, const char *b)
{
    const char *slash = strrchr(a, '/');
    size_t size = slash == NULL ? 0 : (size_t)(slash + 1 - a);
    return strncmp(a, b, size) == 0 && strchr(b + size, '/') == NULL;
}

static int dir_remove(struct store_call *c, const char *const *keys, uint32_t count)
{
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < count; i++) {
        struct path p = path_of(c, keys[i], NULL);
        rc = store_is_cancelled(c) ? -ERR_AGAIN : c->fs->ops->unlink(c->fs, p.text);
        if (rc == -ERR_ABSENT) rc = 0;
        if (rc == 0 && (i + 1 == count || !has_same_directory(keys[i], keys[i + 1])))
            rc = prune(c, p);
    }
    return explain_write(c, rc);
}

/* ---- Multipart uploads ---- */

static int dir_upload_begin(struct store_call *c, struct store_upload *upload)
{
    struct file *file = NULL;
    int rc = create(c, upload->key, upload->id, &file);
    if (rc == 0) c->fs->ops->close(c->fs, file);
    return explain_write(c, rc);
}

/* Each part is synced, because NFS reports the error of a write only then. */
static int dir_upload_part(struct store_call *c, const struct store_upload *upload, uint32_t number,
                           uint64_t at, struct slice bytes, struct store_part *out)
{
    (void)number;
    struct file *file = NULL;
    int rc = c->fs->ops->open(c->fs, path_of(c, upload->key, upload->id).text, FS_WRITE, &file);
    if (rc == 0) rc = finish(c, file, at, bytes.size, write_at(c, file, at, bytes));
    (void)snprintf(out->etag, sizeof out->etag, "%llu", (unsigned long long)at);
    return explain(c, rc);
}

static int dir_upload_complete(struct store_call *c, const struct store_upload *upload,
                               const struct store_part *parts, uint32_t count)
{
    uint64_t expected = 0, size = 0;
    for (uint32_t i = 0; i < count; i++) {
        CHECK(strtoull(parts[i].etag, NULL, 10) == expected); /* The parts leave no hole. */
        expected += parts[i].size_bytes;
    }
    struct file *file = NULL;
    int rc = c->fs->ops->open(c->fs, path_of(c, upload->key, upload->id).text, FS_READ, &file);
    if (rc != 0) return explain(c, rc);

    rc = c->fs->ops->size(c->fs, file, &size);
    c->fs->ops->close(c->fs, file);
    if (rc == 0 && size != expected)
        return store_fail(c->cause, -ERR_ABSENT, "the file does not consist of these parts");
    return explain(c, rc != 0 ? rc : publish(c, upload->key, upload->id));
}

static int dir_upload_abort(struct store_call *c, const struct store_upload *upload)
{
    return explain(c, discard(c, upload->key, upload->id));
}

/* ---- Reading ---- */

static int dir_get_range(struct store_call *c, const char *key, uint64_t at, size_t size, void *to)
{
    struct file *file = NULL;
    int rc = c->fs->ops->open(c->fs, path_of(c, key, NULL).text, FS_READ, &file);
    if (rc != 0) return explain(c, rc);

    size_t got = 0;
    rc = c->fs->ops->pread(c->fs, file, to, size, at, &got);
    c->fs->ops->close(c->fs, file);
    return rc == 0 && got < size ? -ERR_CORRUPT : explain(c, rc);
}

static int dir_get(struct store_call *c, const char *key, size_t size_max, struct writer *out)
{
    struct file *file = NULL;
    int rc = c->fs->ops->open(c->fs, path_of(c, key, NULL).text, FS_READ, &file);
    if (rc != 0) return explain(c, rc);

    uint64_t size = 0;
    size_t got = 0;
    rc = c->fs->ops->size(c->fs, file, &size);
    if (rc == 0 && size > 0 && size <= size_max) {
        rc = c->fs->ops->pread(c->fs, file, writer_grow(out, size), size, 0, &got);
        if (rc == 0 && got < size) rc = -ERR_IO;
    }
    c->fs->ops->close(c->fs, file);
    return rc == 0 && size > size_max ? -ERR_LIMIT : explain(c, rc);
}

/* ---- Listings. They go depth first, by name. The position is the last entry of the page. ---- */

struct found {
    char key[STORE_KEY_SIZE + ID_SIZE];
    uint64_t size_bytes;
    int64_t changed_ms;
};

struct walk {
    struct store_call *call;
    bool is_shallow;
    bool wants_uploads;
    struct writer found; /* Up to one more than a page. */
    uint32_t count;
    int rc;
};

struct level {
    struct walk *walk;
    const char *directory;
    const char *after; /* The position, relative to the directory; "": it is before it. */
};

static void walk_directory(struct walk *w, const char *directory, const char *after);

static bool is_upload(const char *name, struct store_upload *out)
{
    size_t size = strcspn(name, "~");
    if (name[size] != '~' || size >= sizeof out->key) return false;

    const char *id = name + size + 1;
    size_t id_size = strspn(id, ID_CHARACTERS);
    if (id_size == 0 || id_size >= ID_SIZE || id[id_size] != '\0') return false;

    *out = (struct store_upload){0};
    memcpy(out->key, name, size);
    memcpy(out->id, id, id_size);
    return store_is_key(out->key, false);
}

static void on_entry(void *arg, const struct fs_entry *entry)
{
    const struct level *level = arg;
    struct walk *w = level->walk;
    size_t after_size = strcspn(level->after, "/");
    int order = slice_compare(slice_of_text(entry->name), slice_of(level->after, after_size));
    if (w->rc != 0 || w->count > w->call->store->page_entries || order < 0) return;

    struct found f = {.size_bytes = entry->is_dir ? 0 : entry->size_bytes,
                      .changed_ms = entry->is_dir ? 0 : entry->changed_ms};
    int size = snprintf(f.key, sizeof f.key, "%s%s%s", level->directory, entry->name,
                        entry->is_dir ? "/" : "");
    if (size < 0 || (size_t)size >= sizeof f.key) return;

    struct store_upload upload;
    if (entry->is_dir && !w->is_shallow) {
        bool continues = order == 0 && level->after[after_size] == '/';
        if (store_is_key(f.key, true))
            walk_directory(w, f.key, continues ? level->after + after_size + 1 : "");
    } else if (order > 0 && (w->wants_uploads ? is_upload(f.key, &upload)
                                              : store_is_key(f.key, entry->is_dir))) {
        write_bytes(&w->found, &f, sizeof f);
        w->count++;
    }
}

static void walk_directory(struct walk *w, const char *directory, const char *after)
{
    struct store_call *c = w->call;
    struct level level = {.walk = w, .directory = directory, .after = after};
    struct path p = path_of(c, directory, NULL);
    p.text[strlen(p.text) - 1] = '\0';
    int rc = store_is_cancelled(c) ? -ERR_AGAIN : c->fs->ops->list(c->fs, p.text, on_entry, &level);
    if (w->rc == 0) w->rc = explain(c, rc);
    if (w->rc == -ERR_ABSENT) w->rc = 0;
}

/* Returns the w->count entries of a page; none after an error. The caller closes w->found. */
static const struct found *find_page(struct walk *w, struct store_listing *l)
{
    size_t prefix_size = strlen(l->prefix);
    bool continues = strncmp(l->position, l->prefix, prefix_size) == 0;
    w->found = writer_with(SIZE_MAX);
    walk_directory(w, l->prefix, continues ? l->position + prefix_size : "");
    if (w->rc != 0) {
        w->count = 0;
        return NULL;
    }
    const struct found *page = (const void *)w->found.base;
    l->is_complete = w->count <= w->call->store->page_entries;
    if (!l->is_complete) w->count = w->call->store->page_entries;
    if (w->count > 0) memcpy(l->position, page[w->count - 1].key, sizeof page->key);
    return page;
}

static int dir_list(struct store_call *c, struct store_listing *l, store_visit_fn *visit, void *arg)
{
    struct walk w = {.call = c, .is_shallow = l->is_shallow};
    const struct found *page = find_page(&w, l);
    for (uint32_t i = 0; i < w.count; i++) {
        visit(arg, &(struct store_entry){.key = page[i].key,
                                         .size_bytes = page[i].size_bytes,
                                         .changed_ms = page[i].changed_ms});
    }
    writer_close(&w.found);
    return w.rc;
}

static int dir_list_uploads(struct store_call *c, struct store_listing *l,
                            store_visit_upload_fn *visit, void *arg)
{
    struct walk w = {.call = c, .wants_uploads = true};
    const struct found *page = find_page(&w, l);
    for (uint32_t i = 0; i < w.count; i++) {
        struct store_upload upload;
        CHECK(is_upload(page[i].key, &upload));
        visit(arg, &upload);
    }
    writer_close(&w.found);
    return w.rc;
}

static void dir_close(struct store *store)
{
    free(store);
}

struct store *store_dir_open(void)
{
    static const struct store_ops ops = {
        .put = dir_put,
        .get_range = dir_get_range,
        .get = dir_get,
        .copy = dir_copy,
        .remove = dir_remove,
        .list = dir_list,
        .upload_begin = dir_upload_begin,
        .upload_part = dir_upload_part,
        .upload_complete = dir_upload_complete,
        .upload_abort = dir_upload_abort,
        .list_uploads = dir_list_uploads,
        .close = dir_close,
    };
    struct store_dir *d = zeroed(sizeof *d);
    d->store.ops = &ops;
    return &d->store;
}
