/* SPDX-License-Identifier: MIT */
#include "load/zipf.h"

#include <math.h>

#define THETA 0.99

/* The first terms are summed, and the many small ones are replaced by their integral. */
static double zeta(uint64_t count)
{
    uint64_t summed = count < 1000 ? count : 1000;
    double sum = 0;

    for (uint64_t i = 1; i <= summed; i++)
        sum += pow((double)i, -THETA);
    return sum + (pow((double)count + 0.5, 1 - THETA) - pow((double)summed + 0.5, 1 - THETA)) / (1 - THETA);
}

void zipf_init(struct zipf *zipf, uint64_t count)
{
    zipf->count = (double)count;
    zipf->zeta = zeta(count);
    zipf->eta = (1 - pow(2 / zipf->count, 1 - THETA)) / (1 - zeta(2) / zipf->zeta);
}

uint64_t zipf_rank(const struct zipf *zipf, uint64_t random)
{
    double share = (double)(random >> 11) * 0x1p-53, weight = share * zipf->zeta;

    if (weight < 1 + pow(2, -THETA))
        return weight >= 1;
    return (uint64_t)fmin(zipf->count * pow(zipf->eta * (share - 1) + 1, 1 / (1 - THETA)), zipf->count - 1);
}
