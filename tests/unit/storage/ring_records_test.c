/* SPDX-License-Identifier: MIT */
/*
 * The stored forms of a ring are frozen: data directories have these bytes. If a test here fails, do not change the bytes.
 * A new form needs a feature (base/feature.h).
 */
#include "engine/execute/lock.h"
#include "engine/records/change.h"
#include "engine/records/outbox.h"
#include "storage/ring/metadata.h"

#include "test.h"

#include <stdlib.h>

/* Spaces in `hex` are ignored. The result is valid until the next call. */
static struct pl_bytes golden(const char *hex)
{
    static char bytes[512];
    size_t len = 0;

    for (; *hex != '\0'; hex += *hex == ' ' ? 1 : 2)
        if (*hex != ' ')
            bytes[len++] = (char)strtoul((char[]){ hex[0], hex[1], '\0' }, NULL, 16);
    return pl_bytes(bytes, len);
}

static bool is(struct pl_bytes bytes, const char *hex)
{
    return pl_bytes_equal(bytes, golden(hex));
}

static struct pl_effect only_put(const struct pl_buf *change)
{
    struct pl_bytes rest = pl_buf_view(change);
    struct pl_effect effect = { 0 };

    CHECK(pl_change_take(&rest, &effect) == 1 && rest.len == 0 && effect.kind == PL_EFFECT_PUT);
    return effect;
}

/* {"P":"x"} */
static const struct pl_item item = { .bytes = { "\x01P\x01\x01x", 5 } };
#define ITEM_FIELD "01 05000000 0150010178"

static const struct pl_lock_id attempt = { .group = 1, .term = 2, .counter = 3, .retry = 4 };
static const struct pl_lock_id prepare = { .group = 5, .term = 6, .counter = 7, .retry = 8 };
#define ATTEMPT "0100 0200000000000000 0300000000000000 0400"
#define PREPARE "0500 0600000000000000 0700000000000000 0800"

/* ---- transactions ------------------------------------------------------------------------------------- */

#define LOCK_KEYS                                                                                            \
    "00 1100000000000090 2100000000000000"                                                                   \
    "01 1200000000000090 0000000000000000"                                                                   \
    "02 1300000000000090 2300000000000000"
#define INTENTS                                                                                              \
    "0900 1d000000 0b000000 00 02 02000000 706b 03000000 746169" ITEM_FIELD                                  \
    "0900 14000000 0c000000 00 02 02000000 706b 03000000 746169 00"

static void a_lock_record(void)
{
    struct pl_operation write = { .asked = { .cascade_depth = 2 },
                                  .plan = { .partition = 9, .pk = pl_str("pk"), .tail = pl_str("tai") } };
    struct pl_lock_record record = { .partition = 9,
                                     .coordinator = 10,
                                     .prepare = prepare,
                                     .attempt = attempt,
                                     .priority = { .time_ms = 0x0102, .serial = 0x0304 } },
                          read;
    struct pl_buf keys = { 0 }, intents = { 0 }, change = { 0 };
    struct pl_effect effect;
    struct pl_intent intent;
    struct pl_fields in;

    pl_lock_key_put(&keys, (struct pl_lock_key){ 0x9000000000000011, 0x21, PL_LOCK_READ });
    pl_lock_key_put(&keys, (struct pl_lock_key){ 0x9000000000000012, 0, PL_LOCK_RESERVE });
    pl_lock_key_put(&keys, (struct pl_lock_key){ 0x9000000000000013, 0x23, PL_LOCK_WRITE });
    pl_fields_end_sized(&intents, pl_intent_begin(&intents, &write, &(struct pl_table){ .id = 11 }, &item));
    pl_fields_end_sized(&intents, pl_intent_begin(&intents, &write, &(struct pl_table){ .id = 12 }, NULL));
    record.keys = pl_buf_view(&keys);
    record.intents = pl_buf_view(&intents);
    pl_lock_record_put(&change, &record);
    effect = only_put(&change);
    CHECK(is(effect.key, "0009 1d 00000000" PREPARE));
    CHECK(is(effect.value, ATTEMPT "0201000000000000 0403000000000000 0a00 33000000" LOCK_KEYS INTENTS));

    CHECK(pl_lock_record_read(effect.key, effect.value, &read) == 0);
    CHECK(read.partition == 9 && read.coordinator == 10);
    CHECK(pl_lock_id_equal(read.prepare, prepare) && pl_lock_id_equal(read.attempt, attempt));
    CHECK(read.priority.time_ms == 0x0102 && read.priority.serial == 0x0304 && is(read.keys, LOCK_KEYS));
    in = (struct pl_fields){ .rest = read.intents };
    CHECK(pl_intent_take(&in, &intent) && intent.table_id == 11 && intent.cascade_depth == 2);
    CHECK(is(intent.pk, "706b") && is(intent.tail, "746169") && intent.has_item &&
          pl_bytes_equal(intent.item.bytes, item.bytes));
    CHECK(pl_intent_take(&in, &intent) && intent.table_id == 12 && !intent.has_item && in.rest.len == 0);
    pl_buf_deinit(&keys);
    pl_buf_deinit(&intents);
    pl_buf_deinit(&change);
}

