#!/bin/bash
# Stands in for Kafka's kafka-topics in health checks and setup scripts.
set -euo pipefail

fail() {
	echo "kafka-topics: $1" >&2
	exit 1
}

supported="this image has --list, --create and --describe; for anything else, see gregor topic --help"
action='' servers='' topic='' internal=true
connection=(--timeout 1m)
creation=()
while (($#)); do
	if [[ $1 == --*=* ]]; then
		set -- "${1%%=*}" "${1#*=}" "${@:2}"
	fi
	flag=$1
	shift
	case $flag in
	--list | --create | --describe) action=$flag ;;
	--if-not-exists) creation+=("$flag") ;;
	--exclude-internal) internal=false ;;
	--bootstrap-server | --command-config | --topic | --partitions | --replication-factor | --config)
		(($#)) || fail "$flag needs a value"
		case $flag in
		--bootstrap-server) servers=$(echo "$1" | sed 's|[^,]*://||g') ;;
		--command-config) connection+=("$flag" "$1") ;;
		--topic) topic=$1 ;;
		*) creation+=("$flag" "$1") ;;
		esac
		shift
		;;
	--zookeeper) fail "--zookeeper is not supported; use --bootstrap-server HOST:PORT" ;;
	*) fail "$flag is not supported: $supported" ;;
	esac
done
[[ $action ]] || fail "no action is given: $supported"
[[ $servers ]] || fail "--bootstrap-server HOST:PORT is missing"
[[ $topic || $action != --create ]] || fail "--create needs --topic NAME"
connection+=(--bootstrap-server "$servers")

listening() {
	local server host
	for server in ${servers//,/ }; do
		host=${server%:*}
		(: <>"/dev/tcp/${host//[][]/}/${server##*:}") 2>/dev/null && return
	done
	return 1
}

# As in Kafka, --topic is a regular expression for the whole name.
names() {
	gregor topic list "${connection[@]}" --internal=$internal --format json | tr , '\n' |
		sed -n 's/.*"topic": *"\([^"]*\)".*/\1/p' | { grep -Ex -e "${topic:-.*}" || (($? == 1)); }
}

# Scripts rely on Kafka's tool to wait a minute for the broker.
until listening || ((SECONDS >= 60)); do
	sleep 0.2
done

case $action in
--list) names ;;
--create) gregor topic create "${connection[@]}" "${creation[@]}" -- "$topic" ;;
--describe)
	found=$(names)
	[[ $found || ! $topic ]] || fail "topic $topic does not exist; --list shows those that do"
	for name in $found; do
		gregor topic describe "${connection[@]}" -- "$name"
	done
	;;
esac
