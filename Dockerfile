ARG GO_IMAGE=golang:1.27
ARG BASE_IMAGE=alpine:3

# The release workflow adds --platform here to cross-compile. Docker without buildx would refuse it.
FROM $GO_IMAGE AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETARCH
ENV CGO_ENABLED=0 GOARCH=$TARGETARCH GOFLAGS="-trimpath -buildvcs=false"
RUN make build && cmd/gregor/packaging/notices.sh >bin/THIRD-PARTY-NOTICES

FROM $BASE_IMAGE
# Health checks and Testcontainers call bash, kafka-topics, and scripts in /etc/kafka/docker and /etc/confluent/docker.
RUN apk add --no-cache bash
COPY cmd/gregor/packaging/image/ /usr/local/lib/gregor/
RUN /usr/local/lib/gregor/setup.sh
COPY --from=build /src/bin/gregor /src/cmd/gregor/packaging/entrypoint.sh /usr/local/bin/
COPY --from=build /src/bin/THIRD-PARTY-NOTICES /usr/share/doc/gregor/
USER 1000
WORKDIR /home/gregor
VOLUME /var/lib/kafka/data
EXPOSE 9092
# With IN_GREGOR_IMAGE, every command finds the volume and the mounted settings. The broker leaves its address in
# /dev/shm, which is writable even in a read-only container.
ENV IN_GREGOR_IMAGE=true ADDRESS_FILE=/dev/shm/gregor-address KAFKA_HOME=/opt/kafka
# Docker before version 25 has no --start-interval. The check itself waits for a broker that is starting.
HEALTHCHECK --interval=2s --retries=15 CMD ["gregor", "container-health"]
ENTRYPOINT ["entrypoint.sh"]
