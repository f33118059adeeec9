/* SPDX-License-Identifier: MIT */
#include "base/timestamp.h"
#include "cli/transfer/progress.h"
#include "cli/transfer/transfer.h"
#include "model/json/tree.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

/* perilune restore --at. The server does the work, and the command only starts it and shows the progress. */

enum { POLL_US = 50000 };

/* ---- the time --------------------------------------------------------------------------------------- */

/* `digits` is a pattern in which 0 stands for any digit. */
static bool starts_like(const char *text, const char *digits)
{
    for (; *digits != '\0'; text++, digits++)
        if (*digits == '0' ? *text < '0' || *text > '9' : *text != *digits)
            return false;
    return true;
}

/* Such as "90s" or "2h". */
static bool read_age(const char *text, int64_t *at_ms)
{
    static const char units[] = "smhd";
    static const int64_t seconds[] = { 1, 60, 3600, 86400 };
    size_t len = strspn(text, "0123456789");
    struct timespec now;

    if (len == 0 || len > 9 || strlen(text) != len + 1 || strchr(units, text[len]) == NULL)
        return false;
    clock_gettime(CLOCK_REALTIME, &now);
    *at_ms = (now.tv_sec - strtoll(text, NULL, 10) * seconds[strchr(units, text[len]) - units]) * 1000 +
             now.tv_nsec / 1000000;
    return true;
}

/* Z, UTC, +01, +0100 or +01:00. */
static bool read_zone(const char *text, int64_t *offset_ms)
{
    const char *minutes;
    int64_t hours;

    *offset_ms = 0;
    if (strcmp(text, "Z") == 0 || strcmp(text, " UTC") == 0)
        return true;
    if ((*text != '+' && *text != '-') || !starts_like(text + 1, "00"))
        return false;
    hours = 10 * (text[1] - '0') + text[2] - '0';
    minutes = text[3] == '\0' ? "00" : text + 3 + (text[3] == ':');
    if (hours > 23 || !starts_like(minutes, "00") || minutes[0] > '5' || minutes[2] != '\0')
        return false;
    *offset_ms = (*text == '-' ? -1 : 1) * (hours * 60 + strtoll(minutes, NULL, 10)) * 60000;
    return true;
}

static const char EXPECTED[] =
    "expected a time after --at: one with its zone, such as 2026-01-31T12:00:00Z or "
    "2026-01-31T13:00+01:00; an age, such as 90s, 10m, 2h or 3d; or latest";

/* ISO 8601. A date that does not exist, such as February 30, comes back changed when it is formatted again. */
static const char *read_date(const char *text, int64_t *at_ms)
{
    enum { DATE_LEN = 10, MINUTES_END = 16, SECONDS_END = 19 };
    char given[PL_TIMESTAMP_BYTES], again[PL_TIMESTAMP_BYTES];
    const char *seconds, *zone;
    int64_t offset_ms;

    if (!starts_like(text, "0000-00-00T00:00") && !starts_like(text, "0000-00-00 00:00"))
        return EXPECTED;
    seconds = text + MINUTES_END;
    zone = starts_like(seconds, ":00") ? text + SECONDS_END : seconds;
    if (zone > seconds && starts_like(zone, ".0"))
        zone += 1 + strspn(zone + 1, "0123456789");
    if (!read_zone(zone, &offset_ms))
        return EXPECTED;
    snprintf(given, sizeof given, "%.10sT%.5s%.7s", text, text + DATE_LEN + 1,
             zone > seconds ? seconds : ":00");
    *at_ms = pl_timestamp_parse(given);
    pl_timestamp_format(*at_ms, again);
    *at_ms -= offset_ms;
    return memcmp(given, again, SECONDS_END) == 0 ? NULL
                                                  : "the date or time of day after --at does not exist";
}

const char *pl_transfer_read_time(const char *text, int64_t *at_ms)
{
    const char *problem;

    *at_ms = PL_TRANSFER_LATEST;
    if (strcmp(text, "latest") == 0)
        return NULL;
    problem = read_age(text, at_ms) ? NULL : read_date(text, at_ms);
    return problem == NULL && *at_ms < 0 ? "the time after --at is before 1970" : problem;
}

/* ---- the restore ------------------------------------------------------------------------------------ */

struct target {
    bool is_of_source; /* it is restored from the requested table */
    bool is_requested; /* and to the requested time, if there is one */
    bool is_restoring, lacks_space;
    int64_t at_ms;
    uint64_t item_count;
};

static int describe(const struct pl_transfer *transfer, struct pl_database *db, struct target *out,
                    struct pl_reason *why)
{
    struct pl_reply_line reply;
    cJSON *description;
    const cJSON *origin;
    int rc = pl_database_ask(db, &reply, why, "DESCRIBE %s", transfer->new_name);

