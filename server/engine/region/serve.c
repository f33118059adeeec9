/* SPDX-License-Identifier: MIT */
#include "engine/region/serve.h"

#include "engine/region/commands.h"
#include "engine/region/list.h"
#include "engine/region/membership.h"
#include "engine/region/news.h"
#include "engine/region/pull.h"
#include "engine/region/quiet.h"
#include "engine/region/verify.h"
#include "engine/region/wait.h"

#include <strings.h>

enum { WORD_SHOWN_MAX = 64 };

/* Both sides name their release, so that a later one can refuse what is too old for it. Releases up to 0.6.0 name none. */
static void serve_hello(struct pl_flow *flow)
{
    int64_t wall_ms = pl_clock_wall_ms(&flow->regions->options.clock);

    pl_message_put_number(pl_flow_begin_reply(flow), "clock_ms", wall_ms > 0 ? (uint64_t)wall_ms : 0);
    pl_message_put_text(&flow->out, "release", pl_str(PL_VERSION));
    pl_region_quiet_put(flow);
    pl_flow_reply(flow);
}

/* The requests of regions end with an object that has "from" and "to". Each step's file describes the other members. */
static const struct word {
    const char *name;
    pl_flow_step *begin;
    uint32_t least, most;  /* words that follow, without that object */
    const char *arguments; /* for error messages; NULL: regions send it */
} words[] = {
    { "PULL", pl_region_serve_pull, 1, 1 },
    { "NEWS", pl_region_serve_news, 1, 1 },
    { "HELLO", serve_hello, 0, 0 },
    { "SYNC", pl_region_serve_sync, 1, 1 },
    { "KNOW", pl_region_serve_know, 1, 1 },
    { "JOIN", pl_region_serve_join, 1, 1 },
    { "LEAVE", pl_region_serve_leave, 1, 1 },
    { "POSITIONS", pl_region_serve_positions, 1, 1 },
    { "FLUSH", pl_region_serve_flush, 1, 1 },
    { "DIGESTS", pl_region_serve_digests, 1, 1 },
    { "ADD", pl_region_serve_add, 2, 3, "table region [STREAM]" },
    { "REMOVE", pl_region_serve_remove, 2, 4, "table region [FORCE] [DROP]" },
    { "REJOIN", pl_region_serve_rejoin, 1, 2, "table DISCARD" },
    { "KEEP", pl_region_serve_keep, 1, 2, "table [FORCE]" },
    { "PAUSE", pl_region_serve_pause, 1, 1, "region" },
    { "RESUME", pl_region_serve_resume, 1, 1, "region" },
    { "WAIT", pl_region_serve_wait, 1, 2, "table [seconds]" },
    { "VERIFY", pl_region_serve_verify, 1, 2, "table [cursor]" },
    { "LIST", pl_region_serve_list, 0, 1, "[table]" },
};

bool pl_region_is_word(struct pl_bytes text, const char *word)
{
    return text.len == strlen(word) && strncasecmp(text.data, word, text.len) == 0;
}

static struct pl_bytes take_word(struct pl_bytes *rest)
{
    struct pl_bytes all = pl_bytes_trim(*rest);
    size_t len = 0;

    while (len < all.len && all.data[len] != ' ' && all.data[len] != '\t')
        len++;
    *rest = len < all.len ? pl_bytes(all.data + len, all.len - len) : pl_str("");
    return len > 0 ? pl_bytes(all.data, len) : pl_str("");
}

static const struct word *find_word(struct pl_bytes name)
{
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (pl_region_is_word(name, words[i].name))
            return &words[i];
    return NULL;
}

static int read_words(struct pl_flow *flow, const struct word *word, struct pl_bytes rest,
                      struct pl_reason *why)
{
    uint32_t count = flow->name.len > 0;

    rest = pl_arena_copy(&flow->arena, rest);
    if (rest.data == NULL)
        return PL_ENOMEM;
    for (uint32_t i = 0; i < PL_FLOW_WORDS_MAX; i++) {
        flow->words[i] = take_word(&rest);
        count += flow->words[i].len > 0;
    }
    if (count < word->least || count > word->most || take_word(&rest).len > 0)
        return pl_reason_set(why, PL_ESYNTAX, "expected REGION %s %s", word->name, word->arguments);
    return 0;
}

static int read_object(struct pl_flow *flow, struct pl_bytes rest, struct pl_reason *why)
{
    const struct pl_regions_options *options = &flow->regions->options;
    int rc = pl_message_read(rest, &flow->request_memory, &flow->request, why), index;
    struct pl_bytes to;

    if (rc != 0)
        return rc;
    to = pl_bytes_shortened(pl_message_text(&flow->request, "to"), WORD_SHOWN_MAX);
    flow->region = pl_bytes_shortened(pl_message_text(&flow->request, "from"), WORD_SHOWN_MAX);
    index = pl_regions_index(flow->regions, flow->region);
    if (!pl_bytes_equal(to, options->name))
        return pl_reason_set(why, PL_EINVALID, "the server at the address of %.*s is in the region %.*s",
                             PL_SHOWN(to), PL_SHOWN(options->name));
    if (index < 0 && flow->parent == NULL)
        return pl_reason_set(why, PL_EINVALID, "there is no region %.*s in --regions of %.*s",
                             PL_SHOWN(flow->region), PL_SHOWN(options->name));
    if (index >= 0 && flow->regions->links[index].is_paused)
        return pl_reason_set(why, PL_EREGION, "%.*s has paused the link", PL_SHOWN(options->name));
    return 0;
}

/* `asker` has the members of a flow that say who asks. False: there is no memory for a flow. */
static bool serve(struct pl_regions *regions, struct pl_bytes rest, const struct pl_flow *asker)
{
    struct pl_bytes name = take_word(&rest);
    const struct word *word = find_word(name);
    struct pl_flow *flow =
        pl_flow_new(regions, word != NULL && word->most > 0 ? take_word(&rest) : pl_str(""),
                    word != NULL ? word->begin : NULL);
    struct pl_reason why;
    int rc;

    if (flow == NULL)
        return false;
    flow->has_client = asker->parent == NULL;
    flow->client = asker->client;
    flow->parent = asker->parent;
    flow->is_from_node = asker->is_from_node;
    why.text[0] = '\0';
    if (word == NULL)
        rc = pl_reason_set(
            &why, PL_ESYNTAX,
            "expected ADD, LIST, WAIT, VERIFY, REMOVE, PAUSE, RESUME, REJOIN or KEEP after REGION");
    else
        rc = word->arguments != NULL ? read_words(flow, word, rest, &why) : read_object(flow, rest, &why);
    if (rc == 0)
        pl_flow_begin(flow);
    else
        pl_flow_refuse(flow, rc, &why);
    return true;
}

void pl_regions_serve(struct pl_regions *regions, struct pl_bytes request, bool is_from_node, void *client)
{
    const struct pl_regions_driver *driver = &regions->options.driver;

    if (!serve(regions, request, &(struct pl_flow){ .client = client, .is_from_node = is_from_node }))
        driver->answer(driver->state, client, PL_ENOMEM, pl_str(pl_error_sentence(PL_ENOMEM)));
}

void pl_region_serve_call(struct pl_regions *regions, struct pl_bytes request, struct pl_region_call *call)
{
    if (!serve(regions, request, &(struct pl_flow){ .parent = call }))
        pl_regions_replied(call, PL_ENOMEM, pl_str(pl_error_sentence(PL_ENOMEM)));
}
