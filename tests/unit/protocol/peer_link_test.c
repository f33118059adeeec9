/* SPDX-License-Identifier: MIT */
#include "protocol/peer/peer_link.h"

#include "protocol/net/address.h"

#include "test.h"

#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

static const char *const one = "0123456789abcdef0123456789abcdef", *const other =
                                                                       "fedcba9876543210fedcba9876543210";

struct end {
    struct pl_peer_link link; /* first, so that an event finds its end */
    struct pl_tls_keys *keys;
    struct pl_buf got; /* payloads, one behind the other */
    struct pl_reason why;
    uint32_t frames;
    bool holds; /* after each frame */
    int opened, ended, closed;
};

/* Two ends on a loop that the test turns by hand. */
struct stage {
    uv_loop_t uv;
    struct pl_peer_scratch scratch;
    struct end dials, accepts;
};

static struct end *of(struct pl_peer_link *link)
{
    return (struct end *)link;
}

static void opened(struct pl_peer_link *link)
{
    of(link)->opened++;
}

static void received(struct pl_peer_link *link, const struct pl_frame *frame)
{
    pl_buf_append_bytes(&of(link)->got, frame->payload);
    of(link)->frames++;
    if (of(link)->holds)
        pl_peer_link_hold(link);
}

static void ended(struct pl_peer_link *link, const struct pl_reason *why)
{
    of(link)->ended++;
    of(link)->why = *why;
}

static void closed(struct pl_peer_link *link)
{
    of(link)->closed++;
}

static const struct pl_peer_link_events events = { opened, received, ended, closed };

static void make_keys(struct end *end, const char *text)
{
    struct pl_secrets secrets = { .count = 1, .each[0].len = 32 };

    if (text == NULL)
        return;
    memcpy(secrets.each[0].text, text, 32);
    CHECK(pl_tls_keys_new(&secrets, &end->keys, NULL) == 0);
}

static struct pl_peer_link_options options_of(struct stage *stage, struct end *end)
{
    return (struct pl_peer_link_options){
        .loop = &stage->uv, .scratch = &stage->scratch, .keys = end->keys, .events = &events
    };
}

/* A port of this machine at which somebody listens, and its socket. */
static struct sockaddr_in listen_here(int *fd)
{
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof at;

    *fd = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(*fd >= 0 && bind(*fd, (struct sockaddr *)&at, len) == 0 && listen(*fd, 1) == 0);
    CHECK(getsockname(*fd, (struct sockaddr *)&at, &len) == 0);
    return at;
}

/* One end dials the other; each has the secret, or none. */
static struct stage *stage_open(const char *dials, const char *accepts)
{
    struct stage *stage = calloc(1, sizeof *stage);
    struct pl_peer_link_options options;
    struct sockaddr_in at;
    int fd, accepted;

    CHECK(stage != NULL && uv_loop_init(&stage->uv) == 0);
    make_keys(&stage->dials, dials);
    make_keys(&stage->accepts, accepts);
    at = listen_here(&fd);
    options = options_of(stage, &stage->dials);
    CHECK(pl_peer_link_dial(&stage->dials.link, &options, (struct sockaddr *)&at) == 0);
    accepted = accept(fd, NULL, NULL);
    options = options_of(stage, &stage->accepts);
    CHECK(accepted >= 0 && pl_peer_link_accept(&stage->accepts.link, &options, accepted) == 0);
    close(fd);
    return stage;
}

static void deinit(struct end *end)
{
    CHECK(end->closed == 1);
    pl_tls_keys_free(end->keys);
    pl_buf_deinit(&end->got);
}

static void stage_close(struct stage *stage)
{
    pl_peer_link_close(&stage->dials.link);
    pl_peer_link_close(&stage->accepts.link);
    uv_run(&stage->uv, UV_RUN_DEFAULT);
    CHECK(uv_loop_close(&stage->uv) == 0);
    deinit(&stage->dials);
    deinit(&stage->accepts);
    free(stage);
}

static void run_until(struct stage *stage, const int *event)
{
    while (*event == 0)
        uv_run(&stage->uv, UV_RUN_ONCE);
}

static void run_until_open(struct stage *stage)
{
    run_until(stage, &stage->dials.opened);
    run_until(stage, &stage->accepts.opened);
}

