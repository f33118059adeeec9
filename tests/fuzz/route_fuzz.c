/* SPDX-License-Identifier: MIT */
#include "engine/script/library/bind_json.h"
#include "engine/script/library/bind_route.h"
#include "engine/script/library/library.h"

#include <lauxlib.h>

/* Three lines: a route, a request's target, and a response as JSON. No response that is accepted could split a message. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
    struct pl_bytes route, target, response;
    struct pl_buf encoded;
};

static struct pl_bytes take_line(struct pl_bytes *rest)
{
    const char *end = rest->len == 0 ? NULL : memchr(rest->data, '\n', rest->len);
    struct pl_bytes line = end == NULL ? *rest : pl_bytes(rest->data, (size_t)(end - rest->data));

    *rest = end == NULL ? pl_str("") : pl_bytes(end + 1, rest->len - line.len - 1);
    return line;
}

static void check_response(struct pl_bytes encoded)
{
    struct pl_route_response response;
    struct pl_bytes name, value;

    PL_ASSERT(pl_route_response_decode(encoded, &response) && response.status >= 200);
    while (pl_route_header_take(&response.headers, &name, &value)) {
        PL_ASSERT(name.len > 0 && !pl_bytes_equal(name, pl_str("content-length")));
        for (const char *bad = "\r\n"; *bad != '\0'; bad++)
            PL_ASSERT(memchr(name.data, *bad, name.len) == NULL &&
                      memchr(value.data, *bad, value.len) == NULL);
    }
}

static int run(lua_State *L)
{
    struct input *input = lua_touserdata(L, 1);
    struct pl_route_request request = { .target = input->target,
                                        .headers = input->target,
                                        .body = pl_str("") };
    struct pl_route_pattern route;

    pl_library_push(L, lua_error);
    if (pl_route_parse(input->route, &route, NULL) == 0) {
        request.method = route.method;
        PL_ASSERT(pl_route_is_equivalent(&route, &route) && !pl_route_beats(&route, &route));
        if (pl_route_matches(&route, &request))
            (void)pl_route_push_request(L, &route, &request, pl_str(""));
    }
    pl_lua_json_decode(L, input->response);
    if (pl_route_take_response(L, lua_gettop(L), &input->encoded) == NULL)
        check_response(pl_buf_view(&input->encoded));
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input input = { .response = pl_bytes(data, size) };
    lua_State *L = luaL_newstate();

    input.route = take_line(&input.response);
    input.target = take_line(&input.response);
    lua_pushcfunction(L, run);
    lua_pushlightuserdata(L, &input);
    (void)lua_pcall(L, 1, 0, 0);
    lua_close(L);
    pl_buf_deinit(&input.encoded);
    return 0;
}
