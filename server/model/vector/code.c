/* SPDX-License-Identifier: MIT */
#include "model/vector/code.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#ifdef __x86_64__
#include <immintrin.h>
#endif

enum {
    ROUNDS = 6, /* of the rotation. With fewer, sparse vectors stay uneven */
    LANES =
        8, /* partial sums. Their number fixes the order of additions, and lets the compiler use vector instructions */
    HALF_GROUP = PL_CODE_GROUP / 2,
    TOP_LEVEL = 15,
    PROBE_TOP_LEVEL = 127,
    DEVIATIONS = 3,
    PAGE_BYTES = 4096,
};

static const float STEP =
    0.335F; /* the best one for 16 levels of a normal distribution, in standard deviations */
static const float MIDDLE_LEVEL = TOP_LEVEL / 2.0F;
static const double ROUNDING = 1e-6; /* more than that of floats */

struct head {
    double length;
    float scale, error;
};

_Static_assert(sizeof(struct head) == PL_CODE_HEAD_BYTES, "the head is stored as it is");

/* ---- exact arithmetic ------------------------------------------------------------------------------- */

static inline double term(float a, float b, bool of_difference)
{
    return of_difference ? ((double)a - b) * ((double)a - b) : (double)a * b;
}

static inline double sum_terms(const float *a, const float *b, uint32_t count, bool of_differences)
{
    double sums[LANES] = { 0 }, sum = 0;
    size_t i = 0;

    for (; i + LANES <= count; i += LANES)
        for (size_t lane = 0; lane < LANES; lane++)
            sums[lane] += term(a[i + lane], b[i + lane], of_differences);
    for (; i < count; i++)
        sum += term(a[i], b[i], of_differences);
    for (size_t lane = 0; lane < LANES; lane++)
        sum += sums[lane];
    return sum;
}

static double product(const float *a, const float *b, uint32_t count)
{
    return sum_terms(a, b, count, false);
}

/* Unlike a cast, this keeps scores that are beyond the range of a float. */
static double round_like_float(double value)
{
    int exponent;
    float fraction = (float)frexp(value, &exponent);

    return ldexp(fraction, exponent);
}

static double cosine_distance(const struct pl_probe *probe, const float *vector)
{
    double lengths = sqrt(product(vector, vector, probe->dimensions) * probe->squared_length);
    double distance = lengths > 0 ? 1 - product(vector, probe->vector, probe->dimensions) / lengths : 1;

    return distance < 4 * DBL_EPSILON ? 0 : distance;
}

double pl_probe_score(const struct pl_probe *probe, const float *vector)
{
    if (probe->distance == PL_DISTANCE_COSINE)
        return round_like_float(cosine_distance(probe, vector));
    if (probe->distance == PL_DISTANCE_EUCLIDEAN)
        return round_like_float(sqrt(sum_terms(vector, probe->vector, probe->dimensions, true)));
    return round_like_float(product(vector, probe->vector, probe->dimensions));
}

double pl_probe_merit(const struct pl_probe *probe, double score)
{
    if (probe->distance == PL_DISTANCE_COSINE)
        return 1 - score;
    return probe->distance == PL_DISTANCE_EUCLIDEAN ? -score * score : score;
}

void pl_score_to_number(double score, struct pl_number *out)
{
    double shortest = score;
    char text[32];

    /* The score of a text is more precise than a float, so no shorter form can be equal to it. */
    for (int digits = round_like_float(score) == score ? FLT_DIG : FLT_DECIMAL_DIG; digits <= FLT_DECIMAL_DIG;
         digits++) {
        snprintf(text, sizeof text, "%.*e", digits - 1, score);
        shortest = strtod(text, NULL);
        if (round_like_float(shortest) == score)
            break;
    }
    if (pl_number_from_double(shortest, out, NULL) != 0)
        *out = (struct pl_number){ 0 }; /* no sum of products of floats is out of range */
}

/* ---- the rotation ----------------------------------------------------------------------------------- */

/* One output of SplitMix64. */
static uint64_t random_bits(uint64_t position)
{
    uint64_t bits = (position + 1) * UINT64_C(0x9E3779B97F4A7C15);

    bits = (bits ^ bits >> 30) * UINT64_C(0xBF58476D1CE4E5B9);
    bits = (bits ^ bits >> 27) * UINT64_C(0x94D049BB133111EB);
    return bits ^ bits >> 31;
}

