/* SPDX-License-Identifier: MIT */
#include "engine/script/modules/pack.h"

#include <limits.h>
#include <stdlib.h>
#include <xxhash.h>

enum { FORMAT = 1 };

void pl_pack_begin(struct pl_buf *packed)
{
    pl_buf_append_byte(packed, FORMAT);
}

static void append_field(struct pl_buf *packed, struct pl_bytes field)
{
    pl_buf_append_varint(packed, (uint32_t)field.len);
    pl_buf_append_bytes(packed, field);
}

void pl_pack_add(struct pl_buf *packed, struct pl_script_file file)
{
    append_field(packed, file.name);
    append_field(packed, file.text);
}

uint64_t pl_pack_hash(struct pl_bytes packed)
{
    return XXH3_64bits(packed.data, packed.len) | 1;
}

static bool take_field(struct pl_bytes *in, struct pl_bytes *out)
{
    uint32_t len;

    if (!pl_bytes_take_varint(in, &len) || len > in->len)
        return false;
    *out = pl_bytes(in->data, len);
    *in = pl_bytes(in->data + len, in->len - len);
    return true;
}

static bool take_file(struct pl_bytes *in, struct pl_script_file *out)
{
    return take_field(in, &out->name) && take_field(in, &out->text) && out->name.len <= NAME_MAX &&
           memchr(out->name.data, '\0', out->name.len) == NULL;
}

bool pl_pack_next(struct pl_bytes packed, size_t *offset, struct pl_script_file *out)
{
    struct pl_bytes rest;

    if (packed.len == 0 || packed.data[0] != FORMAT)
        return false;
    if (*offset == 0)
        *offset = 1;
    rest = pl_bytes(packed.data + *offset, packed.len - *offset);
    if (!take_file(&rest, out))
        return false;
    *offset = packed.len - rest.len;
    return true;
}

/* `files` is NULL to count them only. False: it is no packed set. */
static bool unpack(struct pl_bytes packed, struct pl_script_file *files, uint32_t *count)
{
    struct pl_bytes last_name = pl_str("");
    struct pl_script_file file;
    size_t offset = 0;

    for (*count = 0; pl_pack_next(packed, &offset, &file); ++*count) {
        if (pl_bytes_compare(last_name, file.name) >= 0)
            return false;
        last_name = file.name;
        if (files != NULL)
            files[*count] = file;
    }
    return offset > 0 && offset == packed.len;
}

/* The caller frees `*files`. */
static int list_files(struct pl_bytes packed, struct pl_script_file **files, uint32_t *count,
                      struct pl_reason *why)
{
    if (!unpack(packed, NULL, count))
        return pl_reason_set(why, PL_EINVALID,
                             "the set of Lua modules cannot be read: it is damaged, or from a newer version");
    *files = calloc(*count + 1u, sizeof **files);
    if (*files == NULL)
        return PL_ENOMEM;
    unpack(packed, *files, count);
    return 0;
}

int pl_pack_read_files(struct pl_bytes packed, struct pl_lua_files *out)
{
    struct pl_script_file *files = NULL;
    uint32_t count;
    int rc = list_files(packed, &files, &count, NULL);

    if (rc == 0)
        rc = pl_lua_files_init(out, files, count);
    free(files);
    return rc;
}

int pl_pack_load(struct pl_bytes packed, const struct pl_script_limits *limits, struct pl_clock clock,
                 struct pl_script_log *log, struct pl_script **out, struct pl_reason *why)
{
    struct pl_script_file *files = NULL;
    uint32_t count;
    int rc = list_files(packed, &files, &count, why);

    if (rc == 0)
        rc = pl_script_load(limits, clock, log, files, count, out, why);
    free(files);
    return rc;
}
