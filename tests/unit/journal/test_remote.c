/* The formats of tiered storage: keys, data objects and manifests. */
#include <criterion/criterion.h>

#include "common/base/crc32c.h"
#include "common/base/prng.h"
#include "journal/remote/manifest.h"

#define CLUSTER_ID "abcdefghij-_0123456789"

static struct remote_dir directory(uint64_t bucket_id)
{
    struct remote_dir cluster = layout_cluster(CLUSTER_ID, bucket_id);
    struct remote_dir topic = layout_topic(&cluster, (struct uuid){{0xab, [15] = 1}}, 0x20);
    return layout_partition(&topic, INT32_MAX);
}

Test(remote, keys_have_the_documented_form_and_parse_back)
{
    struct remote_dir dir = directory(7);
    struct remote_key key = layout_object(dir.text, OBJECT_PAGE, (struct object_id){3, 255, 0});
    cr_assert_str_eq(key.text, CLUSTER_ID ".0000000000000007/topics/"
                                          "ab000000000000000000000000000001.0000000000000020/"
                                          "2147483647/pages/00000003-00000000000000ff");
    enum object_kind kind;
    struct object_id id;
    cr_assert(layout_parse_object(key.text, &kind, &id));
    cr_assert(kind == OBJECT_PAGE && id.leader_epoch == 3 && id.sequence == 255);
    cr_assert(!layout_parse_object("xdata/00000003-00000000000000ff", &kind, &id));
    cr_assert(!layout_parse_object("data/00000003-00000000000000ff.tmp", &kind, &id));
    cr_assert(!layout_parse_object("data/80000003-00000000000000ff", &kind, &id));

    struct uuid topic_id;
    uint64_t index;
    cr_assert(layout_parse_topic("c/topics/ab000000000000000000000000000001.0000000000000020/",
                                 &topic_id, &index));
    cr_assert(topic_id.bytes[0] == 0xab && topic_id.bytes[15] == 1 && index == 0x20);
    cr_assert(!layout_parse_topic(dir.text, &topic_id, &index));
    cr_assert(layout_is_partition(slice_of_text(dir.text)));
    cr_assert(!layout_is_partition(slice_of_text(key.text)));
    memcpy(dir.text, "../", 3);
    cr_assert(!layout_is_partition(slice_of_text(dir.text)));
}

Test(remote, a_nonce_is_part_of_a_key_and_each_name_has_one_key)
{
    struct object_id written = {3, 255, 0xabc}, id;
    struct remote_key key = layout_object("c/", OBJECT_MANIFEST, written);
    cr_assert_str_eq(key.text, "c/manifests/00000003-00000000000000ff-0000000000000abc");
    enum object_kind kind;
    cr_assert(layout_parse_object(key.text, &kind, &id));
    cr_assert(kind == OBJECT_MANIFEST && object_id_compare(id, written) == 0);

    static const char *const INVALID[] = {
        "data/00000003-00000000000000ff-0000000000000000",
        "data/00000003-00000000000000ff-",
        "data/00000003-00000000000000ff-abc",
        "data/00000003-00000000000000ff-0000000000000ABC",
        "data/00000003-00000000000000ff-0000000000000abc0",
        "kept/00000003-00000000000000ff-0000000000000abc",
        "00000003-00000000000000ff-0000000000000abc",
        "data/",
    };
    for (size_t i = 0; i < sizeof INVALID / sizeof *INVALID; i++)
        cr_expect(!layout_parse_object(INVALID[i], &kind, &id), "%s", INVALID[i]);
}

Test(remote, the_directory_of_a_partition_parses_back)
{
    uint64_t index;
    int32_t partition;
    struct remote_dir dir = directory(7);
    cr_assert(layout_parse_partition(dir.text, &index, &partition));
    cr_assert(index == 0x20 && partition == INT32_MAX);
    dir.text[strlen(dir.text) - 2]++;
    cr_assert(!layout_parse_partition(dir.text, &index, &partition));
    dir.text[strlen(dir.text) - strlen("2147483648/")] = '\0';
    cr_assert(!layout_parse_partition(dir.text, &index, &partition));
}