static void send_frame(struct end *from, struct pl_bytes payload)
{
    struct pl_frame frame = { .kind = PL_FRAME_MESSAGE, .payload = payload };
    struct pl_buf bytes = { 0 };

    pl_frame_append(&bytes, &frame);
    pl_peer_link_send(&from->link, pl_buf_view(&bytes));
    CHECK(pl_peer_link_flush(&from->link) == 0);
    pl_buf_deinit(&bytes);
}

static void run_until_frames(struct stage *stage, struct end *end, uint32_t frames)
{
    while (end->frames < frames && end->ended == 0)
        uv_run(&stage->uv, UV_RUN_ONCE);
    CHECK_MSG(end->frames == frames, "%s", end->why.text);
}

static void frames_go_both_ways(const char *secret)
{
    struct stage *stage = stage_open(secret, secret);
    struct pl_bytes text = pl_bytes(calloc(1, 5000000), 5000000);

    run_until_open(stage);
    for (size_t i = 0; i < text.len; i++)
        ((char *)text.data)[i] = (char)(i % 251);
    send_frame(&stage->dials, pl_str("first"));
    send_frame(&stage->dials, text);
    send_frame(&stage->accepts, pl_str("hello"));
    run_until_frames(stage, &stage->accepts, 2);
    run_until_frames(stage, &stage->dials, 1);
    CHECK(pl_bytes_equal(pl_buf_view(&stage->dials.got), pl_str("hello")));
    CHECK(stage->accepts.got.len == text.len + 5);
    CHECK(pl_bytes_equal(pl_bytes(stage->accepts.got.data + 5, text.len), text));
    CHECK(pl_peer_link_unsent(&stage->dials.link) == 0);
    free((char *)text.data);
    stage_close(stage);
}

static void frames_go_both_ways_with_a_secret_and_without(void)
{
    frames_go_both_ways(one);
    frames_go_both_ways(NULL);
}

/* Each frame is taken alone, although all of them came together. */
static void a_link_that_is_held_gives_no_frame_and_loses_none(const char *secret)
{
    enum { FRAMES = 50, PAYLOAD = 1000000 }; /* more than the kernel holds */
    struct stage *stage = stage_open(secret, secret);
    char *text = calloc(1, PAYLOAD);

    run_until_open(stage);
    stage->accepts.holds = true;
    for (int i = 0; i < FRAMES; i++)
        send_frame(&stage->dials, pl_bytes(text, i % 2 == 0 ? 3 : PAYLOAD));
    run_until_frames(stage, &stage->accepts, 1);
    for (int i = 0; i < 20; i++)
        uv_run(&stage->uv, UV_RUN_NOWAIT);
    CHECK(stage->accepts.frames == 1 && pl_peer_link_unsent(&stage->dials.link) > 0);
    for (uint32_t i = 2; i <= FRAMES; i++) {
        pl_peer_link_go_on(&stage->accepts.link);
        run_until_frames(stage, &stage->accepts, i);
    }
    CHECK(stage->accepts.got.len == FRAMES / 2 * (PAYLOAD + 3));
    free(text);
    stage_close(stage);
}

static void flush_frame(struct end *from, const char *payload)
{
    struct pl_buf bytes = { 0 };

    pl_frame_append(&bytes, &(struct pl_frame){ .kind = PL_FRAME_MESSAGE, .payload = pl_str(payload) });
    CHECK(pl_peer_link_flush_frames(&from->link, &bytes) == 0 && bytes.len == 0);
    pl_buf_deinit(&bytes);
}

static void paired_links_need_no_turn_of_the_loop_and_end_like_others(void)
{
    struct stage *stage = stage_open(NULL, NULL);

    run_until_open(stage);
    pl_peer_link_pair(&stage->dials.link, &stage->accepts.link);
    stage->accepts.holds = true;
    flush_frame(&stage->dials, "a");
    flush_frame(&stage->dials, "b");
    CHECK(stage->accepts.frames == 1);
    stage->accepts.holds = false;
    pl_peer_link_go_on(&stage->accepts.link);
    flush_frame(&stage->dials, "c");
    CHECK(pl_bytes_equal(pl_buf_view(&stage->accepts.got), pl_str("abc")));
    flush_frame(&stage->accepts, "last");
    pl_peer_link_close(&stage->accepts.link);
    flush_frame(&stage->dials, "too late");
    run_until(stage, &stage->dials.ended);
    CHECK(stage->accepts.frames == 3 && pl_bytes_equal(pl_buf_view(&stage->dials.got), pl_str("last")));
    stage_close(stage);
}

