# Bitnami's init scripts run in each new container, also in a read-only one, because they may write its settings.
mkdir -m 755 "$work/init"
echo 'echo num.partitions=7 >/mnt/shared/config/server.properties' >"$work/init/settings.sh"
chmod 644 "$work/init/settings.sh"
for readonly in false true; do
	start --read-only=$readonly --tmpfs /mnt/shared/config:uid=1000 -v "$work/init:/docker-entrypoint-initdb.d:ro" \
		-v "$name-data:/bitnami/kafka" "$image"
	docker exec "$name" sh -ec "gregor topic create $readonly; test -d /bitnami/kafka/data/$readonly-6"
	remove
done
