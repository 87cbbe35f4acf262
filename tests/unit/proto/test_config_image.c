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
#define OF_NODE(id) "/meta.properties=node.id=" #id " "
#define HEX "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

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
        (void)mkdir(path, slash[1] == '\0' ? 0500 : 0700);
    }
    if (path[strlen(path) - 1] != '/') save(path, text);
}

/* A mount has the form [-]POINT[=SOURCE[=TYPE]]. With "-", it is read-only. */
static int print_mount(char *to, size_t size, char *word)
{
    char file[256];
    bool is_read_only = *word == '-';
    const char *point = strsep(&word, "=") + is_read_only;
    const char *source = word != NULL ? strsep(&word, "=") : "/docker/volumes/v/_data";
    snprintf(file, sizeof file, "%s/.keep", point);
    create(file, "");
    return snprintf(to, size, "4 1 8:1 %s %s %s,relatime - %s /dev/a rw\n", source, point,
                    is_read_only ? "ro" : "rw", word != NULL ? word : "ext4");
}

/* A file may be followed by "=" and its text. A name that ends in "/" is a read-only directory. */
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
    while ((word = strtok_r(rest, " ", &rest)) != NULL)
        size += print_mount(mounts + size, sizeof mounts - (size_t)size, word);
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
        {"/bitnami " OWN, OWN META, NODE, OWN, "/bitnami is not used"},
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

CASE(no_host_path_makes_a_volume_lose_to_the_images_own)
{
#define ANONYMOUS "=/volumes/" HEX "/_data"
#define CONTAINERD "=/cri/containers/" HEX "/volumes/" HEX
    static const struct container rows[] = {
        {"/bitnami" ANONYMOUS "/volumes/kafka/_data", "", NODE, BITNAMI, NULL},
        {"/bitnami=/csi/" HEX "/globalmount", "", NODE, BITNAMI, NULL},
        {"/bitnami=/" HEX, "", NODE, BITNAMI, NULL},
        {"/bitnami=/", "", NODE, BITNAMI, NULL},
        {"/bitnami" ANONYMOUS, "", NODE, BITNAMI, NULL},
        {"/kafka" ANONYMOUS, "", NODE, OWN, "/kafka is not used"},
        {"/bitnami" ANONYMOUS " " CONFLUENT, "", NODE, CONFLUENT, NULL},
        {"/bitnami" ANONYMOUS " " OWN, "", NODE, OWN, NULL},
        {OWN "=/ /bitnami", "", NODE, BITNAMI, OWN " is not used"},
        {OWN CONTAINERD " /bitnami", "", NODE, BITNAMI, NULL},
        {OWN CONTAINERD " /kafka", "", NODE, OWN, "/kafka is not used"},
    };
    expect_values("log.dirs", rows, COUNT(rows));
}

CASE(a_tmpfs_is_used_only_for_lack_of_a_volume)
{
    static const struct container rows[] = {
        {"/tmp=/=tmpfs " CONFLUENT, "", NODE "KAFKA_LOG_DIRS=" APACHE, CONFLUENT, NULL},
        {"/bitnami=/=tmpfs " CONFLUENT, "", NODE, CONFLUENT, NULL},
        {"/tmp=/=tmpfs", "", NODE "KAFKA_LOG_DIRS=/tmp/a", "/tmp/a", NULL},
        {CONFLUENT "=/=tmpfs", "", NODE, CONFLUENT, NULL},
        /* A directory of the host's tmpfs outlives the container. */
        {"/a=/kafka=tmpfs " CONFLUENT, "", NODE "KAFKA_LOG_DIRS=/a", "/a", CONFLUENT " is not"},
    };
    expect_values("log.dirs", rows, COUNT(rows));
}

CASE(the_warning_has_the_command_that_saves_the_data)
{
#define COPY_TO(to) "sh -c 'mkdir -p \"" to "\" && cp -R \"" OWN "/.\" \"" to "\"'`"
    static const struct container rows[] = {
        {CONFLUENT, OWN META, NODE, OWN, COPY_TO(CONFLUENT)},
        {"/bitnami", OWN META, NODE, OWN, COPY_TO(BITNAMI)},
        {"/kafka", OWN META, NODE, OWN, COPY_TO("/kafka") ", and mount the volume at " OWN},
        {"/bitnami /etc/hostname=/docker/containers/" HEX "/hostname", OWN META, NODE, OWN,
         "--volumes-from 0123456789ab jackdaw:local"},
    };
    expect_values("log.dirs", rows, COUNT(rows));

    /* That command would overwrite data, or copy an empty directory of the image. */
    static const struct container unsafe[] = {
        {BITNAMI, OWN META BITNAMI META, NODE "KAFKA_LOG_DIRS=" OWN, OWN, "is not used"},
        {BITNAMI, APACHE META, NODE "KAFKA_LOG_DIRS=" APACHE, APACHE, "is not used"},
    };
    for (size_t i = 0; i < COUNT(unsafe); i++) {
        expect_values("log.dirs", &unsafe[i], 1);
        cr_expect(!has_note("cp -R"), "row %zu", i);
    }
}