static void a_side_that_is_full_is_not_read_from(void)
{
    a_link_that_is_held_gives_no_frame_and_loses_none(one);
    a_link_that_is_held_gives_no_frame_and_loses_none(NULL);
}

/* What both sides say when the secrets do not go together. */
static void check_ends(const char *dials, const char *accepts, const char *dials_says,
                       const char *accepts_says)
{
    struct stage *stage = stage_open(dials, accepts);

    if (dials == NULL) {
        run_until(stage, &stage->dials.opened);
        send_frame(&stage->dials, pl_str("hello"));
    }
    run_until(stage, &stage->dials.ended);
    run_until(stage, &stage->accepts.ended);
    CHECK_MSG(strstr(stage->dials.why.text, dials_says) != NULL, "%s", stage->dials.why.text);
    CHECK_MSG(strstr(stage->accepts.why.text, accepts_says) != NULL, "%s", stage->accepts.why.text);
    CHECK(stage->accepts.frames == 0 && stage->dials.frames == 0);
    stage_close(stage);
}

static void both_sides_say_what_is_wrong_with_the_secret(void)
{
    check_ends(one, other, "another cluster secret", "another cluster secret");
    check_ends(one, NULL, "closed the connection before it had proven", "this node has none");
    check_ends(NULL, one, "a cluster secret, ", "does not prove that it has the cluster's secret");
}

static void nobody_at_the_address_is_a_reason(void)
{
    struct stage *stage = calloc(1, sizeof *stage);
    struct pl_peer_link_options options = options_of(stage, &stage->dials);
    struct sockaddr_in at;
    int fd;

    CHECK(uv_loop_init(&stage->uv) == 0);
    at = listen_here(&fd);
    close(fd);
    CHECK(pl_peer_link_dial(&stage->dials.link, &options, (struct sockaddr *)&at) == 0);
    run_until(stage, &stage->dials.closed);
    CHECK_MSG(strstr(stage->dials.why.text, "refused") != NULL, "%s", stage->dials.why.text);
    CHECK(stage->dials.opened == 0 && uv_loop_close(&stage->uv) == 0);
    free(stage);
}

static void an_end_within_a_frame_is_told_from_a_good_one(void)
{
    for (int cut = 0; cut < 2; cut++) {
        struct stage *stage = stage_open(one, one);

        run_until_open(stage);
        send_frame(&stage->dials, pl_str("whole"));
        if (cut)
            pl_peer_link_send(&stage->dials.link, pl_str("\x10\1\1\1\4"));
        CHECK(pl_peer_link_flush(&stage->dials.link) == 0);
        pl_peer_link_close(&stage->dials.link);
        run_until(stage, &stage->accepts.ended);
        CHECK(stage->accepts.frames == 1);
        CHECK_MSG(strstr(stage->accepts.why.text, cut ? "within a frame" : "it closed the connection") !=
                      NULL,
                  "%s", stage->accepts.why.text);
        stage_close(stage);
    }
}

static void any_bytes_are_a_sign_of_life(void)
{
    struct stage *stage = stage_open(one, one);
    uint64_t before;

    run_until_open(stage);
    before = stage->accepts.link.heard_ms;
    usleep(5000);
    uv_update_time(&stage->uv);
    pl_peer_link_send(&stage->dials.link, pl_str("\x10")); /* of a frame that takes long */
    CHECK(pl_peer_link_flush(&stage->dials.link) == 0);
    while (stage->accepts.link.heard_ms == before)
        uv_run(&stage->uv, UV_RUN_ONCE);
    CHECK(stage->accepts.frames == 0 && stage->accepts.link.heard_ms >= before + 5);
    stage_close(stage);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    RUN(frames_go_both_ways_with_a_secret_and_without);
    RUN(a_side_that_is_full_is_not_read_from);
    RUN(both_sides_say_what_is_wrong_with_the_secret);
    RUN(nobody_at_the_address_is_a_reason);
    RUN(an_end_within_a_frame_is_told_from_a_good_one);
    RUN(any_bytes_are_a_sign_of_life);
    RUN(paired_links_need_no_turn_of_the_loop_and_end_like_others);
    return test_summary();
}
