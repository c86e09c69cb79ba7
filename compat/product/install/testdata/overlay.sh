# Runs its arguments on an overlay of the root file system that ends with them, in a copy of the working directory.
# The overlay has an empty /run, so package scripts cannot reach the machine's systemd.
exec unshare --mount --propagation private --pid --fork --kill-child sh -euc '
	layers=$(mktemp -d "$PWD/.layers.XXXXXX")
	root=$layers/root
	mount -t tmpfs tmpfs "$layers"
	mkdir "$layers/upper" "$layers/work" "$root"
	mount -t overlay overlay -o "lowerdir=/,upperdir=$layers/upper,workdir=$layers/work" "$root"
	mount -t proc proc "$root/proc"
	mount -t tmpfs tmpfs "$root/run"
	mount -t tmpfs tmpfs "$root/dev"
	touch "$root/dev/null"
	mount --bind /dev/null "$root/dev/null"
	mkdir "$root/run/test"
	cp -R ./* "$root/run/test"
	exec chroot "$root" env -u TMPDIR -C /run/test "$@"
' sh "$@"
