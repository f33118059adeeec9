/* SPDX-License-Identifier: MIT */
#include "cli/client/json_member.h"

#include "model/json/json.h"

struct pl_bytes pl_json_member_find(struct pl_bytes json, const char *wanted, struct pl_arena *arena)
{
    struct pl_bytes found = { 0 }, name;
    struct pl_json_reader r;
    bool more;
    int rc;

    pl_json_reader_init(&r, json, arena);
    rc = pl_json_enter_object(&r, &more, NULL);
    while (rc == 0 && more && found.data == NULL) {
        const char *start;

        rc = pl_json_take_name(&r, &name, NULL);
        if (rc != 0)
            break;
        pl_json_peek(&r);
        start = r.at;
        rc = pl_json_skip(&r, NULL);
        if (rc == 0 && pl_bytes_equal(name, pl_str(wanted)))
            found = pl_bytes(start, (size_t)(r.at - start));
        if (rc == 0)
            rc = pl_json_next(&r, '}', &more, NULL);
    }
    return found;
}

bool pl_json_element_take(struct pl_bytes *array, struct pl_bytes *out)
{
    struct pl_arena scratch = { 0 };
    struct pl_json_reader r;
    const char *start;
    bool has_element;

    if (array->len == 0 || (array->data[0] != '[' && array->data[0] != ','))
        return false;
    pl_json_reader_init(&r, pl_bytes(array->data + 1, array->len - 1), &scratch);
    pl_json_peek(&r);
    start = r.at;
    has_element = pl_json_skip(&r, NULL) == 0;
    if (has_element) {
        *out = pl_bytes(start, (size_t)(r.at - start));
        pl_json_peek(&r);
        *array = pl_bytes(r.at, (size_t)(r.end - r.at));
    }
    pl_arena_deinit(&scratch);
    return has_element;
}