CASE(data_of_kafka_with_zookeeper_is_refused)
{
#define ZOOKEEPERS "/meta.properties=version=0\nbroker.id=1 "
    static const struct container rows[] = {
        {"/bitnami", BITNAMI ZOOKEEPERS, NODE, "`jackdaw mirror`", NULL},
        {"/bitnami", BITNAMI ZOOKEEPERS BITNAMI "/.kafka_cleanshutdown", NODE, "`jackdaw mirror`",
         NULL},
        {"/bitnami", BITNAMI ZOOKEEPERS OWN META, NODE, "`jackdaw mirror`", NULL},
        {"/a", "/a" ZOOKEEPERS, NODE "KAFKA_LOG_DIRS=/b,/a", "`jackdaw mirror`", NULL},
    };
    expect_refusals(rows, COUNT(rows));

    static const struct container used[] = {
        {"/bitnami", BITNAMI ZOOKEEPERS BITNAMI "/.jackdaw-directories", NODE, BITNAMI, NULL},
    };
    expect_values("log.dirs", used, COUNT(used));
}

CASE(a_node_does_not_start_empty_beside_its_data)
{
#define CONTROLLER                                    \
    "KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=controller " \
    "KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093 "
    static const struct container rows[] = {
        {OWN, OWN "/data" OF_NODE(1), NODE, "but " OWN "/data on the same volume", NULL},
        {"/bitnami", "/bitnami/data" OF_NODE(1), NODE, "but /bitnami/data on", NULL},
        {"/bitnami/kafka", BITNAMI OF_NODE(1), NODE "KAFKA_LOG_DIRS=/bitnami/kafka/logs",
         "but " BITNAMI " on", NULL},
        {"/a", "/a" OF_NODE(1), NODE "KAFKA_LOG_DIRS=/a/b", "but /a on", NULL},
        {"/a", "/a/b" OF_NODE(1), NODE "KAFKA_LOG_DIRS=/a/c,/a/d", "but /a/b on", NULL},
        {OWN, OWN "/data/single-node" OF_NODE(1), ALLOW, "but " OWN "/data/single-node on", NULL},
        {"/a", "/a/b" OF_NODE(1) "/a/b/quorum-state", CONTROLLER "KAFKA_LOG_DIRS=/a/c",
         "but /a/b on", NULL},
        {"/a", "/a/b" OF_NODE(1) "/a/m" OF_NODE(1) "/a/m/quorum-state",
         NODE "KAFKA_LOG_DIRS=/a/b KAFKA_METADATA_LOG_DIR=/a/n", "but /a/m on", NULL},
    };
    expect_refusals(rows, COUNT(rows));

    static const struct container others[] = {
        {"/a", "/a/2" OF_NODE(2) "/a/3" OF_NODE(3), NODE "KAFKA_LOG_DIRS=/a/1", "/a/1", NULL},
        {"/a", "/a/b" OF_NODE(1) "/a/c" OF_NODE(1), NODE "KAFKA_LOG_DIRS=/a/c", "/a/c", NULL},
        {"/a", "/a/b" OF_NODE(1), NODE "KAFKA_LOG_DIRS=/a/c,/a/b", "/a/c,/a/b", NULL},
        {"/a", "/a/b" OF_NODE(1) "/a/c/jackdaw-new-disk", NODE "KAFKA_LOG_DIRS=/a/c", "/a/c", NULL},
        {"/a", "/a/m" OF_NODE(1), NODE "KAFKA_LOG_DIRS=/a/b KAFKA_METADATA_LOG_DIR=/a/m", "/a/b",
         NULL},
        {"/a", "/a/single-node" OF_NODE(1), NODE "KAFKA_LOG_DIRS=/a/b", "/a/b", NULL},
    };
    expect_values("log.dirs", others, COUNT(others));
}

CASE(data_that_the_images_own_volume_hides_is_noticed)
{
#define RECORD "/.data-of-node-1"
    char path[256];
    cr_assert_eq(complete(&(struct container){"/var/lib/kafka", "", NODE, NULL, NULL}), 0);
    snprintf(path, sizeof path, "%s/var/lib/kafka" RECORD, root);
    cr_expect_eq(access(path, F_OK), 0);

    static const struct container rows[] = {
        {"/var/lib/jackdaw", "/var/lib/jackdaw" RECORD, NODE, "mount it at /var/lib/kafka", NULL},
    };
    expect_refusals(rows, COUNT(rows));
}

CASE(a_directory_that_may_not_be_written_gets_the_right_remedy)
{
    static const struct container rows[] = {
        {"", "/opt/", NODE "KAFKA_LOG_DIRS=/opt/kafka/data", "which is on no volume", NULL},
        {"/a", "/a/b/", NODE "KAFKA_LOG_DIRS=/a/b", "chown -R", NULL},
    };
    bool is_root = getuid() == 0;
    /* Root may write everywhere. */
    if (is_root) cr_assert(chown(scratch, 65534, 0) == 0 && setresuid(65534, 65534, 0) == 0);
    expect_refusals(rows, COUNT(rows));
    if (is_root) cr_assert_eq(setresuid(0, 0, 0), 0);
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
