# One image for brokers, controllers and the command line; process.roles selects the role.
#   docker build -f deploy/Dockerfile -t jackdaw .
# The base is Debian 13 or 12 (--build-arg BASE=debian:12). Packages come from its own apt sources.
# Behind a proxy: --build-arg http_proxy=...; for a private mirror, use a base image configured for it.
ARG BASE=debian:13
FROM ${BASE} AS build
COPY scripts/install-deps /src/scripts/install-deps
RUN dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p' >/base-packages \
 && /src/scripts/install-deps --build \
 && /src/scripts/install-deps --runtime
COPY . /src
ARG MESON_OPTIONS=
RUN /src/deploy/image/compile /build /out ${MESON_OPTIONS}
RUN /src/deploy/image/collect /out /base-packages \
 && install -D -t /out/usr/local/libexec/jackdaw /src/deploy/entrypoint /src/deploy/create-secrets \
 && install -m 0644 /src/deploy/image.properties /out/usr/local/libexec/jackdaw \
 && install -D -m 0644 /src/deploy/image.properties /out/etc/jackdaw/server.properties \
 && install -m 0644 /src/deploy/single-node.properties /out/etc/jackdaw \
 && install /src/deploy/advertise /out/usr/local/bin
# Testcontainers' Kafka modules call these scripts of Apache's and Confluent's images. Two of them have nothing to do here.
RUN for script in kafka/docker/run confluent/docker/run confluent/docker/launch; do \
      install -D /src/deploy/testcontainers-run /out/etc/$script || exit 1; done \
 && install /dev/null /out/etc/confluent/docker/configure \
 && install /dev/null /out/etc/confluent/docker/bash-config
# Health checks and init containers call Kafka's scripts by the paths of those images.
RUN /src/deploy/tools/install /out

FROM ${BASE}
COPY --from=build /out /
# A new volume gets the mode of its directory. Any user may write to these, because compose files set `user:`.
# The build fails here if a library or a symbol is missing.
RUN useradd --system --no-log-init --uid 9092 --home-dir /var/lib/jackdaw jackdaw \
 && install -d -o jackdaw -g jackdaw -m 0777 /var/lib/jackdaw /var/lib/jackdaw/data /var/lib/kafka /var/lib/kafka/data \
      /bitnami /bitnami/kafka /bitnami/kafka/data /tmp/kafka-logs /tmp/kraft-combined-logs /tmp/kraft-broker-logs /tmp/kraft-controller-logs \
 && for program in /usr/local/bin/jackdaw*; do LD_BIND_NOW=1 $program --version || exit 1; done
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# A number, so that Kubernetes can verify runAsNonRoot.
USER 9092
WORKDIR /var/lib/jackdaw
VOLUME /var/lib/jackdaw/data
EXPOSE 9092 9640
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s CMD ["jackdaw", "health", "--http", "127.0.0.1:9640", "--allow-lost-quorum"]
ENTRYPOINT ["/usr/local/libexec/jackdaw/entrypoint"]