/* The factor 1/8 undoes the growth in the six calls of mix() that follow. */
static void flip_signs(float *elements, size_t count, uint64_t round)
{
#define SIGN(bits, bit) ((bits) >> (bit) & 1 ? -0.125F : 0.125F)
#define SIGNS(bits)     { SIGN(bits, 0), SIGN(bits, 1), SIGN(bits, 2), SIGN(bits, 3) }
#define FOUR_ROWS(bits) SIGNS(bits), SIGNS((bits) + 1), SIGNS((bits) + 2), SIGNS((bits) + 3)
    static const float factors[16][4] = { FOUR_ROWS(0), FOUR_ROWS(4), FOUR_ROWS(8), FOUR_ROWS(12) };
#undef FOUR_ROWS
#undef SIGNS
#undef SIGN

    for (size_t group = 0; group < count; group += PL_CODE_GROUP) {
        uint64_t bits = random_bits(round * PL_VECTOR_DIMENSIONS_MAX + group);

        for (size_t i = group; i < group + PL_CODE_GROUP; i += 4, bits >>= 4)
            for (size_t j = 0; j < 4; j++)
                elements[i + j] *= factors[bits & 15][j];
    }
}

/* Six of these are Hadamard transforms of 64 elements each, and a transposition. */
static void mix(const float *restrict from, float *restrict to, size_t half)
{
    for (size_t i = 0; i < half; i++) {
        to[2 * i] = from[i] + from[half + i];
        to[2 * i + 1] = from[i] - from[half + i];
    }
}

/* `out` receives the rotated unit vector, or zeroes. Returns the number of its elements. */
static uint32_t rotate(const float *vector, uint32_t dimensions, double length,
                       float out[PL_VECTOR_DIMENSIONS_MAX])
{
    uint32_t count = 2 * (pl_code_bytes(dimensions) - PL_CODE_HEAD_BYTES);
    double inverse = length > 0 ? 1 / length : 0;
    float other[PL_VECTOR_DIMENSIONS_MAX];

    memset(out, 0, count * sizeof *out);
    for (size_t i = 0; i < dimensions; i++)
        out[i] = (float)(vector[i] * inverse);
    for (uint64_t round = 0; round < ROUNDS; round++) {
        flip_signs(out, count, round);
        for (int pass = 0; pass < 3; pass++) {
            mix(out, other, count / 2);
            mix(other, out, count / 2);
        }
    }
    return count;
}

/* ---- codes ------------------------------------------------------------------------------------------ */

static inline uint8_t level_of(float steps)
{
    int level = (int)(steps + (MIDDLE_LEVEL + 0.5F));

    return (uint8_t)(level < 0 ? 0 : level > TOP_LEVEL ? TOP_LEVEL : level);
}

void pl_code_make(const float *vector, uint32_t dimensions, uint8_t *out)
{
    struct head head = { .length = sqrt(product(vector, vector, dimensions)) };
    float unit[PL_VECTOR_DIMENSIONS_MAX], rounded[PL_VECTOR_DIMENSIONS_MAX];
    uint32_t count = rotate(vector, dimensions, head.length, unit);
    float per_step = sqrtf((float)count) / STEP;
    double along;

    for (size_t group = 0; group < count; group += PL_CODE_GROUP)
        for (size_t j = 0; j < HALF_GROUP; j++) {
            uint8_t low = level_of(unit[group + j] * per_step),
                    high = level_of(unit[group + HALF_GROUP + j] * per_step);

            rounded[group + j] = (float)low - MIDDLE_LEVEL;
            rounded[group + HALF_GROUP + j] = (float)high - MIDDLE_LEVEL;
            out[PL_CODE_HEAD_BYTES + group / 2 + j] = (uint8_t)(low | high << 4);
        }
    along = product(rounded, unit, count);
    if (along > 0) {
        double squared_tangent = product(rounded, rounded, count) / (along * along) - 1;

        head.scale = (float)(1 / along);
        head.error = squared_tangent > 0 ? (float)sqrt(squared_tangent / (count - 1)) : 0;
    }
    memcpy(out, &head, sizeof head);
}

/* ---- estimates -------------------------------------------------------------------------------------- */

static int32_t multiply_plain(const uint8_t *code, const int8_t *levels, uint32_t count)
{
    int32_t sum = 0;

    for (const int8_t *end = levels + count; levels < end; levels += PL_CODE_GROUP, code += HALF_GROUP)
        for (size_t j = 0; j < HALF_GROUP; j++)
            sum += (int16_t)((code[j] & TOP_LEVEL) * levels[j] + (code[j] >> 4) * levels[HALF_GROUP + j]);
    return sum;
}

#ifdef __x86_64__
static bool has_avx2(void)
{
    return __builtin_cpu_supports("avx2");
}

