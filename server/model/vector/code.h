/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_VECTOR_CODE_H
#define PL_MODEL_VECTOR_CODE_H

#include "model/table.h"

/**
 * A vector's *code* has 4 bits for each dimension, and lets a search estimate the vector's score with known bounds. It follows
 * RaBitQ (Gao and Long, 2024) without a centre, so it depends on this one vector only:
 *
 *     scale to length 1 ─▸ pad to n, a multiple of 64 ─▸ rotate, which spreads it evenly ─▸ round to 16 levels
 *
 *     code = length f64 ▸ scale f32 ▸ error f32 ▸ n / 2 bytes of levels
 *
 * Byte j of each 32 has level j of 64 in its low half, and level 32 + j in its high half. `scale` times the product of the
 * levels and a rotated unit vector estimates the cosine between the two. `error` bounds the standard deviation of that.
 *
 * Codes are stored, and every machine must make the same bytes. tests/unit/model/vector_test.c pins them.
 */
enum {
    PL_CODE_HEAD_BYTES = 16,
    PL_CODE_GROUP = 64, /* dimensions */
    PL_CODE_BYTES_MAX = PL_CODE_HEAD_BYTES + PL_VECTOR_DIMENSIONS_MAX / 2,
};

static inline uint32_t pl_code_bytes(uint32_t dimensions)
{
    return PL_CODE_HEAD_BYTES + (dimensions + PL_CODE_GROUP - 1) / PL_CODE_GROUP * PL_CODE_GROUP / 2;
}

/** Write pl_code_bytes() bytes. */
void pl_code_make(const float *vector, uint32_t dimensions, uint8_t *out);

/** The vector that is searched for, prepared for comparisons. */
struct pl_probe {
    float vector[PL_VECTOR_DIMENSIONS_MAX]; /* the caller fills this in before pl_probe_init() */
    uint32_t dimensions;
    enum pl_distance distance;
    bool uses_avx2; /* the results are the same without it */

    int8_t levels[PL_VECTOR_DIMENSIONS_MAX]; /* of the rotated unit vector */
    uint32_t level_count;
    double length, squared_length;
    double step, offset, error; /* of the levels */
};

void pl_probe_init(struct pl_probe *probe, uint32_t dimensions, enum pl_distance distance);

/**
 * The exact score of a vector, rounded to the precision of a float. The cosine distance to or from a zero vector is 1.
 */
double pl_probe_score(const struct pl_probe *probe, const float *vector);

/** A score as a *merit*, which is higher for a nearer vector whatever the distance function is. */
double pl_probe_merit(const struct pl_probe *probe, double score);

/** The merit of a vector lies between these, except about once in a thousand times. */
struct pl_merit_bounds {
    double low, high;
};

/** False: the upper bound is below `threshold`, and `*out` is not set. */
bool pl_probe_estimate(const struct pl_probe *probe, const uint8_t *code, double threshold,
                       struct pl_merit_bounds *out);

/** The shortest decimal number that stands for a score. */
void pl_score_to_number(double score, struct pl_number *out);

#endif
