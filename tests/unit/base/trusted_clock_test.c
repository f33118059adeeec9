/* SPDX-License-Identifier: MIT */
#include "base/trusted_clock.h"

#include "test.h"

#define NOON_MS INT64_C(1767268800000)

enum { SETTLE_MS = 60000, HOUR_MS = 3600000 };

static struct {
    int64_t passed_ms, ahead_ms, booted_ms;
    int64_t interrupted_ms; /* after the next reading of the wall clock */
    struct pl_trusted_clock trust;
} m;

static uint64_t monotonic_ns(void *state)
{
    (void)state;
    return (uint64_t)(m.passed_ms - m.booted_ms + 1) * 1000000;
}

static int64_t wall_ms(void *state)
{
    int64_t now_ms = NOON_MS + m.passed_ms + m.ahead_ms;

    (void)state;
    m.passed_ms += m.interrupted_ms;
    m.interrupted_ms = 0;
    return now_ms;
}

static void begin(bool has_nodes, bool has_regions)
{
    struct pl_trusted_clock_options options = { .source = { monotonic_ns, wall_ms, &m },
                                                .settle_ms = SETTLE_MS,
                                                .has_witness = { has_nodes, has_regions } };

    m.passed_ms = m.ahead_ms = m.booted_ms = 0;
    pl_trusted_clock_init(&m.trust, &options);
}

static void restart_after(int64_t down_ms, bool reboots, int64_t ahead_ms)
{
    struct pl_clock_suspicion suspicion = pl_trusted_clock_suspicion(&m.trust);
    struct pl_trusted_clock_options options = m.trust.options;

    pl_trusted_clock_deinit(&m.trust);
    m.passed_ms += down_ms;
    m.booted_ms = reboots ? m.passed_ms : m.booted_ms;
    m.ahead_ms = ahead_ms;
    pl_trusted_clock_init(&m.trust, &options);
    pl_trusted_clock_inherit(&m.trust, suspicion);
}

static void restart(int64_t ahead_ms)
{
    restart_after(0, false, ahead_ms);
}

/* How far the trusted time is from the true one. */
static int64_t error_ms(void)
{
    struct pl_clock view = pl_trusted_clock_view(&m.trust);

    return pl_clock_wall_ms(&view) - NOON_MS - m.passed_ms;
}

static bool doubts_after(int64_t ms)
{
    (void)error_ms();
    m.passed_ms += ms;
    return pl_trusted_clock_is_in_doubt(&m.trust);
}

static bool says(const char *words)
{
    char text[PL_CLOCK_EXPLANATION_BYTES];

    return pl_trusted_clock_explain(&m.trust, text) != PL_PAUSES_NOTHING && strstr(text, words) != NULL;
}

static void agree(enum pl_clock_witness witness)
{
    pl_trusted_clock_compare(&m.trust, witness, PL_COMPARISON_AGREES, wall_ms(NULL));
}

static void differ(enum pl_clock_witness witness)
{
    pl_trusted_clock_compare(&m.trust, witness, PL_COMPARISON_DIFFERS, 0);
}

static void a_step_is_not_used_until_it_has_held(void)
{
    for (int sign = -1; sign <= 1; sign += 2) {
        begin(false, false);
        m.ahead_ms = sign * (int64_t)PL_CLOCK_STEP_MS;
        CHECK(error_ms() == m.ahead_ms && !doubts_after(0) && !says(""));
        m.ahead_ms = 0;
        CHECK(!doubts_after(0) && pl_trusted_clock_step_ms(&m.trust) == 0);
        m.ahead_ms = sign * (int64_t)HOUR_MS;
        CHECK(doubts_after(SETTLE_MS - 1) && error_ms() == 0);
        CHECK(pl_trusted_clock_step_ms(&m.trust) == m.ahead_ms && says("3600 s. It is believed in 1 s"));
        m.ahead_ms *= 2;
        CHECK(doubts_after(SETTLE_MS - 1) && error_ms() == 0);
        CHECK(!doubts_after(1) && error_ms() == m.ahead_ms);
        pl_trusted_clock_deinit(&m.trust);
    }
}

