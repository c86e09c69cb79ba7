# The broker reads what security init has written, keeps others out, and is healthy without a login.
volumes=(-v "$name-data:/var/lib/kafka/data" -v "$name-secure:/mnt/shared/config")
docker run --rm "${volumes[@]}" "$image" security init /mnt/shared/config
start --read-only -p 127.0.0.1:9093:9093 "${volumes[@]}" "$image" --config /mnt/shared/config/server.properties

docker cp "$name:/mnt/shared/config" "$work/secure"
sed "s|/mnt/shared/config|$work/secure|" "$work/secure/admin.properties" >"$work/admin.properties"
write -F "$work/admin.properties"
fails gregor topic list -b localhost:9093
docker exec "$name" gregor topic list -F /mnt/shared/config/admin.properties | grep greetings
remove

# Without its settings the broker does not start, even if only they name the directory of its data.
for target in /var/lib/kafka/data /data; do
	fails timeout 60 docker run --rm --name "$name" -v "$name-data:$target" "$image" 2>"$work/refusal"
	grep -E 'mount it again|not mounted' "$work/refusal"
done
start -v "$name-data:/data" -e GREGOR_LOG_DIRS=/var/lib/kafka/data "$image"
