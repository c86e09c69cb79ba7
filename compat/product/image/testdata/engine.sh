# Prepares new network and mount namespaces for containers, and fails if this machine cannot run one. $1 has Debian's
# unpacked packages, and $2 is the address of the bridge.
mount -t tmpfs run /run
ip link set lo up
ip link add containers type bridge
ip link set containers address 02:00:00:00:00:01 up
ip address add "$2/24" dev containers
ip link add probe type veth peer name probe-peer

cat >"$CONTAINERS_STORAGE_CONF" <<END
[storage]
driver = "vfs"
graphroot = "$PWD/storage"
runroot = "/run/storage"
END
container=$(buildah from scratch)
buildah add --quiet "$container" "$(find "$1" -type f -path '*/bin/busybox')" /true
buildah run --user 1000 "$container" /true
