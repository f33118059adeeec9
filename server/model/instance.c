/* SPDX-License-Identifier: MIT */
#include "model/instance.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* A reply may be read late, and two clocks differ in their rates. lua/perilune/client/connector.lua has the same rule. */
enum { LATE_MS = 500, DRIFT_DIVISOR = 1000 };
enum { START_DIGITS = 16 };

void pl_instance_format(struct pl_instance instance, enum pl_instance_host host,
                        char out[PL_INSTANCE_TEXT_BYTES])
{
    int len;

    out[0] = '\0';
    if (instance.start == 0)
        return;
    len = snprintf(out, PL_INSTANCE_TEXT_BYTES, "%016" PRIx64 "-%016" PRIx64, instance.directory,
                   instance.start);
    if (host == PL_INSTANCE_WITH_LEADER)
        len += snprintf(out + len, PL_INSTANCE_TEXT_BYTES - (size_t)len, "/%" PRIu64, instance.age_ms);
    else if (host != PL_INSTANCE_OF_SERVER)
        len += snprintf(out + len, PL_INSTANCE_TEXT_BYTES - (size_t)len,
                        host == PL_INSTANCE_CUT_OFF ? "/cut" : "/");
    if (instance.former != 0)
        snprintf(out + len, PL_INSTANCE_TEXT_BYTES - (size_t)len, "/%016" PRIx64, instance.former);
}

struct pl_bytes pl_instance_name(struct pl_bytes text)
{
    const char *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);

    return slash == NULL ? text : pl_bytes(text.data, (size_t)(slash - text.data));
}

bool pl_instance_has_leader(struct pl_bytes text)
{
    size_t at = pl_instance_name(text).len + 1;

    return at > text.len || (at < text.len && isdigit((unsigned char)text.data[at]));
}

bool pl_instance_is_cut_off(struct pl_bytes text)
{
    size_t at = pl_instance_name(text).len;

    return at < text.len && pl_bytes_has_prefix(pl_bytes(text.data + at, text.len - at), pl_str("/cut"));
}

static bool has_former(struct pl_bytes text, struct pl_bytes name)
{
    return name.len > START_DIGITS && text.len > START_DIGITS &&
           text.data[text.len - START_DIGITS - 1] == '/' &&
           memcmp(text.data + text.len - START_DIGITS, name.data + name.len - START_DIGITS, START_DIGITS) ==
               0;
}

bool pl_instances_differ(struct pl_bytes known, struct pl_bytes reported)
{
    struct pl_bytes name = pl_instance_name(known);

    return name.len > 0 && reported.len > 0 && !pl_bytes_equal(name, pl_instance_name(reported)) &&
           !has_former(reported, name);
}

bool pl_instances_share_directory(struct pl_bytes known, struct pl_bytes reported)
{
    const char *dash = known.len == 0 ? NULL : memchr(known.data, '-', known.len);

    return dash != NULL &&
           pl_bytes_has_prefix(reported, pl_bytes(known.data, (size_t)(dash - known.data) + 1));
}

bool pl_instance_may_be_restart(struct pl_bytes known, struct pl_bytes reported, uint64_t silent_ms)
{
    size_t at = pl_instance_name(reported).len + 1;
    char digits[PL_INSTANCE_TEXT_BYTES];

    if (at > reported.len || !pl_instances_share_directory(known, reported))
        return false;
    snprintf(digits, sizeof digits, "%.*s", (int)(reported.len - at), reported.data + at);
    return strtoull(digits, NULL, 10) <= silent_ms + silent_ms / DRIFT_DIVISOR + LATE_MS;
}
