/* SPDX-License-Identifier: MIT */
#include "model/instance.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* A reply may be read late, and two clocks differ in their rates. lua/perilune/client/connector.lua has the same rule. */
enum { LATE_MS = 500, DRIFT_DIVISOR = 1000 };

void pl_instance_format(struct pl_instance instance, bool is_cluster, char out[PL_INSTANCE_TEXT_BYTES])
{
    int len;

    out[0] = '\0';
    if (instance.start == 0)
        return;
    len = snprintf(out, PL_INSTANCE_TEXT_BYTES, "%016" PRIx64 "-%016" PRIx64, instance.directory,
                   instance.start);
    if (is_cluster)
        snprintf(out + len, PL_INSTANCE_TEXT_BYTES - (size_t)len, "/%" PRIu64, instance.age_ms);
}

struct pl_bytes pl_instance_name(struct pl_bytes text)
{
    const char *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);

    return slash == NULL ? text : pl_bytes(text.data, (size_t)(slash - text.data));
}

bool pl_instances_differ(struct pl_bytes a, struct pl_bytes b)
{
    return a.len > 0 && b.len > 0 && !pl_bytes_equal(pl_instance_name(a), pl_instance_name(b));
}

bool pl_instance_may_be_restart(struct pl_bytes text, uint64_t silent_ms)
{
    size_t at = pl_instance_name(text).len + 1;
    char digits[PL_INSTANCE_TEXT_BYTES];

    if (at > text.len)
        return false;
    snprintf(digits, sizeof digits, "%.*s", (int)(text.len - at), text.data + at);
    return strtoull(digits, NULL, 10) <= silent_ms + silent_ms / DRIFT_DIVISOR + LATE_MS;
}
