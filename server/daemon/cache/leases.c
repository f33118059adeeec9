/* SPDX-License-Identifier: MIT */
#include "daemon/cache/leases.h"

/* Ids are consecutive numbers, so they need no hash. */
static size_t slot_of(uint32_t id, uint32_t probe)
{
    return (id + probe * (PL_LEASES_ID_SLOTS / PL_LEASES_ID_PROBES)) % PL_LEASES_ID_SLOTS;
}

uint32_t pl_leases_serial_of(const struct pl_leases *leases, uint32_t id)
{
    for (uint32_t i = 0; i < PL_LEASES_ID_PROBES; i++) {
        uint64_t slot = atomic_load(&leases->ids[slot_of(id, i)]);

        if (slot >> 32 == id && slot != 0)
            return (uint32_t)slot;
    }
    return 0;
}

bool pl_leases_set_serial(struct pl_leases *leases, uint32_t id, uint32_t serial)
{
    bool is_new = pl_leases_serial_of(leases, id) == 0;

    for (uint32_t i = 0; i < PL_LEASES_ID_PROBES; i++) {
        atomic_uint_fast64_t *slot = &leases->ids[slot_of(id, i)];
        uint64_t old = atomic_load(slot);

        if (old == 0 ? is_new : old >> 32 == id) {
            atomic_store(slot, serial == 0 ? 0 : (uint64_t)id << 32 | serial);
            return true;
        }
    }
    return false;
}