static void a_step_ends_when_it_is_undone_or_confirmed(void)
{
    begin(false, false);
    m.ahead_ms = HOUR_MS;
    CHECK(doubts_after(1000));
    m.ahead_ms = 0;
    CHECK(!doubts_after(0));
    m.ahead_ms = HOUR_MS;
    pl_trusted_clock_compare(&m.trust, PL_WITNESS_NODES, PL_COMPARISON_AGREES, NOON_MS);
    CHECK(doubts_after(0) && error_ms() == 0);
    agree(PL_WITNESS_NODES);
    CHECK(!doubts_after(0) && error_ms() == HOUR_MS);
    m.ahead_ms = -HOUR_MS;
    pl_trusted_clock_confirm(&m.trust);
    CHECK(!doubts_after(0) && error_ms() == -HOUR_MS && pl_trusted_clock_confirmations(&m.trust) == 1);
    pl_trusted_clock_deinit(&m.trust);
}

static void a_restart_forgets_a_step_only_if_the_clock_was_corrected(void)
{
    begin(false, false);
    m.ahead_ms = HOUR_MS;
    restart(HOUR_MS);
    restart(HOUR_MS);
    CHECK(doubts_after(SETTLE_MS - 1) && says("stepped by +3600 s") && !doubts_after(1));
    m.ahead_ms = 2 * (int64_t)HOUR_MS;
    restart(0);
    CHECK(!doubts_after(0));
    pl_trusted_clock_deinit(&m.trust);
}

static void the_time_before_a_step_goes_on_after_a_restart(void)
{
    for (int64_t step_ms = -HOUR_MS; step_ms <= HOUR_MS; step_ms += 2 * (int64_t)HOUR_MS) {
        begin(false, false);
        m.ahead_ms = step_ms;
        restart_after(30000, false, step_ms);
        CHECK(doubts_after(0) && error_ms() == 0);
        restart_after(30000, true, step_ms);
        CHECK(doubts_after(0) && error_ms() == (step_ms > 0 ? 0 : -60000));
        restart_after(30000, true, 0);
        CHECK(!doubts_after(0) && error_ms() == 0);
        m.ahead_ms = step_ms;
        restart_after(2 * (int64_t)HOUR_MS, false, 0);
        CHECK(!doubts_after(0) && error_ms() == 0);
        pl_trusted_clock_deinit(&m.trust);
    }
}

static void a_step_of_unknown_size_is_doubted_after_a_restart(void)
{
    begin(false, false);
    pl_trusted_clock_inherit(&m.trust, (struct pl_clock_suspicion){ .stepped_to_ms = NOON_MS });
    CHECK(doubts_after(SETTLE_MS - 1) && says("before the start"));
    CHECK(pl_trusted_clock_suspected_lead(&m.trust).since_ms != 0 && !doubts_after(1));
    pl_trusted_clock_deinit(&m.trust);
}

static int64_t agreed_ms(void *state)
{
    (void)state;
    return NOON_MS + m.passed_ms;
}

static void a_member_goes_on_with_the_agreed_time_after_a_restart(void)
{
    struct pl_clock machine = { monotonic_ns, wall_ms, &m };
    struct pl_trusted_clock_options options = { .source = { monotonic_ns, agreed_ms, &m },
                                                .settle_ms = SETTLE_MS,
                                                .has_witness[PL_WITNESS_NODES] = true,
                                                .machine = machine };
    struct pl_clock_suspicion suspicion;

    pl_trusted_clock_init(&m.trust, &options);
    m.ahead_ms = HOUR_MS;
    differ(PL_WITNESS_NODES);
    suspicion = pl_trusted_clock_suspicion(&m.trust);
    pl_trusted_clock_deinit(&m.trust);
    options.source = machine;
    pl_trusted_clock_init(&m.trust, &options);
    pl_trusted_clock_inherit(&m.trust, suspicion);
    CHECK(doubts_after(10 * (int64_t)SETTLE_MS) && error_ms() == 0);
    pl_trusted_clock_deinit(&m.trust);
}

static void an_interrupted_reading_is_repeated(void)
{
    struct pl_clock_reading reading;

    m.ahead_ms = m.booted_ms = 0;
    m.interrupted_ms = 50;
    reading = pl_clock_read(&(struct pl_clock){ monotonic_ns, wall_ms, &m });
    CHECK(reading.wall_ms - (int64_t)(reading.monotonic_ns / 1000000) == NOON_MS - 1);
}

