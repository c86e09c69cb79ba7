# Writes the archive $1 with the image $2, from Debian's files in $3. With a binary $4 and the packaging folder $5, the
# image is the last stage of the Dockerfile on BusyBox. Without them, it is the one that holds the namespaces of a pod.
archive=$1 name=$2 debian=$3
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
cd "$work"
umask 022
mkdir -p root/bin root/etc root/usr/bin root/usr/local/bin root/usr/local/lib

if [ $# = 3 ]; then
	cp "$debian/usr/bin/catatonit" root/bin
	settings='{"User": "65535", "Entrypoint": ["/bin/catatonit", "-P"]}'
else
	cp "$debian/usr/bin/busybox" root/bin
	chroot root /bin/busybox --install -s /bin
	echo root:x:0:0::/:/bin/sh >root/etc/passwd
	echo root:x:0:root >root/etc/group
	cp -R "$5/image" root/usr/local/lib/gregor
	chroot root /bin/env PATH=/bin /usr/local/lib/gregor/setup.sh
	cp "$4" root/usr/local/bin/gregor
	settings='{"User": "1000", "WorkingDir": "/home/gregor",
		"Env": ["PATH=/usr/local/bin:/usr/bin:/bin", "IN_GREGOR_IMAGE=true", "ADDRESS_FILE=/dev/shm/gregor-address"]}'
fi

tar -C root -cf layer.tar .
digest=$(sha256sum layer.tar)
printf '{"os": "linux", "architecture": "%s", "config": %s, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
	"$ARCHITECTURE" "$settings" "${digest%% *}" >image.json
printf '[{"RepoTags": ["%s"], "Config": "image.json", "Layers": ["layer.tar"]}]' "$name" >manifest.json
tar -cf "$archive" manifest.json image.json layer.tar
