/* SPDX-License-Identifier: MIT */
#include "round_trip.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_read_options options = { .decimal = size % 3, .dates = size % 4 };

    round_trip(pl_bytes(data, size), options, pl_csv_read, pl_csv_write, pl_csv_read);
    return 0;
}
