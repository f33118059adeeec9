/* SPDX-License-Identifier: MIT */
#ifndef PL_PROTOCOL_HTTP_AWS_KEY_H
#define PL_PROTOCOL_HTTP_AWS_KEY_H

#include "protocol/http/sigv4.h"

#include <stdio.h>

/**
 * Reads a signing key from the places where AWS's tools keep it. Each function returns false if the ID or the secret is
 * missing, or if a value is too long or has a control character. The caller wipes `out`, also after a failure.
 */

bool pl_aws_key_make(struct pl_bytes id, struct pl_bytes secret, struct pl_bytes token,
                     struct pl_sigv4_key *out);

/** From a credentials file, such as ~/.aws/credentials. */
bool pl_aws_key_read(FILE *file, const char *profile, struct pl_sigv4_key *out);

#endif
