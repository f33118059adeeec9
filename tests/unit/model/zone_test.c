/* SPDX-License-Identifier: MIT */
#include "model/zone.h"

#include "test.h"

static void a_damaged_file_is_refused_or_gives_possible_offsets(void)
{
    FILE *file = fopen("/usr/share/zoneinfo/Europe/Dublin", "re");
    uint64_t random = test_seed();
    struct pl_zone *zone;
    uint8_t bytes[8192];
    size_t len, accepted = 0;

    CHECK(file != NULL);
    len = fread(bytes, 1, sizeof bytes, file);
    fclose(file);
    for (size_t at = 0; at < len; at++) {
        uint8_t before = bytes[at];

        CHECK(pl_zone_parse(pl_bytes(bytes, at), &zone) == PL_ECORRUPT);
        bytes[at] = (uint8_t)test_random(&random);
        if (pl_zone_parse(pl_bytes(bytes, len), &zone) == 0) {
            for (int64_t time_s = -3000000000; time_s < 3000000000; time_s += 99999999)
                CHECK(llabs(pl_zone_read_local(zone, time_s).earlier_s - time_s) < 86400);
            free(zone);
            accepted++;
        }
        bytes[at] = before;
    }
    CHECK(accepted > 0 && accepted < len);
}

int main(void)
{
    RUN(a_damaged_file_is_refused_or_gives_possible_offsets);
    return test_summary();
}
