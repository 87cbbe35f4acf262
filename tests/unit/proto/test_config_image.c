/* Tests of the settings that the image adds. A directory stands for the container's files. */
#include <sys/stat.h>

#include "proto/config/image.h"
#include "security/options.h"
#include "tests/unit/proto/config_fixture.h"
#undef COUNT
#include "tests/unit/security/config/scratch.h"

#define CASE(name) Test(image, name, .init = scratch_open, .fini = scratch_close)

#define OWN "/var/lib/jackdaw/data"
#define BITNAMI "/bitnami/kafka/data"
#define CONFLUENT "/var/lib/kafka/data"
#define APACHE "/tmp/kraft-combined-logs"
#define ALLOW "KAFKA_ALLOW_UNAUTHENTICATED_LISTENERS=true "
#define ROLES "KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller "
#define LISTENERS "KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 "
#define NODE ROLES LISTENERS "KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093 "
#define META "/meta.properties "

/* The lists are separated by blanks. */
struct container {
    const char *mounts, *files, *variables;
    const char *wanted; /* A value, or a part of the refusal. */
    const char *note;   /* NULL: there is no warning. */
};

static char root[128];

static void create(const char *name, const char *text)
{
    char path[512];
    snprintf(path, sizeof path, "%s%s", root, name);
    for (char *slash = path + 1; (slash = strchr(slash, '/')) != NULL; *slash++ = '/') {
        *slash = '\0';
        (void)mkdir(path, 0700);
    }
    save(path, text);
}

/* A mount that begins with "-" is read-only. A file may be followed by "=" and its text. */
static void create_files(const struct container *t)
{
    static unsigned count;
    char mounts[2048], words[1024], *rest, *word;
    snprintf(root, sizeof root, "%s/%u", scratch, count++);
    int size = snprintf(mounts, sizeof mounts,
                        "1 0 0:1 / / rw - overlay overlay rw\n2 1 0:2 / /dev rw - tmpfs tmpfs rw\n"
                        "3 1 8:1 /docker/volumes/%064d/_data " OWN " rw - ext4 /dev/a rw\n",
                        7);
    snprintf(rest = words, sizeof words, "%s", t->mounts);
    while ((word = strtok_r(rest, " ", &rest)) != NULL) {
        char file[256];
        size += snprintf(mounts + size, sizeof mounts - (size_t)size,
                         "4 1 8:1 /docker/volumes/v/_data %s %s,relatime - ext4 /dev/a rw\n",
                         word + (*word == '-'), *word == '-' ? "ro" : "rw");
        snprintf(file, sizeof file, "%s/.keep", word + (*word == '-'));
        create(file, "");
    }
    create("/proc/self/mountinfo", mounts);
    create("/server.properties", "log.dirs=" OWN "\n");
    snprintf(rest = words, sizeof words, "%s", t->files);
    while ((word = strtok_r(rest, " ", &rest)) != NULL) {
        const char *name = strsep(&word, "=");
        create(name, word != NULL ? word : "");
    }
}

static int complete(const struct container *t)
{
    char words[1024], file[256], other[256], *rest = words, *environment[32] = {0};
    create_files(t);
    snprintf(words, sizeof words, "HOSTNAME=box %s", t->variables);
    for (size_t i = 0; (environment[i] = strtok_r(rest, " ", &rest)) != NULL; i++) continue;
    snprintf(file, sizeof file, "%s/server.properties", root);
    snprintf(other, sizeof other, "%s/mnt/shared/config/server.properties", root);
    char *argv[] = {"jackdaw", "--config", file, "--config", other};
    start();
    int rc =
        config_load_command_line(&c, access(other, F_OK) == 0 ? 5 : 3, argv, environment, NULL);
    if (rc == 0) rc = image_complete(&(struct image_node){&c, environment, root});
    if (rc == 0) rc = broker_configure(&c, &broker);
    return rc == 0 && node_is_combined(&c) ? controller_configure(&c, &controller) : rc;
}

static bool has_note(const char *words)
{
    for (uint32_t i = 0; i < c.notes.count; i++) {
        if (strstr(c.notes.items[i], words) != NULL) return true;
    }
    return false;
}

static void expect_values(const char *key, const struct container *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        cr_assert_eq(complete(&rows[i]), 0, "row %zu: %s", i, c.error);
        const char *value = config_is_set(&c, key) ? config_text(&c, key) : "";
        cr_expect_str_eq(value, rows[i].wanted, "row %zu: %s", i, value);
        cr_expect(rows[i].note != NULL ? has_note(rows[i].note) : !has_note("warning"), "row %zu",
                  i);
    }
}

static void expect_refusals(const struct container *rows, size_t count)
{
    for (size_t i = 0; i < count; i++)
        expect_refusal(complete(&rows[i]), rows[i].variables, rows[i].wanted);
}

/* ---- Volumes. ---- */