__attribute__((target("avx2"))) static int32_t multiply_avx2(const uint8_t *code, const int8_t *levels,
                                                             uint32_t count)
{
    const __m256i mask = _mm256_set1_epi8(TOP_LEVEL), ones = _mm256_set1_epi16(1);
    __m256i sums = _mm256_setzero_si256();
    __m128i folded;

    for (const int8_t *end = levels + count; levels < end; levels += PL_CODE_GROUP, code += HALF_GROUP) {
        __m256i bytes = _mm256_loadu_si256((const void *)code);
        __m256i low =
            _mm256_maddubs_epi16(_mm256_and_si256(bytes, mask), _mm256_loadu_si256((const void *)levels));
        __m256i high = _mm256_maddubs_epi16(_mm256_and_si256(_mm256_srli_epi16(bytes, 4), mask),
                                            _mm256_loadu_si256((const void *)(levels + HALF_GROUP)));

        /* A search reads adjacent codes, and the processor's own prefetching stops at the end of each page. */
        __builtin_prefetch(code + PAGE_BYTES);
        sums = _mm256_add_epi32(sums, _mm256_madd_epi16(_mm256_add_epi16(low, high), ones));
    }
    folded = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
    folded = _mm_add_epi32(folded, _mm_unpackhi_epi64(folded, folded));
    return _mm_cvtsi128_si32(_mm_add_epi32(folded, _mm_srli_epi64(folded, 32)));
}
#else
#define multiply_avx2 multiply_plain

static bool has_avx2(void)
{
    return false;
}
#endif

void pl_probe_init(struct pl_probe *probe, uint32_t dimensions, enum pl_distance distance)
{
    float unit[PL_VECTOR_DIMENSIONS_MAX], largest = 0;
    int32_t sum = 0;

    probe->dimensions = dimensions;
    probe->distance = distance;
    probe->uses_avx2 = has_avx2();
    probe->squared_length = product(probe->vector, probe->vector, dimensions);
    probe->length = sqrt(probe->squared_length);
    probe->level_count = rotate(probe->vector, dimensions, probe->length, unit);
    for (size_t i = 0; i < probe->level_count; i++)
        largest = fabsf(unit[i]) > largest ? fabsf(unit[i]) : largest;
    probe->step = (double)largest / PROBE_TOP_LEVEL;
    for (size_t i = 0; i < probe->level_count; i++) {
        probe->levels[i] = (int8_t)(largest > 0 ? lrint(unit[i] / probe->step) : 0);
        sum += probe->levels[i];
    }
    probe->offset = sum * (double)MIDDLE_LEVEL;
    probe->error = probe->step / sqrt(12) + ROUNDING; /* that of a uniform distribution */
}

/* The merit of a vector with that length and cosine. `margin` is a share to add, for the rounding of its exact score. */
static inline double merit_of(const struct pl_probe *probe, double length, double cosine, double margin)
{
    double merit = cosine;

    if (probe->distance == PL_DISTANCE_DOT_PRODUCT)
        merit = cosine * length * probe->length;
    else if (probe->distance == PL_DISTANCE_EUCLIDEAN)
        merit = length * (2 * cosine * probe->length - length) - probe->squared_length;
    return merit + fabs(merit) * margin;
}

bool pl_probe_estimate(const struct pl_probe *probe, const uint8_t *code, double threshold,
                       struct pl_merit_bounds *out)
{
    const uint8_t *levels = code + PL_CODE_HEAD_BYTES;
    int32_t sum = probe->uses_avx2 ? multiply_avx2(levels, probe->levels, probe->level_count)
                                   : multiply_plain(levels, probe->levels, probe->level_count);
    double cosine, slack, least, squared_sine, high;
    struct head head;

    memcpy(&head, code, sizeof head);
    cosine = (sum - probe->offset) * probe->step * head.scale;
    slack = DEVIATIONS * (head.error + probe->error);
    if (merit_of(probe, head.length, cosine + slack, ROUNDING) < threshold)
        return false;

    /* The code's error shrinks with the sine of the angle, so the bounds of near vectors are tighter. */
    least = fabs(cosine) > slack ? fabs(cosine) - slack : 0;
    squared_sine = least < 1 ? 1 - least * least : 0;
    slack = DEVIATIONS * sqrt(squared_sine * head.error * head.error + probe->error * probe->error);
    high = merit_of(probe, head.length, cosine + slack, ROUNDING);
    if (high < threshold)
        return false;
    *out = (struct pl_merit_bounds){ merit_of(probe, head.length, cosine - slack, -ROUNDING), high };
    return true;
}
