#!/bin/bash
# Stands in for the one use that Testcontainers for Rust makes of kafka-configs: to advertise the published port.
set -eu

pattern='^--alter --bootstrap-server ([^ ]+) --entity-type brokers --entity-name ([0-9]+) '
pattern+='--add-config advertised\.listeners=\[([^ =]+)\]$'
if ! [[ $* =~ $pattern ]]; then
	echo "kafka-configs: in this image it only sets advertised.listeners; use gregor config, gregor security user or gregor security quota" >&2
	exit 1
fi
server=${BASH_REMATCH[1]}
broker=${BASH_REMATCH[2]}
listeners=${BASH_REMATCH[3]}

gregor health --bootstrap-server "$server" --wait
gregor config set --bootstrap-server "$server" --broker "$broker" --yes "advertised.listeners=$listeners"
if [ -p /tmp/container-log ]; then
	echo "for tools that wait for Kafka's log: Checking need to trigger auto leader balancing" 1<>/tmp/container-log
fi
