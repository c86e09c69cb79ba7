# Starts the broker of a pod, with the arguments as further flags.
set -eu
node=${POD_NAME##*-}
settings=/dev/shm/server.properties

# The settings are part of the pod, so that a wrong upgrade cannot reach the pods that it has not replaced. Only the
# list of nodes comes from the ConfigMap, because scaling must not restart the pods that stay.
{
	[ "$CLUSTERED" = false ] || sed -n '/^gregor\.cluster=/,/[^\\]$/p' "/etc/gregor/config/$POD_NAME.properties"
	echo # the last file of a ConfigMap may lack its final newline
	if [ -s /dev/shm/zone ]; then
		echo "broker.rack=$(cat /dev/shm/zone)"
	elif [ -n "${POD_ZONE-}" ]; then
		echo "broker.rack=$POD_ZONE"
	fi
	sed -e "/^node\.id=/s/{n}/$node/" -e "/^advertised\.listeners=/s/{n}/$node/g" \
		-e "/^advertised\.listeners=/s/{port}/$((${FIRST_NODE_PORT:-0} + node))/" /etc/gregor/pod/server.properties
} >"$settings"

# The probes of startup and liveness pass for as long as /dev/shm/stopped exists.
trap 'exit 0' TERM
if [ -e "/etc/gregor/config/$POD_NAME.stopped" ]; then
	touch /dev/shm/stopped
	echo "the broker is stopped, because the value stopped has $node; its settings are in $settings"
	echo "it starts within two minutes after a change of that value"
	while [ -e "/etc/gregor/config/$POD_NAME.stopped" ]; do sleep 1; done
fi
rm -f /dev/shm/stopped

# A new cluster creates these users by itself, and a single broker does not.
if [ "$CLUSTERED" = false ] && [ "$LOGINS" = true ]; then
	for user in admin broker; do
		gregor security user create "$user" --replace --password-file "/etc/gregor/auth/$user-password" --config "$settings"
	done
fi
exec gregor serve --config "$settings" "$@"
