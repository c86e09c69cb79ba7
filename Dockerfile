FROM --platform=$BUILDPLATFORM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETARCH
ENV CGO_ENABLED=0 GOARCH=$TARGETARCH GOFLAGS="-trimpath -buildvcs=false"
RUN make build && cmd/gregor/packaging/notices.sh >bin/THIRD-PARTY-NOTICES

FROM alpine:3
# A new volume takes its owner from these directories, which are where services mount volumes for Kafka's images.
# Group 0 may write, for platforms that choose the user ID themselves.
RUN adduser -D -H -u 1000 gregor \
    && mkdir -p /var/lib/kafka/data /bitnami/kafka/data /tmp/kraft-combined-logs \
    && chown -R 1000:0 /var/lib/kafka /bitnami /tmp/kraft-combined-logs \
    && chmod -R g+w /var/lib/kafka /bitnami /tmp/kraft-combined-logs
COPY --from=build /src/bin/gregor /src/cmd/gregor/packaging/entrypoint.sh /usr/local/bin/
COPY --from=build /src/bin/THIRD-PARTY-NOTICES /usr/share/doc/gregor/
USER 1000
VOLUME /var/lib/kafka/data
EXPOSE 9092
# The broker leaves its address here for the health check. /dev/shm is writable even in a read-only container.
ENV ADDRESS_FILE=/dev/shm/gregor-address
HEALTHCHECK --interval=10s --start-period=1m CMD address=$(cat "$ADDRESS_FILE") && gregor health -b "$address"
ENTRYPOINT ["entrypoint.sh"]
