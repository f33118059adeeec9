/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_NOTES_H
#define PL_ENGINE_REGION_NOTES_H

#include "engine/region/flow.h"

/**
 * What this folder keeps in `notes` of struct pl_global:
 *
 *     hash u64 ▸ token u64 ▸ stamps                                                    (little-endian)
 *
 * Releases before tokens read only the hash, and drop the rest when they lead. So any field may be missing, and is then zero.
 * Never store a hash of zero: such a leader would take it for a change of all settings, and send those to the other regions.
 */
struct pl_region_notes {
    uint64_t hash;          /* of the settings that `settings_at` belongs to, as those releases compute it */
    uint64_t token;         /* see identity.h */
    struct pl_bytes stamps; /* see settings.h */
};

/** `stamps` is a view into `global`. */
struct pl_region_notes pl_region_notes_of(const struct pl_global *global);

/** The bytes live as long as the flow. PL_ENOMEM. */
int pl_region_notes_set(struct pl_flow *flow, struct pl_global *global, struct pl_region_notes notes);

#endif
