/* SPDX-License-Identifier: MIT */
#include "protocol/access/access_key.h"

#include "failing_allocation.h"

static const struct pl_access_key key_list[] = { { { "app", 3 }, { "Jefe", 4 } },
                                                 { { "b", 1 }, { "c", 1 } } };
static const struct pl_access_keys keys = { key_list, 2 };
static const char nonce[] = "what do ya want for nothing?";

/* RFC 4231, test case 2. */
static const char right[] = "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843";

static int verify(const char *id, const char *proof, const struct pl_access_key **key)
{
    return pl_access_proof_verify(&keys, pl_str(id), pl_str(nonce), pl_str(proof), key);
}

static void a_proof_is_an_hmac_in_hex(void)
{
    char proof[PL_ACCESS_PROOF_LEN];

    pl_access_proof_make(pl_str("Jefe"), pl_str(nonce), proof);
    CHECK(memcmp(proof, right, sizeof proof) == 0);
}

static void only_the_right_proof_is_good(void)
{
    const struct pl_access_key *key = NULL;
    char proof[sizeof right + 1];

    CHECK(verify("b", right, &key) == PL_EAUTH && verify("", right, &key) == PL_EAUTH);
    CHECK(verify("ap", right, &key) == PL_EAUTH && verify("apps", right, &key) == PL_EAUTH);
    for (size_t i = 0; i < PL_ACCESS_PROOF_LEN; i++) {
        strcpy(proof, right);
        proof[i] ^= 1;
        CHECK_MSG(verify("app", proof, &key) == PL_EAUTH, "byte %zu", i);
        proof[i] = '\0';
        CHECK_MSG(verify("app", proof, &key) == PL_EAUTH, "%zu bytes", i);
    }
    snprintf(proof, sizeof proof, "%s0", right);
    CHECK(verify("app", proof, &key) == PL_EAUTH && key == NULL);
    CHECK(verify("app", right, &key) == 0 && key == &key_list[0]);
}

/* What stands for the secret of no key is that of the first: whoever has it is still nobody. */
static void an_unknown_id_has_no_secret(void)
{
    const struct pl_access_key *key = NULL;

    CHECK(verify("nobody", right, &key) == PL_EAUTH && key == NULL);
}

static void without_memory_there_is_no_list(void)
{
    for (long n = 0; allocation_failing(n, false); n++) {
        struct pl_access_keys read;
        int rc = pl_access_keys_read("a:b,c:d", &read);

        CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0) && read.count == (rc == 0 ? 2 : 0));
        free((void *)read.keys);
    }
}

int main(void)
{
    RUN(a_proof_is_an_hmac_in_hex);
    RUN(only_the_right_proof_is_good);
    RUN(an_unknown_id_has_no_secret);
    RUN(without_memory_there_is_no_list);
    return test_summary();
}