static void time_does_not_end_a_disagreement(void)
{
    for (int witness = 0; witness < PL_WITNESSES; witness++) {
        begin(witness == PL_WITNESS_NODES, witness == PL_WITNESS_REGIONS);
        agree(witness);
        m.ahead_ms = HOUR_MS;
        differ(witness);
        CHECK(doubts_after(10 * (int64_t)SETTLE_MS) && error_ms() == 0 && says("disagreed"));
        restart(HOUR_MS);
        pl_trusted_clock_compare(&m.trust, witness, PL_COMPARISON_AWAITED, 0);
        pl_trusted_clock_compare(&m.trust, witness, PL_COMPARISON_UNANSWERED, 0);
        CHECK(doubts_after(10 * (int64_t)SETTLE_MS) && says("NODE CONFIRM CLOCK if this one is right"));
        pl_trusted_clock_confirm(&m.trust);
        restart(HOUR_MS);
        pl_trusted_clock_compare(&m.trust, witness, PL_COMPARISON_UNANSWERED, 0);
        CHECK(!doubts_after(0));
        pl_trusted_clock_deinit(&m.trust);
    }
}

static void a_member_takes_the_correction_of_its_first_comparison(void)
{
    begin(true, false);
    m.ahead_ms = HOUR_MS;
    CHECK(doubts_after(10 * (int64_t)SETTLE_MS) && error_ms() == HOUR_MS && says("not compared"));
    agree(PL_WITNESS_NODES);
    CHECK(!doubts_after(0));
    pl_trusted_clock_deinit(&m.trust);
}

static void recovery_waits_until_the_clock_has_held_since_the_start(void)
{
    begin(false, false);
    CHECK(!doubts_after(SETTLE_MS - 1) && !says(""));
    CHECK(!pl_trusted_clock_allows(&m.trust, PL_GUARDED_RECOVERY) && says("old histories"));
    m.passed_ms++;
    CHECK(pl_trusted_clock_allows(&m.trust, PL_GUARDED_RECOVERY) && !says(""));
    restart(0);
    CHECK(!pl_trusted_clock_allows(&m.trust, PL_GUARDED_RECOVERY));
    pl_trusted_clock_confirm(&m.trust);
    CHECK(pl_trusted_clock_allows(&m.trust, PL_GUARDED_RECOVERY));
    pl_trusted_clock_deinit(&m.trust);
}

static bool expires_globally(void)
{
    return pl_trusted_clock_allows(&m.trust, PL_GUARDED_GLOBAL_EXPIRY);
}

static void global_tables_wait_for_the_regions(void)
{
    begin(false, true);
    CHECK(!doubts_after(SETTLE_MS - 1) && !expires_globally() && !doubts_after(1) && expires_globally());
    restart(0);
    agree(PL_WITNESS_REGIONS);
    CHECK(expires_globally());
    differ(PL_WITNESS_REGIONS);
    CHECK(!doubts_after(SETTLE_MS) && !expires_globally() && says("global tables"));
    agree(PL_WITNESS_REGIONS);
    m.ahead_ms = HOUR_MS;
    agree(PL_WITNESS_NODES);
    CHECK(!doubts_after(0) && !expires_globally());
    pl_trusted_clock_deinit(&m.trust);
}

static void a_start_in_doubt_is_taken_to_be_ahead_only_with_evidence(void)
{
    struct pl_clock_lead lead;

    begin(false, true);
    CHECK(pl_trusted_clock_suspected_lead(&m.trust).since_ms == 0);
    pl_trusted_clock_note_lead(&m.trust, -HOUR_MS);
    differ(PL_WITNESS_REGIONS);
    CHECK(doubts_after(1000) && pl_trusted_clock_suspected_lead(&m.trust).since_ms == 0);
    pl_trusted_clock_note_lead(&m.trust, HOUR_MS);
    lead = pl_trusted_clock_suspected_lead(&m.trust);
    CHECK(lead.since_ms == NOON_MS - HOUR_MS && lead.until_ms == lead.since_ms + 1000);
    agree(PL_WITNESS_REGIONS);
    differ(PL_WITNESS_NODES);
    CHECK(doubts_after(0) && pl_trusted_clock_suspected_lead(&m.trust).since_ms == 0);
    pl_trusted_clock_deinit(&m.trust);
}

