/* SPDX-License-Identifier: MIT */
#include "model/json/json.h"
#include "model/key.h"
#include "model/vector/code.h"
#include "model/vector/floats.h"

#include "test.h"

#include <math.h>

static const uint32_t SIZES[] = { 1, 3, 63, 64, 65, 768, 4096 };
enum { SIZE_COUNT = sizeof SIZES / sizeof *SIZES };

static struct pl_probe probe;
static float vector[PL_VECTOR_DIMENSIONS_MAX];
static uint8_t code[PL_CODE_BYTES_MAX];

/* With a `sparseness` of 10, about nine in ten elements are 0. */
static void fill(float *out, uint32_t count, uint32_t sparseness, uint64_t *seed)
{
    for (uint32_t i = 0; i < count; i++) {
        int thousandths = (int)(test_random(seed) % 2001) - 1000;

        out[i] = test_random(seed) % sparseness == 0 ? (float)thousandths / 1000 : 0;
    }
}

/* Codes are stored. If this fails, the code no longer matches the indexes that users have. */
static void the_bytes_of_codes_are_pinned(void)
{
    static const uint64_t hashes[SIZE_COUNT] = { 0xeb4760e4ddc71b04, 0x733769f0b45cbc70, 0x5ebf1a758e98f760,
                                                 0x08b2f5ba42e67545, 0x4c2c1c9eda37a9fc, 0xa9cbb209fe061135,
                                                 0x1c78863364b1e240 };

    for (size_t size = 0; size < SIZE_COUNT; size++) {
        uint64_t hash;

        for (uint32_t i = 0; i < SIZES[size]; i++)
            vector[i] = (float)((int)((i * 7919 + 13) % 201) - 100) / 7;
        pl_code_make(vector, SIZES[size], code);
        hash = pl_key_hash(pl_bytes((const char *)code, pl_code_bytes(SIZES[size])));
        CHECK_MSG(hash == hashes[size], "%u dimensions: 0x%016llx", SIZES[size], (unsigned long long)hash);
    }
}

/* True if the merit of `vector` is within its bounds, which must not depend on the instructions. */
static bool is_within_bounds(void)
{
    double merit = pl_probe_merit(&probe, pl_probe_score(&probe, vector));
    struct pl_merit_bounds bounds, plain;
    bool has_avx2 = probe.uses_avx2;

    pl_code_make(vector, probe.dimensions, code);
    CHECK(pl_probe_estimate(&probe, code, -INFINITY, &bounds));
    probe.uses_avx2 = false;
    CHECK(pl_probe_estimate(&probe, code, bounds.high, &plain));
    probe.uses_avx2 = has_avx2;
    CHECK(plain.low == bounds.low && plain.high == bounds.high);
    CHECK(!pl_probe_estimate(&probe, code, nextafter(bounds.high, INFINITY), &plain));
    return bounds.low <= merit && merit <= bounds.high;
}

/* Three deviations leave out 0.27%. */
static void bounds_hold_for_dense_and_sparse_vectors(void)
{
    enum { ROUNDS = 60 };
    uint64_t seed = test_seed();
    uint32_t outside = 0, count = 0;

    for (uint32_t round = 0; round < ROUNDS; round++)
        for (size_t size = 0; size < SIZE_COUNT; size++) {
            fill(probe.vector, SIZES[size], round % 2 == 0 ? 1 : 10, &seed);
            pl_probe_init(&probe, SIZES[size], (enum pl_distance)(round % PL_DISTANCE_COUNT));
            for (int i = 0; i < (SIZES[size] > 100 ? 1 : 10); i++, count++) {
                fill(vector, SIZES[size], round % 4 < 2 ? 1 : 10, &seed);
                outside += !is_within_bounds();
            }
        }
    CHECK_MSG(outside <= count / 50, "%u of %u", outside, count);
}

static void bounds_hold_for_equal_zero_and_extreme_vectors(void)
{
    static const float factors[] = { 0, 1, -1, 1e-44F, 1e-20F, 3e38F };
    enum { FACTORS = sizeof factors / sizeof *factors, DIMENSIONS = 100 };
    float base[DIMENSIONS];
    uint64_t seed = 1;

    fill(base, DIMENSIONS, 1, &seed);
    for (enum pl_distance distance = 0; distance < PL_DISTANCE_COUNT; distance++)
        for (size_t pair = 0; pair < (size_t)FACTORS * FACTORS; pair++) {
            for (size_t i = 0; i < DIMENSIONS; i++) {
                probe.vector[i] = base[i] * factors[pair / FACTORS];
                vector[i] = base[i] * factors[pair % FACTORS];
            }
            pl_probe_init(&probe, DIMENSIONS, distance);
            CHECK(isfinite(pl_probe_score(&probe, vector)));
            CHECK_MSG(is_within_bounds(), "distance %d, pair %zu", (int)distance, pair);
        }
}

/* Returns how many elements of a JSON list are read into `vector`. */
static uint32_t read_floats(const char *elements)
{
    struct pl_buf json = { 0 }, bytes = { 0 };
    struct pl_arena arena = { 0 };
    struct pl_value list;
    struct pl_bytes rest;
    struct pl_item item;
    uint32_t count;

    pl_buf_append_format(&json, "{\"V\":[%s]}", elements);
    CHECK(pl_json_read_item(pl_buf_view(&json), PL_JSON_PLAIN, &arena, &bytes, &item, NULL) == 0);
    CHECK(pl_item_find(item, pl_str("V"), &list));
    count = pl_floats_from_list(list.payload, PL_VECTOR_DIMENSIONS_MAX, vector, &rest);
    pl_buf_deinit(&json);
    pl_buf_deinit(&bytes);
    pl_arena_deinit(&arena);
    return count;
}

static void a_printed_float_is_read_back_exactly(void)
{
    uint64_t seed = test_seed();

    for (int i = 0; i < 20000; i++) {
        uint32_t bits = (uint32_t)test_random(&seed);
        char text[64];
        float value;

        memcpy(&value, &bits, sizeof value);
        if (!isfinite(value))
            continue;
        snprintf(text, sizeof text, "%.*g", 9 + i % 29, (double)value);
        CHECK_MSG(read_floats(text) == 1 && vector[0] == value, "%s", text);
    }
}

static void reading_stops_at_what_is_no_float(void)
{
    CHECK(read_floats("0,1e-130,-1e-60,3.4028235e38") == 4);
    CHECK(vector[0] == 0 && vector[1] == 0 && vector[2] == 0 && isfinite(vector[3]));
    CHECK(read_floats("1,3.5e38,1") == 1);
    CHECK(read_floats("1,2,-9e125") == 2);
    CHECK(read_floats("\"1\"") == 0 && read_floats("[1]") == 0 && read_floats("") == 0);
}

int main(void)
{
    RUN(the_bytes_of_codes_are_pinned);
    RUN(bounds_hold_for_dense_and_sparse_vectors);
    RUN(bounds_hold_for_equal_zero_and_extreme_vectors);
    RUN(a_printed_float_is_read_back_exactly);
    RUN(reading_stops_at_what_is_no_float);
    return test_summary();
}
