/* SPDX-License-Identifier: MIT */
#include "cli/copy/endpoint.h"
#include "test.h"

#include <stdlib.h>

/* Only text is parsed here. Nothing is resolved or sent. */
static void the_url_gives_the_region_and_the_endpoint_of_streams(void)
{
    static const char *const rows[][3] = {
        { "https://dynamodb.eu-west-1.amazonaws.com:443", "https://streams.dynamodb.eu-west-1.amazonaws.com/",
          "eu-west-1" },
        { "https://dynamodb.cn-north-1.amazonaws.com.cn/",
          "https://streams.dynamodb.cn-north-1.amazonaws.com.cn/", "cn-north-1" },
        { "http://dynamodb.a.amazonaws.com.invalid:443", "http://dynamodb.a.amazonaws.com.invalid:443/",
          "own" },
        { "http://[::1]:80", "http://[::1]/", "own" },
    };
    struct pl_copy_endpoint endpoint;

    setenv("AWS_REGION", "own", 1);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        CHECK(pl_copy_endpoint_init(&endpoint, &(struct pl_copy_endpoint_options){ .url = rows[i][0] }, true,
                                    NULL) == 0);
        CHECK_MSG(strcmp(endpoint.url, rows[i][1]) == 0, "%s", endpoint.url);
        CHECK(pl_bytes_equal(endpoint.aws.region, pl_str(rows[i][2])));
        pl_copy_endpoint_deinit(&endpoint);
    }
}

int main(void)
{
    RUN(the_url_gives_the_region_and_the_endpoint_of_streams);
    return test_summary();
}
