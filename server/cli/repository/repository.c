/* SPDX-License-Identifier: MIT */
#include "cli/repository/repository.h"

bool pl_repository_is_s3(const char *destination)
{
    return pl_bytes_has_prefix(pl_str(destination), pl_str("s3://"));
}

int pl_repository_open(const struct pl_repository_options *options, struct pl_repository **out,
                       struct pl_reason *why)
{
    if (pl_repository_is_s3(options->destination))
        return pl_s3_repository_open(options, out, why);
    if (options->destination[0] == '\0' || strstr(options->destination, "://") != NULL)
        return pl_reason_set(why, PL_ECONFIG, "the destination must be a folder or s3://BUCKET/PREFIX");
    return pl_folder_repository_open(options, out, why);
}

void pl_repository_close(struct pl_repository *repository)
{
    if (repository != NULL)
        repository->methods->close(repository);
}

int pl_repository_put(struct pl_repository *repository, const char *name, struct pl_bytes bytes,
                      struct pl_reason *why)
{
    struct pl_buf stored = { 0 };
    int rc;

    if (bytes.len > PL_REPOSITORY_OBJECT_BYTES_MAX)
        return pl_reason_set(why, PL_ELIMIT, "%s would have more than %d MB", name,
                             PL_REPOSITORY_OBJECT_BYTES_MAX >> 20);
    rc = repository->methods->create(repository, name, bytes, why);
    if (rc != PL_EEXISTS)
        return rc;
    rc = pl_repository_get(repository, name, &stored, why);
    if (rc == 0 && !pl_bytes_equal(pl_buf_view(&stored), bytes))
        rc = pl_reason_set(why, PL_EEXISTS, "another process has written %s/%s", repository->destination,
                           name);
    pl_buf_deinit(&stored);
    return rc;
}

int pl_repository_get(struct pl_repository *repository, const char *name, struct pl_buf *out,
                      struct pl_reason *why)
{
    int rc;

    pl_buf_clear(out);
    rc = repository->methods->get(repository, name, out, why);
    return rc == PL_ENOTFOUND ? pl_reason_set(why, rc, "%s/%s is missing", repository->destination, name)
                              : rc;
}

int pl_repository_delete(struct pl_repository *repository, const char *name, struct pl_reason *why)
{
    int rc = repository->methods->remove(repository, name, why);

    return rc == PL_ENOTFOUND ? 0 : rc;
}

int pl_repository_list(struct pl_repository *repository, const char *folder, pl_repository_visit_fn visit,
                       void *state, struct pl_reason *why)
{
    return repository->methods->list(repository, folder, visit, state, why);
}

int pl_repository_probe(struct pl_repository *repository, struct pl_reason *why)
{
    struct pl_bytes text =
        pl_str("Perilune writes this object to test that the storage refuses to overwrite it.\n");
    int rc = repository->methods->create(repository, PL_REPOSITORY_PROBE, text, why);

    if (rc == 0)
        rc = repository->methods->create(repository, PL_REPOSITORY_PROBE, text, why);
    if (rc == 0)
        return pl_reason_set(
            why, PL_ECONFIG,
            "the storage of %s ignores If-None-Match, so two archivers could overwrite each other's "
            "objects: use storage that has conditional writes",
            repository->destination);
    return rc == PL_EEXISTS ? 0 : rc;
}
