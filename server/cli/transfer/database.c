/* SPDX-License-Identifier: MIT */
#include "cli/transfer/database.h"

#include "cli/format/cancel.h"
#include "cli/transfer/progress.h"
#include "daemon/backup/ring_snapshot.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PATIENCE_MS = 30000, RETRY_US = 50000 };

/* ---- connecting ------------------------------------------------------------------------------------- */

int pl_database_open(struct pl_database *db, const struct pl_database_options *options, struct pl_reason *why)
{
    int rc;

    *db = (struct pl_database){ .client.fd = -1, .connector.gives_up = pl_cancel_was_requested };
    if (options->directory.path != NULL)
        return pl_directory_open(&options->directory, &db->directory, &db->client.fd, why);
    rc = pl_address_parse_list(options->connect.addresses, &db->connector.nodes, why);
    if (rc == 0)
        rc = pl_connector_load(&db->connector, &options->connect, options->find_secret, why);
    return rc != 0 ? rc : pl_connector_connect(&db->connector, &db->client, why);
}

void pl_database_close(struct pl_database *db)
{
    pl_shell_client_close(&db->client);
    pl_directory_fill_free(db->fill);
    pl_directory_close(db->directory);
    pl_connector_deinit(&db->connector);
}

/* ---- replies ---------------------------------------------------------------------------------------- */

static bool says(struct pl_bytes sentence, const char *words)
{
    return memmem(sentence.data, sentence.len, words, strlen(words)) != NULL;
}

/* Several failures share a code. These stand for theirs. */
static int error_of(const struct pl_reply_line *line)
{
    static const int known[] = { PL_EINVALID,  PL_ESYNTAX,   PL_EREJECTED, PL_ESCRIPT,    PL_ECOLLECTION,
                                 PL_ENOTABLE,  PL_EINUSE,    PL_ENEEDAUTH, PL_ENOTLEADER, PL_ETHROUGHPUT,
                                 PL_EOVERLOAD, PL_ECONFLICT, PL_ECLOSED,   PL_EEXISTS,    PL_ECONDITION };

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (pl_reply_line_has_code(line, known[i]))
            return known[i];
    return pl_reply_line_is_unsure(line) ? PL_EUNSURE : PL_EIO;
}

static int read_error(const struct pl_reply_line *line, struct pl_reason *why)
{
    struct pl_bytes sentence = pl_bytes_trim(line->message);
    int rc = error_of(line);

    if (rc == PL_ESCRIPT && says(sentence, "module with") && says(sentence, "is not loaded"))
        return pl_reason_set(why, PL_ECONFIG, "%.*s: --scripts must name its folder", (int)sentence.len,
                             sentence.data);
    /* A database that lacks a feature refuses every row, so the command must stop. */
    if (rc == PL_EINVALID && pl_bytes_has_prefix(sentence, pl_str("the feature ")))
        rc = PL_ECONFIG;
    /* The dash takes the place of the leader's address, and means nothing to a person. */
    if (rc == PL_ENOTLEADER && pl_bytes_has_prefix(sentence, pl_str("- ")))
        sentence = pl_bytes(sentence.data + 2, sentence.len - 2);
    if (rc == PL_ECLOSED && pl_bytes_has_prefix(sentence, pl_str(PL_NO_SNAPSHOT)))
        rc = PL_EIO; /* the server has tried for long enough */
    if (rc == PL_ENEEDAUTH)
        return pl_reason_set(why, rc, "the server asks for an access key: add --user ID");
    return pl_reason_set(why, rc, "%.*s", (int)sentence.len, sentence.data);
}

int pl_database_receive(struct pl_database *db, struct pl_reply_line *out, struct pl_reason *why)
{
    int rc = pl_shell_client_receive(&db->client, out, why);

    if (rc != 0 && pl_cancel_was_requested())
        return pl_reason_set(why, PL_ECANCELLED, "interrupted");
    if (rc != 0)
        return rc == PL_ECLOSED ? rc : PL_EIO;
    if (out->kind == PL_REPLY_ERR)
        return read_error(out, why);
    db->failing_since_ms = 0;
    return 0;
}

/* ---- a direct fill ---------------------------------------------------------------------------------- */

int pl_database_begin_fill(struct pl_database *db, const char *table, struct pl_reason *why)
{
    pl_shell_client_close(&db->client);
    return pl_directory_fill_begin(pl_directory_stop_serving(db->directory), table, &db->fill, why);
}

int pl_database_fill(struct pl_database *db, struct pl_bytes request, struct pl_reply_line *out,
                     struct pl_reason *why)
{
    int rc = pl_directory_fill_answer(db->fill, request, out, why);

    return rc == 0 && out->kind == PL_REPLY_ERR ? read_error(out, why) : rc;
}

/* ---- asking again ----------------------------------------------------------------------------------- */

static bool is_transient(int rc)
{
    return rc == PL_ENOTLEADER || rc == PL_EUNSURE || rc == PL_ECLOSED || rc == PL_ETHROUGHPUT ||
           rc == PL_EOVERLOAD || rc == PL_ECONFLICT;
}

/* If no node answers, the original failure `rc` is the better explanation. */
static int reconnect(struct pl_database *db, int rc, struct pl_reason *why)
{
    struct pl_reason failure;
    int result = pl_connector_connect(&db->connector, &db->client, &failure);

    if (result == PL_ECONFIG || result == PL_ECANCELLED)
        return pl_reason_set(why, result, "%s", failure.text);
    return result == 0 ? 0 : rc;
}

int pl_database_recover(struct pl_database *db, int rc, struct pl_reason *why)
{
    uint64_t now_ms = pl_progress_now_ms();

    if (db->failing_since_ms == 0 || rc == PL_ETHROUGHPUT)
        db->failing_since_ms = now_ms;
    if (!is_transient(rc) || now_ms - db->failing_since_ms > PATIENCE_MS ||
        (db->directory != NULL && rc != PL_ETHROUGHPUT))
        return rc;
    usleep(RETRY_US);
    if (rc == PL_ENOTLEADER)
        pl_connector_redirect(&db->connector, &db->client, why->text);
    rc = db->client.fd < 0 ? reconnect(db, rc, why) : 0;
    if (rc != 0)
        return rc;
    why->text[0] = '\0';
    return pl_cancel_check(why);
}

int pl_database_ask(struct pl_database *db, struct pl_reply_line *out, struct pl_reason *why,
                    const char *format, ...)
{
    va_list args;
    char *request;
    int rc;

    va_start(args, format);
    rc = vasprintf(&request, format, args);
    va_end(args);
    if (rc < 0)
        return PL_ENOMEM;
    do {
        rc = pl_shell_client_queue(&db->client, pl_str(request), why);
        if (rc == 0)
            rc = pl_database_receive(db, out, why);
    } while (rc != 0 && (rc = pl_database_recover(db, rc, why)) == 0);
    free(request);
    return rc;
}
