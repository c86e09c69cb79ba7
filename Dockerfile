ARG GO_IMAGE=golang:1.26
ARG BASE_IMAGE=alpine:3

FROM --platform=$BUILDPLATFORM $GO_IMAGE AS build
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
# The broker leaves its address here for the health check. /dev/shm is writable even in a read-only container.
ENV ADDRESS_FILE=/dev/shm/gregor-address
HEALTHCHECK --interval=10s --start-period=1m CMD address=$(cat "$ADDRESS_FILE") && gregor health --ready -b "$address"
ENTRYPOINT ["entrypoint.sh"]
