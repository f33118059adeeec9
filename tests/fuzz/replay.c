/* SPDX-License-Identifier: MIT */
/* Gives each file of a directory to a fuzz target. This takes the place of libFuzzer in builds without it. */
#include <ftw.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The buffer has exactly the size of the input, so that AddressSanitizer notices a read past its end. */
static int replay(const char *path, const struct stat *status, int kind)
{
    if (kind == FTW_D)
        return 0;

    FILE *file = fopen(path, "rb");
    if (file == NULL)
        return -1;

    size_t size = (size_t)status->st_size;
    uint8_t *data = malloc(size);
    int rc = data != NULL && fread(data, 1, size, file) == size ? 0 : -1;

    fclose(file);
    fprintf(stderr, "%s\n", path);
    if (rc == 0)
        LLVMFuzzerTestOneInput(data, size);
    free(data);
    return rc;
}

int main(int count, char **args)
{
    if (count != 2) {
        fprintf(stderr, "usage: %s DIRECTORY\n", args[0]);
        return 2;
    }
    if (ftw(args[1], replay, 4) != 0) {
        perror(args[1]);
        return 1;
    }
    return 0;
}