/* With the feature release-7. */
static void the_intents_of_both_rounds(void)
{
#define CLAIM_KEY "0009 2e 0000000d 9000000000000011 00 76"
    struct pl_operation write = { .plan = { .partition = 9, .pk = pl_str("pk"), .tail = pl_str("tai") } };
    struct pl_index indexes[] = { { .id = 13, .has_claims = true },
                                  { .id = 14, .has_claims = true, .state = PL_INDEX_BACKFILLING } };
    struct pl_table table = { .id = 11, .indexes = indexes, .index_count = 2 };
    struct pl_claim_change change = { 11, 2, -1, golden(CLAIM_KEY), pl_str("v"), pl_bytes("\1\0o", 3) };
    struct pl_buf intents = { 0 };
    struct pl_intent intent;
    struct pl_fields in;

    pl_intent_put_claim(&intents, &change);
    pl_fields_end_sized(&intents, pl_intent_begin(&intents, &write, &table, NULL));
    CHECK(is(pl_buf_view(&intents),
             "0900 31000000 00000000 0b000000 02000000 ffffffff 11000000" CLAIM_KEY
             "01000000 76 03000000 01006f"
             "0900 1c000000 0b000000 20 00 04000000 0d000000 02000000 706b 03000000 746169 00"));

    in = (struct pl_fields){ .rest = pl_buf_view(&intents) };
    CHECK(pl_intent_take(&in, &intent) && intent.is_claim && intent.claim.added == -1);
    CHECK(intent.claim.table_id == 11 && is(intent.claim.key, CLAIM_KEY) &&
          is(intent.claim.owners, "01006f"));
    CHECK(pl_intent_take(&in, &intent) && !intent.is_claim && is(intent.claimed_indexes, "0d000000"));
    pl_buf_deinit(&intents);
}

/* With the feature shared-locks. */
static void a_shared_lock_and_its_intent(void)
{
    struct pl_operation write = {
        .asked = { .actor = PL_ACTOR_TRIGGER, .cascade_depth = 2 },
        .plan = { .partition = 9, .pk = pl_str("pk"), .tail = pl_str("tai"), .shares_lock = true }
    };
    struct pl_buf keys = { 0 }, intents = { 0 };
    struct pl_lock_key key;
    struct pl_intent intent;

    pl_lock_key_put(&keys, (struct pl_lock_key){ 0x9000000000000014, 0x25, PL_LOCK_ADD });
    pl_fields_end_sized(&intents, pl_intent_begin(&intents, &write, &(struct pl_table){ .id = 11 }, &item));
    CHECK(is(pl_buf_view(&keys), "03 1400000000000090 2500000000000000"));
    CHECK(is(pl_buf_view(&intents), "0900 1d000000 0b000000 41 02 02000000 706b 03000000 746169" ITEM_FIELD));

    CHECK(pl_lock_key_take(&(struct pl_fields){ .rest = pl_buf_view(&keys) }, &key) &&
          key.mode == PL_LOCK_ADD);
    CHECK(pl_intent_take(&(struct pl_fields){ .rest = pl_buf_view(&intents) }, &intent));
    CHECK(intent.adds && intent.actor == PL_ACTOR_TRIGGER && pl_bytes_equal(intent.item.bytes, item.bytes));
    CHECK(!pl_intent_take(
        &(struct pl_fields){ .rest =
                                 golden("0900 14000000 0c000000 40 02 02000000 706b 03000000 746169 00") },
        &intent)); /* a delete has no amounts */
    pl_buf_deinit(&keys);
    pl_buf_deinit(&intents);
}

