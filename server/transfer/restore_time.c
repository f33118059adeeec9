/* SPDX-License-Identifier: MIT */
#include "format/timestamp.h"
#include "transfer/progress.h"
#include "transfer/transfer.h"

#include <cjson/cJSON.h>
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

static bool read_zone(const char *text, int64_t *offset_ms)
{
    int64_t hours, minutes;

    *offset_ms = 0;
    if (strcmp(text, "Z") == 0 || strcmp(text, " UTC") == 0)
        return true;
    if ((*text != '+' && *text != '-') || !starts_like(text + 1, "00:00") || text[6] != '\0')
        return false;
    hours = strtoll(text + 1, NULL, 10);
    minutes = strtoll(text + 4, NULL, 10);
    *offset_ms = (*text == '-' ? -1 : 1) * (hours * 60 + minutes) * 60000;
    return hours < 24 && minutes < 60;
}

/* RFC 3339. A date that does not exist, such as February 30, comes back changed when it is formatted again. */
static bool read_date(const char *text, int64_t *at_ms)
{
    enum { DATE_LEN = 10, SECONDS_END = 19 };
    char given[PL_TIMESTAMP_BYTES], again[PL_TIMESTAMP_BYTES];
    const char *zone;
    int64_t offset_ms;

    if (!starts_like(text, "0000-00-00T00:00:00") && !starts_like(text, "0000-00-00 00:00:00"))
        return false;
    snprintf(given, sizeof given, "%.*sT%.12s", DATE_LEN, text, text + DATE_LEN + 1);
    *at_ms = pl_timestamp_parse(given);
    pl_timestamp_format(*at_ms, again);
    zone = text + SECONDS_END;
    if (starts_like(zone, ".0"))
        zone += 1 + strspn(zone + 1, "0123456789");
    if (memcmp(given, again, SECONDS_END) != 0 || !read_zone(zone, &offset_ms))
        return false;
    *at_ms -= offset_ms;
    return true;
}

bool pl_transfer_read_time(const char *text, int64_t *at_ms)
{
    *at_ms = PL_TRANSFER_LATEST;
    return strcmp(text, "latest") == 0 || ((read_age(text, at_ms) || read_date(text, at_ms)) && *at_ms >= 0);
}

/* ---- the restore ------------------------------------------------------------------------------------ */

struct target {
    bool
        is_requested; /* it is restored from the requested table, and to the requested time if there is one */
    bool is_restoring;
    int64_t at_ms;
    uint64_t item_count;
};

static bool has_text(const cJSON *object, const char *member, const char *text)
{
    const char *found = cJSON_GetStringValue(cJSON_GetObjectItem(object, member));

    return found != NULL && strcmp(found, text) == 0;
}

static int64_t number_in(const cJSON *object, const char *member)
{
    const cJSON *number = cJSON_GetObjectItem(object, member);

    return cJSON_IsNumber(number) ? (int64_t)number->valuedouble : 0;
}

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
    origin = cJSON_GetObjectItem(description, "restored_from");
    out->at_ms = number_in(origin, "at_ms");
    out->is_requested = has_text(origin, "table", transfer->table) &&
                        (transfer->at_ms == PL_TRANSFER_LATEST || transfer->at_ms == out->at_ms);
    out->is_restoring = has_text(description, "state", "restoring");
    out->item_count = (uint64_t)number_in(description, "items");
    cJSON_Delete(description);
    return 0;
}

static int refuse_name(const struct pl_transfer *transfer, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EEXISTS,
                         "the table %s already exists: give the restored one another name with --as",
                         transfer->new_name);
}

/* A command that is run again continues to wait for the restore that it has started. */
static int start(const struct pl_transfer *transfer, struct pl_database *db, struct pl_reason *why)
{
    struct pl_reply_line reply;
    struct target target = { 0 };
    char at[32] = "";
    int rc = describe(transfer, db, &target, why);

    if (rc == 0)
        return target.is_requested && target.is_restoring ? 0 : refuse_name(transfer, why);
    if (rc != PL_ENOTABLE)
        return rc;
    why->text[0] = '\0';
    if (transfer->at_ms != PL_TRANSFER_LATEST)
        snprintf(at, sizeof at, " AT %" PRId64, transfer->at_ms);
    rc = pl_database_ask(db, &reply, why, "RECOVERY RESTORE %s AS %s%s", transfer->table, transfer->new_name,
                         at);
    /* After a failover the request is sent again, and the first one may have created the table. */
    if (rc == PL_EEXISTS)
        return describe(transfer, db, &target, why) == 0 && target.is_requested ? 0
                                                                                : refuse_name(transfer, why);
    return rc;
}

static int wait_until_complete(const struct pl_transfer *transfer, struct pl_database *db,
                               struct pl_progress_meter *meter, struct target *target, struct pl_reason *why)
{
    int rc;

    while ((rc = describe(transfer, db, target, why)) == 0 && target->is_requested && target->is_restoring) {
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
    return 0;
}