CASE(a_volume_for_another_image_gets_the_data)
{
    static const struct container rows[] = {
        {"", "", NODE, OWN, NULL},
        {"/bitnami", "", NODE, BITNAMI, NULL},
        {"/bitnami/kafka", "", NODE, BITNAMI, NULL},
        {BITNAMI, "", NODE, BITNAMI, NULL},
        {"/var/lib/kafka", "", NODE, CONFLUENT, NULL},
        {CONFLUENT, "", NODE, CONFLUENT, NULL},
        {APACHE, "", NODE, APACHE, NULL},
        {"/tmp/kafka-logs", "", NODE, "/tmp/kafka-logs", NULL},
        {"/var/lib/jackdaw", "", NODE, "/var/lib/jackdaw/volume", NULL},
        {"/data", "", NODE "KAFKA_LOG_DIR=/data/logs/", "/data/logs", NULL},
        {CONFLUENT, "", NODE "KAFKA_LOG_DIRS=" APACHE, CONFLUENT, "and not in " APACHE},
        {OWN, "", NODE "KAFKA_LOG_DIRS=" APACHE, OWN, NULL},
        {"/bitnami", "", ALLOW, BITNAMI "/single-node", NULL},
        {"/bitnami/kafka/config -/var/lib/kafka", "", NODE, OWN, NULL},
    };
    expect_values("log.dirs", rows, COUNT(rows));
}

CASE(data_stays_where_it_is_and_an_unused_volume_is_named)
{
    static const struct container rows[] = {
        {"/bitnami", OWN META, NODE, OWN, "/bitnami is not used"},
        {"/bitnami", OWN "/controller" META, NODE, OWN, "lost with the container"},
        {"/bitnami " OWN, "", NODE, OWN, "/bitnami is not used"},
        {"/bitnami " APACHE, APACHE META, NODE, APACHE, "/bitnami is not used"},
        {"/bitnami/kafka", "/bitnami/kafka" META, NODE, "/bitnami/kafka", NULL},
        {"/bitnami /a", "", NODE "KAFKA_LOG_DIRS=/a", "/a", "/bitnami is not used"},
        {"/bitnami", "/a" META, NODE "KAFKA_LOG_DIRS=/a", "/a", "/bitnami is not used"},
        {BITNAMI, OWN META BITNAMI META, NODE "KAFKA_LOG_DIRS=" BITNAMI, BITNAMI, NULL},
        {"/kafka", "", NODE, OWN, "/kafka is not used"},
        {OWN, OWN "/single-node" META, NODE, OWN, "single-node is not used"},
        {"/tmp", "", NODE, OWN, "/tmp is not used"},
        {"/a", OWN META "/mnt/shared/config/server.properties=log.dirs=/a", NODE, OWN, "/a is not"},
        {"/a", "/mnt/shared/config/server.properties=log.dirs=/a", NODE, "/a", NULL},
        {"/a /b", "", NODE "KAFKA_LOG_DIRS=/a,/b", "/a,/b", NULL},
    };
    expect_values("log.dirs", rows, COUNT(rows));
}

CASE(the_metadata_is_kept_with_the_data)
{
#define METADATA NODE "KAFKA_METADATA_LOG_DIR="
    static const struct container rows[] = {
        {CONFLUENT, "", METADATA "/tmp/meta", "", "the metadata is in " CONFLUENT "/controller"},
        {CONFLUENT, "", METADATA CONFLUENT, "", NULL},
        {CONFLUENT " /meta", "", METADATA "/meta", "/meta", NULL},
        {CONFLUENT, "/tmp/meta" META, METADATA "/tmp/meta", "/tmp/meta", NULL},
        {APACHE, APACHE META APACHE "/quorum-state", METADATA APACHE, APACHE, NULL},
    };
    expect_values("metadata.log.dir", rows, COUNT(rows));
}

CASE(doubtful_data_is_refused)
{
    static const struct container rows[] = {
        {"/bitnami", OWN META BITNAMI META, NODE, "both " OWN " and " BITNAMI, NULL},
        {"/bitnami " APACHE, APACHE META BITNAMI META, NODE, "both " BITNAMI, NULL},
        {"/bitnami", BITNAMI "/bootstrap.checkpoint", NODE, "`jackdaw import`", NULL},
        {"/bitnami", OWN META BITNAMI "/.kafka_cleanshutdown", NODE, "`jackdaw import`", NULL},
        {"/a", "/a/bootstrap.checkpoint", NODE "KAFKA_LOG_DIRS=/a", "`jackdaw import`", NULL},
        {"/a", "/a/bootstrap.checkpoint", NODE "KAFKA_LOG_DIRS=/b,/a", "`jackdaw import`", NULL},
        {CONFLUENT, "", NODE "KAFKA_LOG_DIRS=/a,/b", "set KAFKA_LOG_DIRS=" CONFLUENT, NULL},
        {"/bitnami", BITNAMI META, ALLOW, "no settings, but it has " BITNAMI, NULL},
    };
    expect_refusals(rows, COUNT(rows));
}

/* ---- Other defaults. ---- */

