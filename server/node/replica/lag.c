/* SPDX-License-Identifier: MIT */
#include "node/replica/lag.h"

#include <string.h>

/* What the log has lost, for another leader's entries, is forgotten too. */
static void forget(struct pl_lag *lag, uint64_t newest, uint64_t applied)
{
    uint32_t gone = 0;

    while (lag->count > 0 && lag->samples[lag->count - 1].entry > newest)
        lag->count--;
    while (gone < lag->count && lag->samples[gone].entry <= applied)
        gone++;
    lag->count -= gone;
    memmove(lag->samples, lag->samples + gone, lag->count * sizeof lag->samples[0]);
}

/* Two become one, with the older's time. The oldest stay as they are: they are what is told next. */
static void thin_out(struct pl_lag *lag)
{
    uint32_t kept = PL_LAG_SAMPLES_MAX / 4;

    for (uint32_t i = kept; i + 1 < lag->count; i += 2) {
        lag->samples[kept].at_ms = lag->samples[i].at_ms;
        lag->samples[kept++].entry = lag->samples[i + 1].entry;
    }
    lag->count = kept;
}

void pl_lag_note(struct pl_lag *lag, uint64_t newest, uint64_t applied, uint64_t now_ms)
{
    forget(lag, newest, applied);
    if (newest <= applied || (lag->count > 0 && lag->samples[lag->count - 1].entry == newest))
        return;
    if (lag->count == PL_LAG_SAMPLES_MAX)
        thin_out(lag);
    if (lag->count == 0 || lag->samples[lag->count - 1].at_ms != now_ms)
        lag->samples[lag->count++].at_ms = now_ms;
    lag->samples[lag->count - 1].entry = newest;
}

uint64_t pl_lag_ms(const struct pl_lag *lag, uint64_t now_ms)
{
    return lag->count == 0 ? 0 : now_ms - lag->samples[0].at_ms;
}