/* A stored lock must still block the item that it was taken for. */
static void the_lock_key_of_an_item(void)
{
    struct pl_place place = { .key = golden("0009 01 0000000b 9000000000000011 706b") };
    struct pl_lock_key key = pl_lock_key_of(&place, PL_LOCK_WRITE);

    CHECK(key.pk_hash == 0x9000000000000011);
    CHECK(key.item_hash == 0x8280B40BEB74796F);
}

static void a_commit_record(void)
{
    struct pl_commit_record record = { .partition = 10,
                                       .attempt = attempt,
                                       .time_ms = 0x0102,
                                       .token_hash = 0x0304,
                                       .prepares = golden("0900" PREPARE) },
                            read;
    struct pl_buf change = { 0 };
    struct pl_effect effect;

    pl_commit_record_put(&change, &record);
    effect = only_put(&change);
    CHECK(is(effect.key, "000a 1e 00000000" ATTEMPT));
    CHECK(is(effect.value, "0201000000000000 0403000000000000 0900" PREPARE));
    CHECK(pl_commit_record_read(effect.key, effect.value, &read) == 0);
    CHECK(read.partition == 10 && pl_lock_id_equal(read.attempt, attempt) && read.time_ms == 0x0102 &&
          read.token_hash == 0x0304);
    CHECK(is(read.prepares, "0900" PREPARE));
    pl_buf_deinit(&change);
}

/* ---- index entries ------------------------------------------------------------------------------------ */

static const struct pl_outbox_pair pair = { .source = 3, .target = 9 };

static void the_head_of_an_outbox(void)
{
    struct pl_outbox_head head = { .drawn = 7, .removed = 5, .bytes = 0x0102 }, read;
    struct pl_buf change = { 0 };
    struct pl_outbox_pair found;
    struct pl_effect effect;

    pl_outbox_put_head(&change, pair, &head);
    effect = only_put(&change);
    CHECK(is(effect.key, "0003 1b 00000000 0009 0000000000000000"));
    CHECK(is(effect.value, "0700000000000000 0500000000000000 0201000000000000"));
    CHECK(pl_outbox_read_head_key(effect.key, &found) && found.source == 3 && found.target == 9);
    CHECK(pl_outbox_read_head(effect.value, &read) == 0 && read.drawn == 7 && read.removed == 5);
    CHECK(read.bytes == 0x0102 && read.record.len == 0 && !pl_outbox_holds_record(effect.key, effect.value));
    pl_buf_deinit(&change);
}

static void the_head_of_an_outbox_with_its_only_record(void)
{
    struct pl_outbox_head head = { .drawn = 7, .removed = 6, .bytes = 2, .record = pl_str("ab") }, read;
    struct pl_buf change = { 0 };
    struct pl_effect effect;

    pl_outbox_put_head(&change, pair, &head);
    effect = only_put(&change);
    CHECK(is(effect.value, "0700000000000000 0600000000000000 0200000000000000 6162"));
    CHECK(pl_outbox_read_head(effect.value, &read) == 0 && is(read.record, "6162"));
    CHECK(pl_outbox_holds_record(effect.key, effect.value));
    CHECK(pl_outbox_read_head(golden("0700000000000000 0500000000000000 0200000000000000 6162"), &read) ==
          PL_ECORRUPT);
    pl_buf_deinit(&change);
}

#define ENTRY_KEY "0009 02 0000000c 9000000000000011 706b"

static void the_entries_of_an_outbox(void)
{
    struct pl_place place = { .key = golden(ENTRY_KEY) };
    uint8_t key[PL_OUTBOX_KEY_BYTES];
    struct pl_buf entries = { 0 };
    struct pl_outbox_entry entry;
    struct pl_fields in;

    pl_outbox_put_entry(&entries, &place, &item, false);
    place.full = pl_str("full");
    pl_outbox_put_entry(&entries, &place, NULL, false);
    CHECK(is(pl_outbox_key(key, pair, 0x0102), "0003 1b 00000000 0009 0000000000000102"));
    CHECK(is(pl_buf_view(&entries),
             "11000000" ENTRY_KEY "00000000" ITEM_FIELD "11000000" ENTRY_KEY "04000000 66756c6c 00"));
    in = (struct pl_fields){ .rest = pl_buf_view(&entries) };
    CHECK(pl_outbox_take_entry(&in, &entry) && is(entry.place.key, ENTRY_KEY) && entry.place.full.len == 0);
    CHECK(entry.has_item && pl_bytes_equal(entry.item.bytes, item.bytes));
    CHECK(pl_outbox_take_entry(&in, &entry) && is(entry.place.full, "66756c6c") && !entry.has_item &&
          in.rest.len == 0);
    pl_buf_deinit(&entries);
}

