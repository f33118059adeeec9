/* SPDX-License-Identifier: MIT */
#include "storage/store/training.h"

#include "base/fields.h"
#include "storage/store/codec.h"
#include "storage/store/dictionary_files.h"
#include "storage/store/flush_spans.h"
#include "storage/store/store_internal.h"

#include <stdlib.h>
#include <zdict.h>

enum {
    ID_BYTES = sizeof(struct pl_dictionary_id),
    DICTIONARY_BYTES_MAX = (32 << 10) - 32, /* with its headers it fills eight pages */
    SAMPLES_FOR_A_BYTE = 8,                 /* of a dictionary, so that its two copies pay off */
    SAMPLES_BYTES_MIN = 128 << 10,
    SAMPLES_BYTES_MAX = 512 << 10,
    SAMPLE_BYTES_MAX = 8 << 10,
    SHORT_VALUES_MAX = 1 << 16,    /* that the search for samples in the store passes over */
    AFTER_FAILURE_BYTES = 4 << 20, /* of writes, before samples that gave no dictionary are tried again */
    GENERATIONS_MAX = 7,
    RETRAININGS_MAX = 8, /* in one flush */
    TRAININGS_MAX = 64,  /* in one commit */
    SEARCHES_MAX = 16,   /* in one flush, for keyspaces without records */
};

struct training {
    const struct pl_compression_options *options;
    struct pl_training_shortfalls *shortfalls;
    struct pl_bytes spans, remaining_spans;
    uint32_t retraining_count;

    /* For one commit. */
    struct pl_txn *txn; /* a reader's */
    struct pl_cursor *cursor;
    struct pl_decoder decoder;
    struct pl_buf samples, sample_sizes; /* of one keyspace */
    struct pl_buf trained;      /* a key of the keyspace ▸ its new dictionary, each with its length */
    struct pl_buf kept, unused; /* ids */
};

size_t pl_training_find(struct pl_bytes list, struct pl_bytes key, struct pl_dictionary_id *newest)
{
    const char *keyspace = key.data + PL_STORE_KIND_AT;
    size_t low = 0, end = list.len / ID_BYTES;

    while (low < end) {
        size_t middle = low + (end - low) / 2;

        if (memcmp(list.data + middle * ID_BYTES, keyspace, PL_KEYSPACE_BYTES) <= 0)
            low = middle + 1;
        else
            end = middle;
    }
    while (low > 0 && memcmp(list.data + (low - 1) * ID_BYTES, keyspace, PL_KEYSPACE_BYTES) == 0)
        low--;
    if (low < end)
        *newest = pl_dictionaries_id_at(list, end - 1);
    return end - low;
}

/* A number below `bound` that looks random, and differs between flushes. */
static uint64_t draw(const struct training *t, struct pl_bytes seed, uint64_t bound)
{
    uint64_t txn_id = pl_txn_id(t->txn);

    return pl_store_checksum(seed, pl_bytes(&txn_id, sizeof txn_id)) % bound;
}

/* ---- samples ---- */

static bool wants_samples(const struct training *t, size_t total_bytes)
{
    return t->samples.len < total_bytes && !t->samples.failed;
}

/* A long value gives only its beginning, unless samples are lacking. */
static void add_samples(struct training *t, struct pl_bytes value)
{
    do {
        size_t len = value.len < SAMPLE_BYTES_MAX ? value.len : SAMPLE_BYTES_MAX;

        pl_buf_append(&t->samples, value.data, len);
        pl_buf_append(&t->sample_sizes, &len, sizeof len);
        value = pl_bytes(value.data + len, value.len - len);
    } while (value.len > 0 && wants_samples(t, SAMPLES_BYTES_MIN));
}

static void sample_flush(struct training *t, const struct pl_flush_keyspace *keyspace, bool is_even)
{
    struct pl_memtable_entry entry;

    pl_buf_clear(&t->samples);
    pl_buf_clear(&t->sample_sizes);
    for (size_t i = 0; i < keyspace->span_count; i++) {
        size_t total_bytes = is_even ? SAMPLES_BYTES_MAX * (i + 1) / keyspace->span_count : SAMPLES_BYTES_MAX;
        const struct pl_memtable_node *node = keyspace->spans[i].first;

        while (wants_samples(t, total_bytes) && pl_flush_span_read(&keyspace->spans[i], &node, &entry))
            add_samples(t, entry.value);
    }
}

/* Returns how many values were too short. */
static uint32_t sample_span(struct training *t, struct pl_bytes span, uint32_t short_count_max)
{
    struct pl_bytes key, value;
    uint32_t short_count = 0;
    int rc = pl_cursor_seek_in(t->cursor, span, span.len, &key, &value);

    while (rc == 0 && short_count < short_count_max && wants_samples(t, SAMPLES_BYTES_MAX) &&
           pl_bytes_has_prefix(key, span) && pl_decode(&t->decoder, t->txn, key, &value) == 0) {
        if (pl_codec_takes_value(key, value))
            add_samples(t, value);
        else
            short_count++;
        pl_decoder_release(&t->decoder, 0);
        rc = pl_cursor_next(t->cursor, &key, &value);
    }
    return short_count;
}