CASE(a_node_without_voters_is_the_only_one_unless_anything_suggests_others)
{
    static const struct container rows[] = {
        {"", "", ROLES LISTENERS, "1@127.0.0.1:9093", NULL},
        {"", "", ROLES "KAFKA_LISTENERS=PLAINTEXT://:9092", "1@127.0.0.1:29093", NULL},
        {"", OWN "/controller/meta.properties=cluster.id=a", ROLES LISTENERS, "1@127.0.0.1:9093",
         NULL},
        {"", "", ALLOW "KAFKA_NUM_PARTITIONS=3", "1@127.0.0.1:29093", NULL},
        {"", "", ROLES LISTENERS "KAFKA_INITIAL_CONTROLLERS=1@a:9093:x,2@b:9093:y",
         "1@a:9093,2@b:9093", NULL},
    };
    expect_values("controller.quorum.voters", rows, COUNT(rows));

    static const char unset[] = "controller.quorum.voters is not set";
    static const struct container refused[] = {
        {"", "", ROLES LISTENERS "KAFKA_CONTROLLER_QUORUM_VOTERS=", unset, NULL},
        {"", "", ROLES LISTENERS "KAFKA_CONTROLLER_QUORUM_VOTER=1@a:1,2@b:1", unset, NULL},
        {"", "", ROLES LISTENERS "KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND=cat", unset, NULL},
        {"", "", ROLES LISTENERS "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3", unset, NULL},
        {"", "", ALLOW "KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker", unset, NULL},
        {"", OWN "/controller/meta.properties=initial.directory.2=a", ROLES LISTENERS, unset, NULL},
        {"", OWN "/meta.properties=cluster.id=a", ROLES LISTENERS, unset, NULL},
        {"", "", "KAFKA_NUM_PARTITIONS=3", "node.id is not set", NULL},
        {"", "", ALLOW "KAFKA_CFG_ZOOKEEPER_CONNECT=z:2181", "add KAFKA_PROCESS_ROLES=", NULL},
    };
    expect_refusals(refused, COUNT(refused));
}

CASE(the_listener_for_other_nodes_gets_a_host)
{
#define QUORUM "KAFKA_CONTROLLER_QUORUM_VOTERS=1@one:9093,2@two:9093 "
    static const struct container rows[] = {
        {"", "", ROLES LISTENERS QUORUM, "PLAINTEXT://one:9092", NULL},
        {"", "", ROLES LISTENERS QUORUM "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://:1",
         "PLAINTEXT://one:1", NULL},
        {"", "",
         QUORUM "KAFKA_NODE_ID=3 KAFKA_PROCESS_ROLES=broker KAFKA_LISTENERS=A://:1,B://:2 "
                "KAFKA_INTER_BROKER_LISTENER_NAME=B KAFKA_ADVERTISED_LISTENERS=A://[::1]:3",
         "A://[::1]:3,B://box:2", NULL},
        {"", "", NODE "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://:1", "PLAINTEXT://:1", NULL},
    };
    expect_values("advertised.listeners", rows, COUNT(rows));
}

CASE(advertised_ports_are_opened_only_with_consent)
{
#define BROKER                                           \
    QUORUM "KAFKA_NODE_ID=3 KAFKA_PROCESS_ROLES=broker " \
           "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://three:1 "
    static const struct container rows[] = {
        {"", "", BROKER ALLOW, "PLAINTEXT://0.0.0.0:1", NULL},
        {"", "", BROKER, "", "only this container reaches the broker"},
        {"", "", ROLES QUORUM ALLOW, "PLAINTEXT://0.0.0.0:9092,CONTROLLER://one:9093", NULL},
    };
    expect_values("listeners", rows, COUNT(rows));
}

CASE(bitnamis_consent_allows_the_listeners_but_not_the_page)
{
    static const struct container rows[] = {
        {"", "", NODE "ALLOW_PLAINTEXT_LISTENER=no", "", NULL},
        {"", "", NODE "ALLOW_PLAINTEXT_LISTENER=yes KAFKA_ALLOW_UNAUTHENTICATED_LISTENERS=false",
         "false", NULL},
        {"", "", NODE "ALLOW_PLAINTEXT_LISTENER=Yes", "CONTROLLER,PLAINTEXT", NULL},
    };
    expect_values("allow.unauthenticated.listeners", rows, COUNT(rows));
    cr_expect_null(broker.node.security->open_refusal);
    cr_expect_null(controller.node.security->open_refusal);
}

CASE(bitnamis_jaas_file_is_used_or_named)
{
#define JAAS "/bitnami/kafka/config/kafka_jaas.conf"
#define OPTS "KAFKA_OPTS=-Djava.security.auth.login.config=/opt" JAAS " "
    static const struct container rows[] = {
        {"", JAAS, NODE, JAAS, NULL},
        {"", JAAS, NODE OPTS, JAAS, NULL},
        {"", "", NODE OPTS "KAFKA_CLIENT_USERS=ann", "", NULL},
        {"", "", NODE OPTS, "/opt" JAAS, NULL},
        {"", JAAS, NODE "KAFKA_CLIENT_USERS=ann", "", JAAS " has no effect"},
    };
    expect_values("java.security.auth.login.config", rows, COUNT(rows));
}