static void what_a_slow_member_wrote_in_a_long_dispute_keeps_its_age(void)
{
    begin(true, false);
    restart(-INT64_C(24) * HOUR_MS);
    pl_trusted_clock_compare(&m.trust, PL_WITNESS_NODES, PL_COMPARISON_DIFFERS, 0);
    CHECK(doubts_after(HOUR_MS));
    m.ahead_ms = 0;
    pl_trusted_clock_compare(&m.trust, PL_WITNESS_NODES, PL_COMPARISON_AGREES, NOON_MS + HOUR_MS);
    CHECK(error_ms() == 0);
    CHECK(pl_trusted_clock_age_ms(&m.trust, NOON_MS - INT64_C(24) * HOUR_MS, NOON_MS + HOUR_MS) == HOUR_MS);
    CHECK(pl_trusted_clock_age_ms(&m.trust, NOON_MS - INT64_C(25) * HOUR_MS, NOON_MS + HOUR_MS) ==
          INT64_C(26) * HOUR_MS);
    pl_trusted_clock_deinit(&m.trust);
}

/* How far the deadline clock is from the true time. */
static int64_t deadline_error_ms(void)
{
    return pl_trusted_clock_deadline_time_ms(&m.trust) - NOON_MS - m.passed_ms;
}

static void the_deadline_clock_runs_on_when_a_step_back_is_believed(void)
{
    static const int64_t steps_ms[] = { 1, PL_CLOCK_STEP_MS, 60000, HOUR_MS };

    for (size_t i = 0; i < sizeof steps_ms / sizeof *steps_ms; i++) {
        begin(false, false);
        CHECK(!doubts_after(0) && pl_trusted_clock_step_ms(&m.trust) == 0);
        m.ahead_ms = -steps_ms[i];
        pl_trusted_clock_confirm(&m.trust);
        CHECK(error_ms() == m.ahead_ms && deadline_error_ms() == 0);
        m.passed_ms += 2000;
        CHECK(deadline_error_ms() == -1);
        m.passed_ms += 2000 * steps_ms[i];
        CHECK(deadline_error_ms() == m.ahead_ms);
        m.ahead_ms -= 2 * (int64_t)HOUR_MS;
        pl_trusted_clock_confirm(&m.trust);
        CHECK(deadline_error_ms() == m.ahead_ms);
        pl_trusted_clock_deinit(&m.trust);
    }
}

static void the_deadline_clock_follows_the_last_run_and_nodes_with_the_right_time(void)
{
    begin(true, false);
    m.ahead_ms = HOUR_MS;
    CHECK(doubts_after(0));
    m.ahead_ms = 0;
    agree(PL_WITNESS_NODES);
    CHECK(deadline_error_ms() == 0);
    pl_trusted_clock_hear_deadline_time(&m.trust, NOON_MS + 60000, NOON_MS + 60000);
    pl_trusted_clock_hear_deadline_time(&m.trust, NOON_MS + 2 * (int64_t)HOUR_MS, NOON_MS);
    pl_trusted_clock_hear_deadline_time(&m.trust, NOON_MS + 1, NOON_MS);
    CHECK(deadline_error_ms() == 0);
    pl_trusted_clock_set_last_run(&m.trust, NOON_MS + 30000);
    CHECK(deadline_error_ms() == 30000);
    pl_trusted_clock_hear_deadline_time(&m.trust, NOON_MS + 60000, NOON_MS);
    CHECK(deadline_error_ms() == 60000);
    pl_trusted_clock_deinit(&m.trust);
}

int main(void)
{
    RUN(a_step_is_not_used_until_it_has_held);
    RUN(a_step_ends_when_it_is_undone_or_confirmed);
    RUN(a_restart_forgets_a_step_only_if_the_clock_was_corrected);
    RUN(the_time_before_a_step_goes_on_after_a_restart);
    RUN(a_step_of_unknown_size_is_doubted_after_a_restart);
    RUN(a_member_goes_on_with_the_agreed_time_after_a_restart);
    RUN(an_interrupted_reading_is_repeated);
    RUN(time_does_not_end_a_disagreement);
    RUN(a_member_takes_the_correction_of_its_first_comparison);
    RUN(recovery_waits_until_the_clock_has_held_since_the_start);
    RUN(global_tables_wait_for_the_regions);
    RUN(a_start_in_doubt_is_taken_to_be_ahead_only_with_evidence);
    RUN(what_a_slow_member_wrote_in_a_long_dispute_keeps_its_age);
    RUN(the_deadline_clock_runs_on_when_a_step_back_is_believed);
    RUN(the_deadline_clock_follows_the_last_run_and_nodes_with_the_right_time);
    return test_summary();
}