static void sample_store(struct training *t, struct pl_bytes key)
{
    uint32_t short_count_max = SHORT_VALUES_MAX;
    char span[PL_SPAN_BYTES];

    memcpy(span, key.data, sizeof span);
    for (uint32_t i = 0;
         i < t->options->partition_count && short_count_max > 0 && wants_samples(t, SAMPLES_BYTES_MAX); i++) {
        pl_put_be16(span, (uint16_t)i);
        short_count_max -= sample_span(t, pl_bytes(span, sizeof span), short_count_max);
    }
}

/* ---- new dictionaries ---- */

/* Returns 0, or after how many bytes of writes another try may succeed. */
static uint32_t train(struct training *t, const struct pl_flush_keyspace *keyspace)
{
    char content[DICTIONARY_BYTES_MAX];
    size_t len;

    sample_flush(t, keyspace, true);
    if (t->samples.len < SAMPLES_BYTES_MIN && t->samples.len < keyspace->bytes)
        sample_flush(t, keyspace, false);
    sample_store(t, keyspace->key);
    if (t->samples.failed || t->sample_sizes.failed)
        return 1;
    if (t->samples.len < SAMPLES_BYTES_MIN)
        return SAMPLES_BYTES_MIN - (uint32_t)t->samples.len;
    len = t->samples.len / SAMPLES_FOR_A_BYTE;
    len = ZDICT_trainFromBuffer(content, len < sizeof content ? len : sizeof content, t->samples.data,
                                (const void *)t->sample_sizes.data,
                                (unsigned)(t->sample_sizes.len / sizeof(size_t)));
    if (ZDICT_isError(len))
        return AFTER_FAILURE_BYTES;
    pl_fields_put_sized(&t->trained, keyspace->key);
    pl_fields_put_sized(&t->trained, pl_bytes(content, len));
    return 0;
}

/* True if it has trained one. */
static bool train_first(struct training *t, const struct pl_flush_keyspace *keyspace)
{
    struct pl_bytes name = pl_bytes(keyspace->key.data + PL_STORE_KIND_AT, PL_KEYSPACE_BYTES);
    struct pl_training_shortfall *shortfall =
        &t->shortfalls->slots[pl_store_checksum(name, name) % PL_TRAINING_SHORTFALLS];

    if (memcmp(shortfall->keyspace, name.data, name.len) == 0 && shortfall->bytes > keyspace->bytes) {
        shortfall->bytes -= (uint32_t)keyspace->bytes;
        return false;
    }
    memcpy(shortfall->keyspace, name.data, name.len);
    shortfall->bytes = train(t, keyspace);
    return shortfall->bytes == 0;
}

static bool train_further(struct training *t, const struct pl_flush_keyspace *keyspace, size_t count)
{
    if (count >= GENERATIONS_MAX || t->retraining_count >= RETRAININGS_MAX ||
        draw(t, pl_bytes(keyspace->key.data, PL_SPAN_BYTES), t->options->retrain_bytes << 3 * (count - 1)) >=
            keyspace->bytes ||
        train(t, keyspace) != 0)
        return false;
    t->retraining_count++;
    return true;
}

static void train_due(struct training *t, struct pl_bytes list)
{
    struct pl_flush_keyspace keyspace;
    struct pl_dictionary_id newest;

    for (int done = 0; done < TRAININGS_MAX && pl_flush_spans_take(&t->remaining_spans, &keyspace);) {
        size_t count = pl_training_find(list, keyspace.key, &newest);

        done += count == 0 ? train_first(t, &keyspace) : train_further(t, &keyspace, count);
    }
}

/* ---- unused dictionaries ---- */

/* True also if a read fails. */
static bool is_used(struct training *t, struct pl_dictionary_id id)
{
    char span[PL_SPAN_BYTES];
    struct pl_bytes key, value;

    if (pl_flush_spans_have(t->spans, id.keyspace))
        return true;
    memcpy(span + PL_STORE_KIND_AT, id.keyspace, sizeof id.keyspace);
    for (uint32_t partition = 0; partition < t->options->partition_count; partition++) {
        int rc;

        pl_put_be16(span, (uint16_t)partition);
        rc = pl_cursor_seek_in(t->cursor, pl_bytes(span, sizeof span), sizeof span, &key, &value);
        if (rc == 0 ? pl_bytes_has_prefix(key, pl_bytes(span, sizeof span)) : rc != PL_ENOTFOUND)
            return true;
    }
    return false;
}

