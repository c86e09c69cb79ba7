# Builds the Dockerfile in the namespaces of a machine as the image $1, without buildx. It has no network and no Go, so
# BusyBox stands in for both base images, and the binary comes from the host.
base=$(mktemp -d)
chmod 755 "$base"
mkdir -p "$base/bin" "$base/etc" "$base/usr/bin" "$base/usr/sbin"
mkdir -m 1777 "$base/tmp"
echo root:x:0:0::/:/bin/sh >"$base/etc/passwd"
echo root:x:0:root >"$base/etc/group"
echo 'hosts: files dns' >"$base/etc/nsswitch.conf"
cp /usr/bin/busybox "$base/bin"
cp /usr/bin/bash-static "$base/bin/bash"
chroot "$base" /bin/busybox --install -s /bin
ln -s /bin/busybox "$base/usr/bin/env"

context=$(mktemp -d)
cp -R --parents Dockerfile go.mod go.sum cmd bin/gregor "$context"
for stub in "$base/bin/apk" "$base/bin/go" "$base/bin/make" "$context/cmd/gregor/packaging/notices.sh"; do
	echo '#!/bin/sh' >"$stub"
	chmod +x "$stub"
done
tar -C "$base" -c . | docker import --change 'ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin' - base
DOCKER_BUILDKIT=0 docker build --tag "$1" --build-arg GO_IMAGE=base --build-arg BASE_IMAGE=base "$context"
