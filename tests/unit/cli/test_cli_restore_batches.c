/* Which objects of a manifest a restore reads. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/restore/batches.h"
#include "common/disk/fs_real.h"
#include "common/store/store_options.h"

static char root[64];
static struct store_call call;

/* A directory has no temporary errors. */
bool restore_retries(int rc, uint32_t *failure_count)
{
    cr_assert(rc != -ERR_AGAIN && *failure_count == 0);
    return false;
}

static void set_up(void)
{
    char url[128];
    (void)snprintf(root, sizeof root, "/tmp/test_restore_batches.XXXXXX");
    cr_assert_not_null(mkdtemp(root));
    (void)snprintf(url, sizeof url, "file://%s/", root);
    call.fs = fs_real();
    cr_assert_eq(store_open(&(struct store_options){.url = url}, &call.store, call.cause), 0);
}

static void tear_down(void)
{
    store_close(call.store);
    char command[128];
    (void)snprintf(command, sizeof command, "rm -rf '%s'", root);
    cr_assert_eq(system(command), 0);
}

TestSuite(restore_batches, .init = set_up, .fini = tear_down);

/* The page lists the offsets 0 to 9 and 10 to 19. The bucket has neither object. */
static void expect_first_missing(int64_t start, uint32_t index)
{
    struct object_entry objects[2];
    for (uint32_t i = 0; i < 2; i++)
        objects[i] = (struct object_entry){.id = {0, i + 1, 0},
                                           .base_offset = 10 * i,
                                           .end_offset = 10 * (i + 1),
                                           .bytes = 100,
                                           .size = 100,
                                           .object_count = 1};
    struct writer bytes = writer_with(MANIFEST_MAX_BYTES);
    struct object_entry page =
        manifest_page_encode(objects, 2, (struct object_id){0, 3, 0}, &bytes);
    struct manifest m = {.dir = {"topic/0/"}, .start = start, .end = 20, .pages = {&page, 1}};
    struct remote_key key = manifest_key_of(&m, OBJECT_PAGE, &page);
    cr_assert_eq(store_put(&call, key.text, writer_slice(&bytes)), 0, "%s", call.cause);
    writer_close(&bytes);

    struct manifest_reader reader = {.call = &call};
    cr_assert_eq(batches_read(&reader, &m), 0);
    cr_assert_not_null(reader.damage);
    key = manifest_key_of(&m, OBJECT_DATA, &objects[index]);
    cr_expect_not_null(strstr(reader.damage, key.text), "%s", reader.damage);
    free(reader.damage);
}

Test(restore_batches, a_missing_object_with_a_record_is_damage)
{
    expect_first_missing(9, 0);
}

Test(restore_batches, an_object_below_the_start_is_not_read)
{
    expect_first_missing(10, 1);
}
