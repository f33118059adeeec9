/* SPDX-License-Identifier: MIT */
#include "gateway_stage.h"

/* The input is all that a stranger sends to the gateway: requests, and after a handshake frames. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    talk(pl_str(""), pl_bytes(data, size));
    return 0;
}