/* Appends a batch of two records to `bytes`, and offers it to the builder. */
static bool add_batch(struct object_builder *b, struct writer *bytes, int64_t offset, int32_t epoch)
{
    struct record_spec records[2] = {{.value = slice_of_text("a"), .timestamp_ms = 1000 + offset},
                                     {.value = slice_of_text("b"), .timestamp_ms = 5}};
    struct batch_spec spec = batch_spec_of(records, 2);
    struct record_batch_header header;
    size_t at = bytes->size;
    spec.base_offset = offset;
    spec.partition_leader_epoch = epoch;
    kafka_batch_build(&spec, bytes);
    struct slice batch = slice_of(bytes->base + at, bytes->size - at);
    cr_assert_eq(kafka_batch_peek(batch, &header), BATCH_OK);
    if (object_builder_add(b, &header, batch)) return true;

    bytes->size = at;
    return false;
}

static bool is_intact(const struct object_entry *entry, const struct writer *bytes)
{
    struct object_index index;
    bool is_valid =
        object_index_decode(entry, slice_of(bytes->base + entry->bytes, entry->size), &index) == 0;
    for (uint32_t i = 0; i < index.block_count && is_valid; i++) {
        const struct object_block *block = &index.blocks[i];
        is_valid = object_block_is_valid(block, slice_of(bytes->base + block->at, block->size));
    }
    object_index_close(&index);
    return is_valid;
}

Test(remote, an_object_finds_its_offsets_and_detects_every_changed_byte)
{
    struct object_builder b;
    struct writer bytes = writer_with(1 << 20);
    object_builder_init(&b, 11, 100);
    cr_assert(!add_batch(&b, &bytes, 8, 1));
    for (int64_t offset = 10; offset < 20; offset += 2)
        cr_assert(add_batch(&b, &bytes, offset, offset < 16 ? 1 : 4));
    cr_assert(!add_batch(&b, &bytes, 19, 4));
    object_builder_add_aborted(&b, &(struct aborted_txn){9, 14, 30, 0, 0, 0});
    object_builder_add_aborted(&b, &(struct aborted_txn){7, 20, 31, 0, 0, 0});
    object_builder_add_aborted(&b, &(struct aborted_txn){8, 2, 32, 0, 0, 0});
    struct object_entry entry = object_builder_finish(&b, (struct object_id){4, 1, 0}, 900, &bytes);
    cr_assert(entry.base_offset == 11 && entry.end_offset == 20);
    cr_assert(entry.max_timestamp_ms == 1018 && entry.age_ms == 900);
    cr_assert(epochs_of(&b.epochs, 11) == 1 && epochs_of(&b.epochs, 16) == 4);

    struct object_index index;
    cr_assert_eq(
        object_index_decode(&entry, slice_of(bytes.base + entry.bytes, entry.size), &index), 0);
    cr_assert_eq(index.block_count, 3);
    cr_assert(object_index_find(&index, 13) == 0 && object_index_find(&index, 14) == 1);
    cr_assert_eq(object_index_find(&index, 20), 3);
    cr_assert(index.aborted_count == 2 && index.aborted[0].producer_id == 8);
    cr_assert(is_intact(&entry, &bytes));
    for (size_t i = 0; i < bytes.size; i++) {
        bytes.base[i] ^= 1;
        cr_assert(!is_intact(&entry, &bytes), "byte %zu", i);
        bytes.base[i] ^= 1;
    }
    object_index_close(&index);
    object_builder_close(&b);
    writer_close(&bytes);
}

static void append_objects(struct manifest *m, uint32_t count, struct prng *random)
{
    for (uint32_t i = 0; i < count; i++) {
        struct epoch_start epoch = {(int32_t)(m->end / 50), m->end};
        struct object_entry entry = {.id = {epoch.epoch, (uint64_t)m->end, 0},
                                     .base_offset = m->end,
                                     .max_timestamp_ms = m->end,
                                     .age_ms = m->end,
                                     .bytes = 100,
                                     .size = 42,
                                     .object_count = 1};
        entry.end_offset = m->end + 1 + (int64_t)prng_range(random, 0, 39);
        manifest_append(m, &entry, &(struct epochs){1, 1, &epoch});
    }
}

/* Encodes and decodes the manifest, and returns its summary. */
static struct meta_tier store_and_load(struct manifest *m)
{
    struct writer bytes = writer_with(MANIFEST_MAX_BYTES);
    struct remote_dir dir = m->dir;
    manifest_encode(m, &bytes);
    struct meta_tier summary =
        manifest_summary(m, (struct object_id){9, 9, 0}, writer_slice(&bytes), NULL);
    struct meta_tier other = summary;
    other.manifest_crc++;
    manifest_close(m);
    cr_assert_eq(manifest_decode(writer_slice(&bytes), dir.text, &other, m), -ERR_CORRUPT);
    cr_assert_eq(manifest_decode(writer_slice(&bytes), "a/", NULL, m), -ERR_CORRUPT);
    cr_assert_eq(manifest_decode(writer_slice(&bytes), dir.text, &summary, m), 0);
    writer_close(&bytes);
    return summary;
}

