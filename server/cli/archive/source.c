/* SPDX-License-Identifier: MIT */
#include "cli/archive/source.h"

#include "cli/format/s3_manifest.h"
#include "model/base64.h"

#include <stdlib.h>

enum { INODE_BITS = 40 };

static void disconnect(struct pl_archive_source *source)
{
    if (source->is_open)
        pl_database_close(&source->db);
    source->is_open = false;
}

int pl_archive_source_connect(struct pl_archive_source *source, struct pl_reason *why)
{
    struct pl_database *db = &source->db;
    int rc;

    if (!source->is_open) {
        source->is_open = true;
        rc = pl_database_open(db, source->options, why);
        if (rc != 0)
            disconnect(source);
        return rc;
    }
    if (db->client.fd >= 0 && pl_shell_client_is_lost(&db->client))
        pl_shell_client_close(&db->client);
    rc = db->client.fd >= 0 ? 0 : pl_connector_connect(&db->connector, &db->client, why);
    if (rc != PL_ECONFIG)
        return rc;
    disconnect(source);
    return PL_EMISMATCH;
}

uint64_t pl_archive_source_lineage(const struct pl_archive_source *source)
{
    return strtoull(source->db.client.instance, NULL, 16) & ((UINT64_C(1) << INODE_BITS) - 1);
}

void pl_archive_source_leave_node(struct pl_archive_source *source)
{
    if (!source->is_open || source->db.client.fd < 0)
        return;
    pl_shell_client_close(&source->db.client);
    source->db.connector.current++;
}

void pl_archive_source_close(struct pl_archive_source *source)
{
    disconnect(source);
    cJSON_Delete(source->reply);
    pl_buf_deinit(&source->data);
}

static int read_reply(struct pl_archive_source *source, struct pl_bytes text, struct pl_reason *why)
{
    enum pl_archive_state state;

    source->reply = cJSON_ParseWithLength(text.data, text.len);
    if (cJSON_IsObject(source->reply) &&
        pl_base64_read(pl_str(pl_json_get_text(source->reply, "data", "")), &source->data) &&
        pl_archive_state_parse(pl_json_get_text(source->reply, "state", "ok"), &state))
        return (int)state;
    return pl_reason_set(why, PL_EIO, "the database's reply to ARCHIVE cannot be read");
}

static int exchange(struct pl_archive_source *source, const char *request, struct pl_reason *why)
{
    struct pl_reply_line line = { 0 };
    struct pl_buf text = { 0 };
    int rc;

    pl_buf_append_format(&text, "ARCHIVE %s", request);
    rc = text.failed ? PL_ENOMEM : pl_shell_client_queue(&source->db.client, pl_buf_view(&text), why);
    pl_buf_deinit(&text);
    if (rc == 0)
        rc = pl_database_receive(&source->db, &line, why);
    if (rc == 0)
        return read_reply(source, line.text, why);
    if (pl_reply_line_has_code(&line, PL_EUNKNOWN))
        return pl_reason_set(why, PL_ECONFIG, "the server cannot be archived: it is a cache");
    if (line.kind != PL_REPLY_ERR)
        pl_shell_client_close(&source->db.client);
    return rc == PL_EINVALID || rc == PL_ESYNTAX || rc == PL_ENEEDAUTH ||
                   pl_reply_line_has_code(&line, PL_EDENIED)
               ? PL_ECONFIG
           : rc == PL_ECANCELLED || rc == PL_ECONFIG ? rc
                                                     : PL_EIO;
}

int pl_archive_source_ask(struct pl_archive_source *source, struct pl_reason *why, const char *format, ...)
{
    va_list args;
    char *request;
    int rc;

    cJSON_Delete(source->reply);
    source->reply = NULL;
    pl_buf_clear(&source->data);
    if (!source->is_open || source->db.client.fd < 0)
        return pl_reason_set(why, PL_ECLOSED, "the connection to the database is lost");
    va_start(args, format);
    rc = vasprintf(&request, format, args);
    va_end(args);
    if (rc < 0)
        return PL_ENOMEM;
    rc = exchange(source, request, why);
    free(request);
    return rc;
}

uint64_t pl_archive_source_number(const struct pl_archive_source *source, const char *name)
{
    uint64_t number;

    return pl_manifest_count(source->reply, name, &number) ? number : 0;
}
