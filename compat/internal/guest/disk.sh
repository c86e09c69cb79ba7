# Builds the guest's kernel, initrd and disk in the folder $1. The disk comes last, so that it marks a complete build.
cache=$1
root=$(mktemp -d)
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"

mmdebstrap --quiet --variant=minbase trixie "$root" \
	--include=linux-image-amd64,systemd-sysv,udev,dbus,sudo,iproute2,procps,kcat,apparmor,busybox-static

# Debian's installer maps the host name to 127.0.1.1.
echo guest >"$root/etc/hostname"
cat >"$root/etc/hosts" <<END
127.0.0.1 localhost
127.0.1.1 guest
END
: >"$root/etc/resolv.conf"
for tag in share job; do
	echo "$tag /$tag 9p trans=virtio,msize=512000 0 0"
done >"$root/etc/fstab"
cat >"$root/etc/systemd/system/job.service" <<'END'
[Unit]
After=multi-user.target
SuccessAction=poweroff-force
FailureAction=poweroff-force
[Service]
User=root
WorkingDirectory=/share
ExecStart=/bin/sh -c 'bash /job/command >>/job/output 2>&1; echo $? >/job/status'
END

mkdir -p "$cache"
cp "$root"/boot/vmlinuz-* "$cache/kernel"
cp "$root"/boot/initrd.img-* "$cache/initrd"
mke2fs -qF -t ext4 -d "$root" "$cache/disk.new" 16G
mv "$cache/disk.new" "$cache/disk"
