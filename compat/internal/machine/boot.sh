# The first process of a machine. Its arguments are the machine's folder, its name, Debian's files, the cgroup
# hierarchies, and pairs of a folder and its path in the machine.
cd "$1"
name=$2 debian=$3 hierarchies=$4
shift 4

mkdir -p changes work root var-lib
mount -t overlay -o "lowerdir=$debian,upperdir=$PWD/changes,workdir=$PWD/work" overlay root
# The layers of containers are overlays too, which cannot write to an overlay.
set -- "$PWD/var-lib" /var/lib "$@"
cd root
for folder in dev run tmp; do
	mount -t tmpfs none $folder
done
while [ $# -gt 0 ]; do
	mkdir -p ".$2"
	mount --bind "$1" ".$2"
	shift 2
done

cp -a /dev/full /dev/null /dev/random /dev/tty /dev/urandom /dev/zero dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 none dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
ln -s fd/0 dev/stdin
ln -s fd/1 dev/stdout
ln -s fd/2 dev/stderr
ln -s null dev/kmsg # a kubelet does not start without it

# Of the kernel's settings, only those of the network belong to a namespace.
mount -t proc none proc
mkdir run/net
mount --bind proc/sys/net run/net
mount --bind -o ro proc/sys proc/sys
mount --move run/net proc/sys/net
mount -t sysfs -o ro none sys

mount -t tmpfs none sys/fs/cgroup
for hierarchy in $hierarchies; do
	mkdir "sys/fs/cgroup/$hierarchy"
	mount -t cgroup -o "$hierarchy" none "sys/fs/cgroup/$hierarchy"
done

hostname "$name"
printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$name" >etc/hosts
: >etc/resolv.conf
ip link set lo up

mkdir -p host
pivot_root . host
# The shell remembers where the host had its programs, so a new one takes over.
exec /bin/sh -ec 'umount --lazy /host; mount --make-rshared /; echo booted; exec catatonit -P'