    if (rc != 0)
        return rc;
    description = cJSON_ParseWithLength(reply.text.data, reply.text.len);
    if (description == NULL)
        return PL_ENOMEM;
    origin = pl_json_get(description, "restored_from");
    out->at_ms = (int64_t)pl_json_get_number(origin, "at_ms", 0);
    out->is_of_source = strcmp(pl_json_get_text(origin, "table", ""), transfer->table) == 0;
    out->is_requested =
        out->is_of_source && (transfer->at_ms == PL_TRANSFER_LATEST || transfer->at_ms == out->at_ms);
    out->is_restoring = strcmp(pl_json_get_text(description, "state", ""), "restoring") == 0;
    out->lacks_space = cJSON_HasObjectItem(description, "waits_for");
    out->item_count = (uint64_t)pl_json_get_number(description, "items", 0);
    cJSON_Delete(description);
    return 0;
}

static int refuse_name(const struct pl_transfer *transfer, const struct target *target, struct pl_reason *why)
{
    char at[PL_TIMESTAMP_BYTES];

    pl_timestamp_format(target->at_ms, at);
    if (!target->is_of_source)
        return pl_reason_set(why, PL_EEXISTS,
                             "the table %s already exists: give the restored one another name with --as",
                             transfer->new_name);
    if (target->is_restoring)
        return pl_reason_set(why, PL_EEXISTS,
                             "the table %s is already being restored from %s: to wait for it, use --at %s",
                             transfer->new_name, transfer->table, at);
    return pl_reason_set(
        why, PL_EEXISTS,
        "the table %s was already restored from %s as of %s: for another copy, use another name with --as",
        transfer->new_name, transfer->table, at);
}

/* A command that is run again continues to wait for the restore that it has started. */
static int start(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why)
{
    struct pl_reply_line reply;
    struct target target = { 0 };
    char at[32] = "";
    int rc = describe(transfer, db, &target, why);

    if (rc == 0)
        return target.is_requested && target.is_restoring ? 0 : refuse_name(transfer, &target, why);
    if (rc != PL_ENOTABLE)
        return rc;
    why->text[0] = '\0';
    if (transfer->at_ms != PL_TRANSFER_LATEST)
        snprintf(at, sizeof at, " AT %" PRId64, transfer->at_ms);
    rc = pl_database_ask(db, &reply, why, "RECOVERY RESTORE %s AS %s%s", transfer->table, transfer->new_name,
                         at);
    /* After a failover the request is sent again, and the first one may have created the table. */
    if (rc == PL_EEXISTS)
        return describe(transfer, db, &target, why) == 0 && target.is_requested
                   ? 0
                   : refuse_name(transfer, &target, why);
    return rc;
}

static int wait_until_complete(const struct pl_transfer *transfer, struct pl_database *db,
                               struct pl_progress_meter *meter, struct target *target, struct pl_reason *why)
{
    bool has_told = false;
    int rc;

    while ((rc = describe(transfer, db, target, why)) == 0 && target->is_requested && target->is_restoring) {
        if (target->lacks_space && !has_told)
            pl_progress_note("the restore waits for disk space: free some, or cancel it with DROP %s",
                             transfer->new_name);
        has_told = has_told || target->lacks_space;
        rc = pl_progress_show(meter, target->item_count, why);
        if (rc != 0)
            break;
        usleep(POLL_US);
    }
    if (rc == PL_ENOTABLE || (rc == 0 && !target->is_requested))
        return pl_reason_set(why, PL_ENOTABLE, "the table %s was dropped before it was complete",
                             transfer->new_name);
    if (rc != 0)
        pl_progress_note(
            "the restore continues in the database: DESCRIBE %s shows its progress, and DROP cancels it",
            transfer->new_name);
    return rc;
}

int pl_transfer_restore_time(const struct pl_transfer *transfer, struct pl_database *db,
                             struct pl_reason *why)
{
    struct pl_progress_meter meter = pl_progress_begin("restored", 0);
    struct target target = { 0 };
    char at[PL_TIMESTAMP_BYTES];
    int rc = start(transfer, db, why);

    if (rc == 0)
        rc = wait_until_complete(transfer, db, &meter, &target, why);
    if (rc != 0)
        return rc;
    pl_timestamp_format(target.at_ms, at);
    pl_progress_end(&meter, target.item_count, "to", transfer->new_name);
    pl_progress_note("they are the items that %s had at %s", transfer->table, at);
    pl_progress_note(
        "the new table has no ttl, stream, recovery_days, deletion_protection or tags: set them again");
    return 0;
}
