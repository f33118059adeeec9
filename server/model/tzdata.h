/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TZDATA_H
#define PL_MODEL_TZDATA_H

#include "model/zone.h"

/** The machine's time zones, in $TZDIR or /usr/share/zoneinfo. Any thread may call these functions. */
enum { PL_ZONE_NAME_MAX = 63 };

/**
 * The zone with this IANA name. Its first use reads a file, and it then stays until the process ends. "UTC" needs no file, and
 * gives NULL. PL_ENOTFOUND names the likely zone or the missing package, and is not remembered. PL_EIO, PL_ECORRUPT, PL_ENOMEM.
 */
int pl_tzdata_find(struct pl_bytes name, const struct pl_zone **out, struct pl_reason *why);

/** The release from which the first zone was read, such as "2026b", or "unknown". NULL: no zone has been read. */
const char *pl_tzdata_version(void);

#endif
