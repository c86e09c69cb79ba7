# Builds the Dockerfile in $1 as the image "gregor". The base images are made from the Debian packages unpacked in $2.
checkout=$1
packages=$2

# import NAME makes an image of the folder root.
import() {
	container=$(buildah from scratch)
	buildah add --quiet "$container" root /
	buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$container"
	buildah commit --quiet --rm "$container" "$1"
}

program() { find "$packages" -type f -path "*/bin/$1"; }

umask 022
mkdir -p root/bin root/etc root/usr/bin root/usr/sbin root/usr/local/bin
mkdir -m 1777 root/tmp
echo root:x:0:0::/:/bin/sh >root/etc/passwd
echo root:x:0: >root/etc/group
echo 'hosts: files' >root/etc/nsswitch.conf
cp "$(program busybox)" "$(program bash-static)" root/bin
for applet in $(root/bin/busybox --list | grep -vx busybox); do
	ln -s busybox "root/bin/$applet"
done
ln -s /bin/busybox root/usr/bin/env
cat >root/bin/apk <<'END'
#!/bin/sh
test "$*" = "add --no-cache bash" && mv /bin/bash-static /bin/bash
END
chmod +x root/bin/apk
import base

cp "$(program make)" root/bin
for libraries in lib lib64 usr/lib usr/lib64; do
	test ! -d "$packages/$libraries" || cp -a "$packages/$libraries" root
done
rm -rf root/lib/*/gconv
# With the host's flags, the build finds its packages in the host's cache.
cat >root/bin/go <<END
#!/bin/sh
export GOFLAGS="\$GOFLAGS $(go env GOFLAGS)" GOCACHE=/host/cache GOMODCACHE=/host/modules GOPROXY=off
exec /host/go/bin/go "\$@"
END
chmod +x root/bin/go
import golang

buildah build --format docker --pull-never --tag gregor \
	--build-arg GO_IMAGE=localhost/golang --build-arg BASE_IMAGE=localhost/base \
	--volume "$(go env GOROOT):/host/go:ro" --volume "$(go env GOCACHE):/host/cache" \
	--volume "$(go env GOMODCACHE):/host/modules" "$checkout"