static void an_inbox_record(void)
{
    struct pl_buf change = { 0 };
    struct pl_effect effect;

    pl_inbox_put(&change, pair, 0x0102);
    effect = only_put(&change);
    CHECK(is(effect.key, "0009 1c 00000000 0003") && is(effect.value, "0201000000000000"));
    pl_buf_deinit(&change);
}

/* ---- the ring metadata -------------------------------------------------------------------------------- */

static const char metadata[] = "03 2800000000000000 02 0900 0400 07000000 0200 01" /* the head */
                               "01 0100"                                           /* old ids */
                               "02 0100 00 02 01 11111111111111111111111111111111 02 6e31 01 61" /* nodes */
                               "   0200 02 01 00 22222222222222222222222222222222 02 6e32 00"
                               "0000 0100 0000 0200 00 01 0500000000000000 1e00000000000000 06000000" /* g0 */
                               "02 0100 0100 00 00000000 0800 0200 01 64000000"
                               "0400 0000 0900 0000 01 00 0000000000000000 1f00000000000000 05000000" /* g4 */
                               "01 0900 0100 00 65000000"
                               "0200 0000 01000000 00000000 00 0400 05000000 66000000 01" /* owners */
                               "01 07000000 0100 0400 0000 01"                            /* moves */
                               "0000000000000000";

static void check_groups(const struct pl_ring_group *meta, const struct pl_ring_group *other)
{
    CHECK(meta->id == 0 && meta->home == 1 && meta->founder == 0 && meta->guest == 2 &&
          meta->guest_term == 5);
    CHECK(!meta->is_dissolving && meta->is_uneven && meta->version == 30 && meta->last_epoch == 6);
    CHECK(meta->replica_count == 2 && meta->replicas[1].id == 8 && meta->replicas[1].node == 2);
    CHECK(meta->replicas[1].is_leaving && meta->replicas[1].added_s == 100);
    CHECK(other->id == 4 && other->founder == 9 && other->is_dissolving && other->replica_count == 1);
}

static void the_ring_metadata(void)
{
    static struct pl_ring ring;
    const struct pl_ring_node *nodes = ring.nodes;
    struct pl_buf encoded = { 0 };

    CHECK(pl_ring_decode(golden(metadata), &ring, NULL) == 0);
    CHECK(ring.version == 40 && ring.last_id == 9 && ring.last_group == 4 && ring.last_epoch == 7);
    CHECK(ring.groups_wanted == 2 && ring.is_paused && ring.old_id_count == 1 && ring.old_ids[0] == 1);
    CHECK(ring.node_count == 2 && nodes[0].state == PL_RING_ACTIVE && nodes[1].state == PL_RING_DRAINING);
    CHECK(nodes[0].groups == 2 && nodes[0].has_set_groups && nodes[0].directory[15] == 0x11);
    CHECK(strcmp(nodes[0].name, "n1") == 0 && strcmp(nodes[0].zone, "a") == 0);
    CHECK(ring.group_count == 2);
    check_groups(&ring.groups[0], &ring.groups[1]);
    CHECK(ring.partition_count == 2 && ring.owners[1].group == 4 && ring.owners[1].epoch == 5);
    CHECK(ring.owners[1].pinned_s == 102 && ring.owners[1].is_hot);
    CHECK(ring.move_count == 1 && ring.moves[0].epoch == 7 && ring.moves[0].partition == 1);
    CHECK(ring.moves[0].from == 4 && ring.moves[0].to == 0 && ring.moves[0].state == PL_RING_MOVE_CANCELLED);
    pl_ring_encode(&ring, &encoded);
    CHECK(is(pl_buf_view(&encoded), metadata));
    pl_buf_deinit(&encoded);
}

int main(void)
{
    RUN(a_lock_record);
    RUN(the_intents_of_both_rounds);
    RUN(a_shared_lock_and_its_intent);
    RUN(the_lock_key_of_an_item);
    RUN(a_commit_record);
    RUN(the_head_of_an_outbox);
    RUN(the_head_of_an_outbox_with_its_only_record);
    RUN(the_entries_of_an_outbox);
    RUN(an_inbox_record);
    RUN(the_ring_metadata);
    return test_summary();
}
