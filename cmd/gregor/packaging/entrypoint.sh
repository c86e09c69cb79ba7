#!/bin/sh
# The entry point of the container image. Flags go to `gregor serve`; any other command of gregor runs as it is, and
# so do shells and the scripts that stand in for Kafka's.
set -eu

case ${1-} in
serve) shift ;;
sh | bash | gregor | kafka-* | /*) exec "$@" ;;
--version | [!-]*) exec gregor "$@" ;;
esac

# Keep the data on the volume that the service mounted for its previous image. log.dirs overrides this.
if [ -z "${KAFKA_DATA_DIR-}" ]; then
	KAFKA_DATA_DIR=/var/lib/kafka/data
	if grep -Eqs ' /bitnami(/kafka(/data)?)? ' /proc/mounts; then
		KAFKA_DATA_DIR=/bitnami/kafka/data
	fi
	export KAFKA_DATA_DIR
fi
exec gregor serve --kafka-env --address-file "$ADDRESS_FILE" "$@"
