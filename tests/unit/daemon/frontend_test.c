/* SPDX-License-Identifier: MIT */
#include "daemon/frontend.h"

#include "test.h"

static unsigned eval_of_loops(const char *host, enum pl_eval_setting flag)
{
    struct pl_config config = { .clients.eval = flag };
    struct pl_client_tls tls = { 0 };
    struct pl_frontend frontend = { .config = &config, .tls = &tls };

    snprintf(config.server.listen.host, sizeof config.server.listen.host, "%s", host);
    return pl_frontend_loop_options(&frontend).settings.eval;
}

static void eval_needs_no_key_by_default_only_on_loopback(void)
{
    CHECK(eval_of_loops("127.0.0.1", PL_EVAL_AUTO) == PL_EVAL_ON);
    CHECK(eval_of_loops("0.0.0.0", PL_EVAL_AUTO) == PL_EVAL_AUTO);
    CHECK(eval_of_loops("0.0.0.0", PL_EVAL_ON) == PL_EVAL_ON);
    CHECK(eval_of_loops("127.0.0.1", PL_EVAL_OFF) == PL_EVAL_OFF);
}

int main(void)
{
    RUN(eval_needs_no_key_by_default_only_on_loopback);
    return test_summary();
}
