/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_SHELL_TAIL_H
#define PL_CLI_SHELL_TAIL_H

#include "cli/client/connector.h"

/**
 * Show the reply to a TAIL that was sent, each record as it comes, until it ends or somebody presses Ctrl-C.
 * A person sees the time and the event of each record, and at the end the command to go on. A program gets
 * every row unchanged. Returns 0 or the failure; `why` has a sentence when the server has not sent one.
 *
 * `arguments` are those of the TAIL. If the connector has several nodes and this one fails or stops, the stream
 * continues at another, without a gap or a repeated record.
 */
int pl_shell_tail(struct pl_connector *connector, struct pl_shell_client *client, struct pl_bytes arguments,
                  bool person, struct pl_reason *why);

#endif
