/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_FEATURE_SET_H
#define PL_BASE_FEATURE_SET_H

#include <stdbool.h>
#include <stdint.h>

/**
 * A set of features, as a bit mask. base/feature.h lists them. The type has a header of its own, so that a new feature
 * does not rebuild every file that only carries a set.
 *
 * Never keep a set in another integer type, because C would drop its upper half without a warning.
 */
typedef uint64_t pl_feature_set;

/*
 * Releases up to 0.3.0 store and send a set in exactly four bytes. So a set is written as two halves. The lower half
 * keeps its old place. Its bit 31 is no feature: it says that there is an upper half, which each format keeps where
 * those releases skip it. They take bit 31 for a feature that they lack, and refuse the data with their usual message.
 */
#define PL_FEATURES_HAS_UPPER_HALF (UINT32_C(1) << 31)

static inline uint32_t pl_features_upper_half(pl_feature_set features)
{
    return (uint32_t)(features >> 32);
}

static inline uint32_t pl_features_lower_half(pl_feature_set features)
{
    return (uint32_t)features | (pl_features_upper_half(features) != 0 ? PL_FEATURES_HAS_UPPER_HALF : 0);
}

static inline bool pl_features_has_upper_half(uint32_t lower_half)
{
    return (lower_half & PL_FEATURES_HAS_UPPER_HALF) != 0;
}

static inline pl_feature_set pl_features_join(uint32_t lower_half, uint32_t upper_half)
{
    return (pl_feature_set)upper_half << 32 | (lower_half & ~PL_FEATURES_HAS_UPPER_HALF);
}

#endif