static bool is_in(const struct manifest *m, const struct object_entry *e, uint64_t bucket_id)
{
    struct remote_key key = manifest_key_of(m, OBJECT_DATA, e);
    struct remote_dir dir = directory(bucket_id);
    return strncmp(key.text, dir.text, strlen(dir.text)) == 0;
}

Test(remote, objects_keep_their_directories_through_pages_and_two_restores)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct prng random = prng_from_seed(seed);
        struct manifest m = {.dir = directory(1), .topic = "orders"};
        struct remote_dir second = directory(2), third = directory(3);
        struct writer page_bytes = writer_with(MANIFEST_MAX_BYTES);
        append_objects(&m, 3, &random);
        manifest_inherit(&m, &second);
        append_objects(&m, 4, &random);
        struct object_entry page =
            manifest_page_encode(m.objects.items, 5, (struct object_id){1, 1, 0}, &page_bytes);
        object_entries_add(&m.pages, &page);
        object_entries_drop(&m.objects, 5);
        cr_assert_eq(store_and_load(&m).inherited_bytes, 300);

        manifest_inherit(&m, &third);
        append_objects(&m, 1, &random);
        struct meta_tier all = store_and_load(&m);
        cr_assert(all.object_count == 8 && all.bytes == 800 && all.inherited_bytes == 700);
        struct object_entries listed;
        cr_assert_eq(manifest_page_decode(&m, m.pages.items, writer_slice(&page_bytes), &listed),
                     0);
        cr_assert(is_in(&m, &listed.items[2], 1) && is_in(&m, &listed.items[3], 2));
        cr_assert(is_in(&m, &m.objects.items[1], 2) && is_in(&m, &m.objects.items[2], 3));

        struct object_entry kept = m.objects.items[1];
        manifest_set_start(&m, kept.end_offset - 1);
        struct meta_tier rest = store_and_load(&m);
        cr_assert(rest.object_count == 2 && rest.start_epoch == kept.id.leader_epoch);
        cr_assert(rest.first_age_ms == kept.age_ms && rest.end_epoch == all.end_epoch);
        manifest_set_start(&m, m.end + 5);
        rest = store_and_load(&m);
        cr_assert(rest.object_count == 0 && rest.end == all.end + 5 && rest.end_epoch == -1);
        object_entries_close(&listed);
        writer_close(&page_bytes);
        manifest_close(&m);
    }
}

static int16_t version_of(const struct writer *bytes)
{
    struct reader r = reader_of(writer_slice(bytes));
    return read_i16(&r);
}

static int16_t encoded_version(const struct manifest *m)
{
    struct writer bytes = writer_with(MANIFEST_MAX_BYTES);
    manifest_encode(m, &bytes);
    int16_t version = version_of(&bytes);
    writer_close(&bytes);
    return version;
}

/* Earlier releases read these bytes, so the test spells them out. */
Test(remote, a_manifest_without_nonces_and_histories_has_the_bytes_of_version_1)
{
    struct manifest m = {.dir = directory(1), .topic = "t", .written_ms = 5, .high_watermark = 12};
    struct object_entry entry = {{2, 7, 0}, 0, 0, 9, 70, 80, 100, 42, 0x1234, 1, 0};
    manifest_append(&m, &entry, &(struct epochs){1, 1, &(struct epoch_start){2, 0}});
    m.position.index = m.generation = 3;

    struct writer expected = writer_with(1000), bytes = writer_with(1000);
    write_i16(&expected, 1);
    write_u8(&expected, (uint8_t)strlen(m.dir.text));
    write_slice(&expected, slice_of_text(m.dir.text));
    write_bytes(&expected, "\1t", 2);
    static const int64_t FIELDS[][2] = {
        {8, 5},  {8, 0},   {8, 9},  {8, 12},     {1, 0}, {4, 1}, {4, 2}, {8, 0}, /* To the epochs.
                                                                                  */
        {4, 0},  {4, 0},   {4, 1},  {4, 2},      {8, 7}, {2, 0}, {8, 0}, {8, 9}, {8, 70},
        {8, 80}, {8, 100}, {4, 42}, {4, 0x1234}, {4, 1}, {8, 0},
    };
    for (size_t i = 0; i < sizeof FIELDS / sizeof *FIELDS; i++) {
        for (int64_t left = FIELDS[i][0]; left-- > 0;)
            write_u8(&expected, (uint8_t)(FIELDS[i][1] >> 8 * left));
    }
    write_i32(&expected, (int32_t)crc32c(expected.base, expected.size));
    manifest_encode(&m, &bytes);
    cr_assert(slice_equal(writer_slice(&bytes), writer_slice(&expected)));

    (void)store_and_load(&m);
    cr_assert(m.histories.count == 0 && m.position.index == 0 && m.generation == 0);
    cr_assert(m.objects.items[0].id.sequence == 7 && m.objects.items[0].crc == 0x1234);
    writer_close(&expected);
    writer_close(&bytes);
    manifest_close(&m);
}

