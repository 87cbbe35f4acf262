#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/local_layout.h"
#include "cli/local/local_process.h"
#include "cli/local/local_stop.h"

static char dir[64];

static void make_dir(void)
{
    snprintf(dir, sizeof dir, "/tmp/jackdaw-test-XXXXXX");
    cr_assert_not_null(mkdtemp(dir));
}

static void create(struct cluster *c, const char *set)
{
    struct layout layout = {.brokers = 2, .controllers = 3, .port = 19092};
    if (set != NULL) strings_add(&layout.sets, set);
    cr_assert_eq(cluster_create(c, dir, &layout), 0);
    strings_close(&layout.sets);
}

static void write_text(const char *path, const char *text)
{
    FILE *f = fopen(path, "we");
    cr_assert_not_null(f);
    fputs(text, f);
    fclose(f);
}

Test(cli_local, ports_and_ids_match_the_documentation, .init = make_dir)
{
    struct cluster c = {0};
    create(&c, NULL);
    cr_assert_eq(c.node_count, 5);
    cr_assert_str_eq(c.nodes[0].name, "broker-0");
    cr_assert_str_eq(c.nodes[1].address, "127.0.0.1:19093");
    cr_assert_str_eq(c.nodes[1].http_address, "127.0.0.1:19393");
    const struct node *n = cluster_find(&c, "controller-3");
    cr_assert_not_null(n);
    cr_assert_eq(n->id, 103);
    cr_assert_str_eq(n->address, "127.0.0.1:19195");
    cr_assert_str_eq(n->http_address, "127.0.0.1:19495");
    char *bootstrap = cluster_bootstrap(&c);
    cr_assert_str_eq(bootstrap, "127.0.0.1:19092,127.0.0.1:19093");
    free(bootstrap);
    cr_assert_eq(cluster_wipe(&c), EXIT_OK);
    cluster_close(&c);
    rmdir(dir);
}

Test(cli_local, a_created_cluster_can_be_opened, .init = make_dir)
{
    struct cluster made = {0}, found = {0};
    create(&made, "log.retention.hours=1");
    cr_assert_eq(cluster_open(&found, dir), 0);
    cr_assert_eq(found.layout.brokers, 2);
    cr_assert_eq(found.layout.first_id, 0);
    cr_assert_eq(found.layout.sets.count, 1);
    cr_assert_str_eq(found.layout.sets.items[0], "log.retention.hours=1");
    cr_assert_str_eq(found.nodes[0].address, made.nodes[0].address);
    cr_assert_eq(cluster_wipe(&found), EXIT_OK);
    cluster_close(&found);
    cr_assert_eq(cluster_open(&found, dir), -ERR_ABSENT);
    cluster_close(&found);
    cluster_close(&made);
    rmdir(dir);
}

Test(cli_local, only_the_owner_reads_files_with_a_secret_setting, .init = make_dir)
{
    const char *sets[] = {"remote.log.storage.s3.region=r",
                          "remote.log.storage.s3.secret.access.key=s"};
    umask(022);
    for (int is_secret = 0; is_secret < 2; is_secret++) {
        struct cluster c = {0};
        create(&c, sets[is_secret]);
        const char *names[] = {"cluster.properties", "broker-0/server.properties"};
        for (size_t i = 0; i < 2; i++) {
            char path[LOCAL_PATH_SIZE];
            struct stat st;
            path_of(path, "%s/%s", dir, names[i]);
            cr_assert_eq(stat(path, &st), 0);
            cr_expect_eq(st.st_mode & ACCESSPERMS, is_secret ? 0600 : 0640, "%s", path);
        }
        cr_assert_eq(cluster_wipe(&c), EXIT_OK);
        cluster_close(&c);
    }
    rmdir(dir);
}

Test(cli_local, no_cluster_remains_if_its_bucket_cannot_be_created, .init = make_dir)
{
    char path[LOCAL_PATH_SIZE];
    path_of(path, "%s/%0255d", dir, 0); /* The bucket's name is too long. */
    struct cluster c = {0};
    struct layout layout = {.brokers = 1, .controllers = 1, .port = 19092, .is_tiered = true};
    cr_assert_neq(cluster_create(&c, path, &layout), 0);
    cluster_close(&c);
    cr_expect_eq(rmdir(path), 0);
    rmdir(dir);
}

/* A file in the directory, or in a directory in it. */
static void make_in(const char *data, const char *name, const char *file)
{
    char path[LOCAL_PATH_SIZE];
    path_of(path, "%s/%s", data, name);
    if (file != NULL && access(path, F_OK) != 0) cr_assert_eq(mkdir(path, 0755), 0);
    if (file != NULL) path_of(path, "%s/%s/%s", data, name, file);
    write_text(path, "x");
}

Test(cli_local, wipe_keeps_foreign_files_in_log_directories, .init = make_dir)
{
    static const char *const mine[] = {"notes",       "debug.log", "my.checkpoint", "old/notes-1",
                                       "events.ring", "a-0/notes", "1234.snapshot", "old/a.log"};
    struct cluster c = {0};
    char data[LOCAL_PATH_SIZE], path[LOCAL_PATH_SIZE];
    create(&c, NULL);
    path_of(data, "%s/data", c.nodes[0].home);
    cr_assert_eq(mkdir(data, 0755), 0);
    make_in(data, "a-0", "00000000000000000000.log");
    for (size_t i = 0; i < sizeof mine / sizeof mine[0]; i++) {
        char *text = copy_text(mine[i]), *directory = NULL, *file = NULL;
        if (split_pair(text, '/', &directory, &file))
            make_in(data, directory, file);
        else
            make_in(data, mine[i], NULL);
        free(text);
    }
    cr_assert_eq(cluster_wipe(&c), EXIT_OK);
    for (size_t i = 0; i < sizeof mine / sizeof mine[0]; i++) {
        path_of(path, "%s/%s", data, mine[i]);
        cr_expect_eq(access(path, F_OK), 0, "%s", mine[i]);
    }
    path_of(path, "%s/a-0/00000000000000000000.log", data);
    cr_expect_neq(access(path, F_OK), 0);
    cluster_close(&c);
    char *command = format_text("rm -r %s", dir);
    cr_assert_eq(system(command), 0);
    free(command);
}

