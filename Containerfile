# podman build -t perilune . && podman run -p 127.0.0.1:8000:8000 -e PERILUNE_ACCESS=open -v perilune:/var/lib/perilune perilune
FROM docker.io/library/debian:trixie-slim AS build
# ./dev fetches the compiler with micromamba, which needs the certificates.
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates
COPY . /src
WORKDIR /src
# A warning that is new in a later compiler must not stop the build.
ARG PL_WERROR=OFF
RUN ./dev package && cp build/package/*.deb /perilune.deb

# The package brings the libraries that the program needs, and no tools. Health checks use curl.
FROM docker.io/library/debian:trixie-slim
# Kubernetes can verify runAsNonRoot only for a numeric user.
RUN groupadd --system --gid 999 perilune && \
    useradd --system --uid 999 --gid 999 --home-dir /var/lib/perilune --shell /usr/sbin/nologin perilune && \
    install -d -o 999 -g 999 /home/dynamodblocal /home/dynamodblocal/data
RUN --mount=type=bind,from=build,source=/perilune.deb,target=/tmp/perilune.deb \
    apt-get update && apt-get install -y --no-install-recommends /tmp/perilune.deb libcurl4t64 ca-certificates curl tzdata tzdata-legacy && \
    rm -rf /var/lib/apt/lists/*
# The configuration has no secret here, and a platform may choose any user.
RUN chmod a+r /etc/perilune/*.conf
COPY --from=build /src/packaging/container/ /usr/local/lib/perilune/
USER 999:999
VOLUME /var/lib/perilune
EXPOSE 7890 8000
# Only the user knows who reaches these ports, so a server needs keys or PERILUNE_ACCESS=open.
ENV PERILUNE_CONFIG=/etc/perilune/perilune.conf PERILUNE_LISTEN=0.0.0.0:7890 PERILUNE_HTTP=0.0.0.0:8000
HEALTHCHECK --interval=5s --timeout=25s --start-period=5m CMD ["bash", "/usr/local/lib/perilune/healthcheck"]
ENTRYPOINT ["bash", "/usr/local/lib/perilune/entrypoint"]
CMD ["serve"]