Test(remote, a_manifest_of_version_2_says_who_wrote_it)
{
    struct manifest m = {.dir = directory(1), .generation = 77, .previous = {4, 5, 6}};
    m.position = (struct meta_position){11, 12, 13, META_RECOVERIES_MAX, {[0] = 14, [7] = 15}};
    for (int32_t i = 1; i < HISTORIES_MAX; i++)
        history_fork(&m.histories, (struct log_history){(uint64_t)-i, i * 10, i, HISTORY_TAKEOVER});
    struct histories written = m.histories;
    cr_assert_eq(encoded_version(&m), 2);

    (void)store_and_load(&m);
    char expected[HISTORY_TEXT_MAX], found[HISTORY_TEXT_MAX];
    cr_assert_gt(history_format(&written, expected), 0);
    (void)history_format(&m.histories, found);
    cr_assert_str_eq(found, expected);
    const struct meta_position *p = &m.position;
    cr_assert(p->index == 11 && p->term == 12 && p->term_id == 13 && m.generation == 77);
    cr_assert(p->recovery_count == 8 && p->recoveries[0] == 14 && p->recoveries[7] == 15);
    cr_assert_eq(object_id_compare(m.previous, (struct object_id){4, 5, 6}), 0);
    manifest_close(&m);
}

Test(remote, pages_and_names_of_both_versions_mix_in_one_manifest)
{
    struct prng random = prng_from_seed(1);
    struct manifest m = {.dir = directory(1)};
    struct writer pages[2] = {writer_with(1000), writer_with(1000)};
    append_objects(&m, 6, &random);
    m.objects.items[3].id.nonce = 33;
    cr_assert_eq(encoded_version(&m), 2); /* Without histories, too. */
    for (uint64_t i = 0; i < 2; i++) {
        struct object_entry page =
            manifest_page_encode(m.objects.items, 2, (struct object_id){1, i, i * 44}, &pages[i]);
        object_entries_add(&m.pages, &page);
        object_entries_drop(&m.objects, 2);
    }
    cr_assert(version_of(&pages[0]) == 1 && version_of(&pages[1]) == 2);
    cr_assert_eq(encoded_version(&m), 2); /* For the name of a page. */
    m.objects.items[1].id.nonce = UINT64_MAX;

    cr_assert_eq(store_and_load(&m).object_count, 6);
    cr_assert(m.pages.items[0].id.nonce == 0 && m.pages.items[1].id.nonce == 44);
    cr_assert(m.objects.items[0].id.nonce == 0 && m.objects.items[1].id.nonce == UINT64_MAX);
    for (uint64_t i = 0; i < 2; i++) {
        struct object_entries listed;
        cr_assert_eq(manifest_page_decode(&m, &m.pages.items[i], writer_slice(&pages[i]), &listed),
                     0);
        cr_assert(listed.items[0].id.nonce == 0 && listed.items[1].id.nonce == i * 33);
        object_entries_close(&listed);
        writer_close(&pages[i]);
    }
    manifest_close(&m);
}

Test(remote, a_later_version_is_not_taken_for_damage)
{
    struct manifest m = {.dir = directory(1)};
    struct writer bytes = writer_with(1000);
    manifest_encode(&m, &bytes);
    bytes.base[1] = 3;
    bytes.size -= 4;
    write_i32(&bytes, (int32_t)crc32c(bytes.base, bytes.size));
    cr_assert_eq(manifest_decode(writer_slice(&bytes), NULL, NULL, &m), -ERR_UNSUPPORTED);
    writer_close(&bytes);
}