Test(cli_local, wipe_keeps_all_contents_of_foreign_directories, .init = make_dir)
{
    static const char *const foreign[] = {"backup", "backup/a-0", "a-0.bak", "a-0/copy", "a-0/b-1"};
    static const char segment[] = "00000000000000000000.log";
    struct cluster c = {0};
    char data[LOCAL_PATH_SIZE], path[LOCAL_PATH_SIZE];
    create(&c, NULL);
    path_of(data, "%s/data", c.nodes[0].home);
    cr_assert_eq(mkdir(data, 0755), 0);
    make_in(data, "a-0", segment);
    for (size_t i = 0; i < sizeof foreign / sizeof foreign[0]; i++)
        make_in(data, foreign[i], segment);
    cr_assert_eq(cluster_wipe(&c), EXIT_OK);
    for (size_t i = 0; i < sizeof foreign / sizeof foreign[0]; i++) {
        path_of(path, "%s/%s/%s", data, foreign[i], segment);
        cr_expect_eq(access(path, F_OK), 0, "%s", foreign[i]);
    }
    cluster_close(&c);
    char *command = format_text("rm -r %s", dir);
    cr_assert_eq(system(command), 0);
    free(command);
}

Test(cli_local, wipe_removes_only_the_clusters_files, .init = make_dir)
{
    struct cluster c = {0};
    char path[LOCAL_PATH_SIZE], data[LOCAL_PATH_SIZE];
    create(&c, NULL);
    path_of(data, "%s/data", c.nodes[0].home);
    cr_assert_eq(mkdir(data, 0755), 0);
    make_in(data, "meta.properties", NULL);
    make_in(data, "events-12.before.ring", NULL);
    make_in(data, "replication-offset-checkpoint.2.tmp", NULL);
    make_in(data, "a.b-c-17", "00000000000000000000.log");
    make_in(data, "a.b-c-17", "00000000000000000001-4.kept");
    make_in(data, "a.b-c-17", ".jackdaw-loss");
    make_in(data, "a.b-c-17", ".jackdaw-age");
    make_in(data, "a-0.adff4707c48e4811a8dd30e8844ed999-delete", "partition.metadata");
    path_of(path, "%s/notes", c.nodes[1].home);
    write_text(path, "x");
    cr_assert_eq(cluster_wipe(&c), EXIT_OK);
    cr_assert_eq(access(path, F_OK), 0);
    cr_assert_neq(access(c.nodes[0].home, F_OK), 0);

    unlink(path);
    rmdir(c.nodes[1].home);
    cr_assert_eq(rmdir(dir), 0, "nothing else is left");
    cluster_close(&c);
}

static unsigned long long own_start_time(void)
{
    char text[1024];
    unsigned long long start_time = 0;
    FILE *f = fopen("/proc/self/stat", "re");
    size_t size = fread(text, 1, sizeof text - 1, f);
    fclose(f);
    text[size] = 0;
    char *at = strrchr(text, ')') + 1;
    for (int field = 3; field <= 22; field++) {
        start_time = strtoull(at + 1, NULL, 10);
        at = strchr(at + 1, ' ');
    }
    return start_time;
}

static void own_pid_line(char *out, size_t size, unsigned long long start_time)
{
    char boot_id[40] = "", program[1024] = "";
    FILE *f = fopen("/proc/sys/kernel/random/boot_id", "re");
    cr_assert_eq(fscanf(f, "%39s", boot_id), 1);
    fclose(f);
    cr_assert_gt(readlink("/proc/self/exe", program, sizeof program - 1), 0);
    snprintf(out, size, "%d %llu %s %s\n", (int)getpid(), start_time, boot_id, program);
}

Test(cli_local, a_stale_pid_matches_no_process, .init = make_dir)
{
    struct cluster c = {0};
    char path[LOCAL_PATH_SIZE], text[2048];
    create(&c, NULL);
    path_of(path, "%s/pid", c.nodes[0].home);
    unsigned long long start_time = own_start_time();
    own_pid_line(text, sizeof text, start_time);
    write_text(path, text);
    cr_assert_eq(process_inspect(&c.nodes[0]).state, PROCESS_DOWN, "a copy of the directory");
    cr_assert_eq(chdir(c.nodes[0].home), 0);
    cr_assert_eq(process_inspect(&c.nodes[0]).state, PROCESS_UP, "this very process");

    own_pid_line(text, sizeof text, start_time + 1);
    write_text(path, text);
    cr_assert_eq(process_inspect(&c.nodes[0]).state, PROCESS_DOWN, "the same pid, started later");
    cr_assert_eq(process_inspect(&c.nodes[0]).pid, 0);
    cr_assert_eq(process_signal(&c.nodes[0], 9), -ERR_ABSENT);
    write_text(path, "garbage");
    cr_assert_eq(process_signal(&c.nodes[0], 9), -ERR_ABSENT);
    cr_assert_eq(cluster_wipe(&c), EXIT_OK);
    cluster_close(&c);
    rmdir(dir);
}
