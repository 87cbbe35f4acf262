# One image for brokers, controllers and the command line; process.roles selects the role.
#   docker build -f deploy/Dockerfile -t jackdaw .
# The base is Debian 13 or 12 (--build-arg BASE=debian:12). Packages come from its own apt sources.
# Behind a proxy: --build-arg http_proxy=...; for a private mirror, use a base image configured for it.
ARG BASE=debian:13
FROM ${BASE} AS build
COPY scripts/install-deps /src/scripts/install-deps
RUN /src/scripts/install-deps --build
COPY . /src
RUN meson setup /build /src -Dtests=false \
 && ninja -C /build \
 && DESTDIR=/out meson install -C /build --no-rebuild --strip --tags runtime

# Caches, documentation and translations are removed; the final image is a copy of this stage.
FROM ${BASE} AS root
COPY scripts/install-deps /tmp/install-deps
RUN /tmp/install-deps --runtime \
 && useradd --system --uid 9092 --home-dir /var/lib/jackdaw --create-home jackdaw \
 && mkdir -p /var/lib/jackdaw/data && chown -R jackdaw: /var/lib/jackdaw \
 && rm -rf /tmp/* /var/lib/apt/lists/* /var/cache/* /var/log/* /usr/share/info /usr/share/locale /usr/share/man \
 && find /usr/share/doc -type f ! -name copyright -delete
COPY --from=build /out/usr/local /usr/local
COPY deploy/entrypoint deploy/create-secrets /usr/local/libexec/jackdaw/
COPY deploy/image.properties /etc/jackdaw/server.properties

FROM scratch
COPY --from=root / /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
USER jackdaw
WORKDIR /var/lib/jackdaw
# A named volume that is mounted here gets the owner of this directory.
VOLUME /var/lib/jackdaw/data
EXPOSE 9092 9640
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s CMD ["jackdaw", "health", "--http", "127.0.0.1:9640"]
ENTRYPOINT ["/usr/local/libexec/jackdaw/entrypoint"]