static void find_unused(struct training *t, struct pl_bytes list)
{
    size_t count = list.len / ID_BYTES, offset = count == 0 ? 0 : draw(t, pl_str(""), count);

    for (size_t i = 0; i < count; i++) {
        struct pl_dictionary_id id = pl_dictionaries_id_at(list, i);
        bool is_kept = (i + offset) % count >= SEARCHES_MAX || is_used(t, id);

        pl_buf_append(is_kept ? &t->kept : &t->unused, &id, sizeof id);
    }
}

/* ---- the whole ---- */

/* A damaged store needs no further risk, and a full one needs its space for deletes. */
static bool allows_changes(struct pl_store *store)
{
    struct pl_store_room room;

    return !pl_store_is_corrupt(store) && pl_store_room(store, &room) == 0 && !room.low;
}

static int plan_in_txn(struct training *t)
{
    struct pl_bytes list;
    int rc = pl_dictionaries_read_list(t->txn, &list);

    if (rc == 0)
        rc = pl_cursor_open(t->txn, &t->cursor);
    if (rc != 0)
        return rc;
    train_due(t, list);
    find_unused(t, list);
    pl_cursor_close(t->cursor);
    return t->trained.failed || t->kept.failed || t->unused.failed ? PL_ENOMEM : 0;
}

/* The reader ends here, because a write may have to grow the map. */
static int plan(struct training *t, struct pl_store *store)
{
    struct pl_reader *reader = NULL;
    int rc = pl_reader_open(store, &reader);

    pl_buf_clear(&t->trained);
    pl_buf_clear(&t->kept);
    pl_buf_clear(&t->unused);
    if (rc == 0)
        rc = pl_reader_renew(reader, &t->txn);
    if (rc == 0)
        rc = plan_in_txn(t);
    pl_reader_close(reader);
    return rc;
}

/* The file comes first, so that no value ever depends on the tree's copies alone. */
static int write_dictionary(struct pl_txn *txn, struct pl_dictionary_id id, struct pl_bytes content)
{
    int rc = pl_dictionary_file_write(txn->store, id, content);

    return rc != 0 ? rc : pl_dictionary_write(txn, id, content);
}

static int write_changes(struct training *t, struct pl_txn *txn)
{
    struct pl_fields trained = { .rest = pl_buf_view(&t->trained) };
    uint32_t number = (uint32_t)(pl_txn_id(txn) % UINT32_MAX) + 1;
    int rc = 0;

    for (size_t i = 0; i < t->unused.len / ID_BYTES && rc == 0; i++)
        rc = pl_dictionary_delete(txn, pl_dictionaries_id_at(pl_buf_view(&t->unused), i));
    while (rc == 0 && pl_fields_remain(&trained)) {
        struct pl_dictionary_id id = pl_dictionary_id_of(pl_fields_take_sized(&trained), number);

        pl_buf_append(&t->kept, &id, sizeof id);
        rc = t->kept.failed ? PL_ENOMEM : write_dictionary(txn, id, pl_fields_take_sized(&trained));
    }
    if (t->kept.len > 0)
        qsort(t->kept.data, t->kept.len / ID_BYTES, ID_BYTES, pl_dictionary_compare_ids);
    return rc != 0 ? rc : pl_dictionaries_write_list(txn, pl_buf_view(&t->kept));
}

static int commit_changes(struct training *t, struct pl_store *store)
{
    struct pl_txn *txn = NULL;
    int rc = pl_txn_begin(store, &txn);

    if (rc == 0)
        rc = write_changes(t, txn);
    if (rc != 0) {
        pl_txn_abort(txn);
        return pl_store_note_read(store, rc);
    }
    rc = pl_txn_commit(txn);
    for (size_t i = 0; i < t->unused.len / ID_BYTES && rc == 0; i++)
        pl_dictionary_file_remove(store, pl_dictionaries_id_at(pl_buf_view(&t->unused), i));
    return rc;
}

static void deinit(struct training *t)
{
    pl_decoder_deinit(&t->decoder);
    pl_buf_deinit(&t->samples);
    pl_buf_deinit(&t->sample_sizes);
    pl_buf_deinit(&t->trained);
    pl_buf_deinit(&t->kept);
    pl_buf_deinit(&t->unused);
}

int pl_training_run(struct pl_store *store, const struct pl_compression_options *options,
                    struct pl_training_shortfalls *shortfalls, struct pl_bytes spans)
{
    struct training t = { .options = options,
                          .shortfalls = shortfalls,
                          .spans = spans,
                          .remaining_spans = spans,
                          .decoder.cache = pl_compression_cache(store) };
    bool is_planned;
    int rc = 0;

    do {
        is_planned = allows_changes(store) && plan(&t, store) == 0;
        if (is_planned && t.trained.len + t.unused.len > 0)
            rc = commit_changes(&t, store);
    } while (is_planned && rc == 0 && t.remaining_spans.len > 0);
    if (!is_planned || rc != 0) /* some of this flush's bytes were not counted */
        memset(shortfalls, 0, sizeof *shortfalls);
    deinit(&t);
    return rc == PL_EIO ? rc : 0;
}
