/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_CACHE_LEASES_H
#define PL_DAEMON_CACHE_LEASES_H

#include "model/key.h"

#include <stdatomic.h>

/**
 * What every read checks in front of Perilune, without a lock: that its partition has a cache lease, and that the WATCH which
 * brought the lease has confirmed its table or index. daemon/cache/watch.c writes it.
 *
 * The list of watched tables has a *serial*, which grows whenever a table or index joins it.
 */
enum {
    PL_LEASES_PARTITIONS_MAX = 4096,
    PL_LEASES_ID_SLOTS = 16384,
    PL_LEASES_ID_PROBES = 8,
};

/** The serial of an id that the origin does not have. No lease covers it. */
#define PL_LEASES_REFUTED UINT32_MAX

/** Readers load `until_ns` first, so it is stored last. */
struct pl_cache_lease {
    atomic_uint_fast64_t until_ns;
    atomic_uint_fast64_t generation; /* raising it voids the partition's entries */
    atomic_uint serial;
};

struct pl_leases {
    atomic_uint partition_count; /* 1 until the origin has answered */
    struct pl_cache_lease all;   /* for scans: the least of all partitions */
    struct pl_cache_lease partitions[PL_LEASES_PARTITIONS_MAX];
    atomic_uint_fast64_t
        ids[PL_LEASES_ID_SLOTS]; /* an id, and in the low half the serial with which it joined */
};

/** 0: the table or index is not watched. */
uint32_t pl_leases_serial_of(const struct pl_leases *leases, uint32_t id);

/** Set that serial; 0 removes the id. One thread at a time. False: there is no room. */
bool pl_leases_set_serial(struct pl_leases *leases, uint32_t id, uint32_t serial);

static inline const struct pl_cache_lease *pl_leases_of_hash(const struct pl_leases *leases, uint64_t pk_hash)
{
    return &leases->partitions[pl_key_partition(pk_hash, atomic_load(&leases->partition_count))];
}

static inline bool pl_cache_lease_covers(const struct pl_cache_lease *lease, uint32_t serial, uint64_t now_ns)
{
    return now_ns < atomic_load(&lease->until_ns) && serial != 0 && serial <= atomic_load(&lease->serial);
}

#endif
