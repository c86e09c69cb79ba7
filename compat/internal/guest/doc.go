// Package guest runs a command or a test as root in a throwaway Debian machine with systemd.
//
// The guest runs under qemu, with KVM if that is available. Without it, a boot takes about a minute, so a test should
// put many cases into one. The guest has no network: whatever it needs goes into a folder that it mounts at [Share].
//
// Its disk is built on first use and is never changed. It is kept in $GUEST_CACHE, or else in gregor-guest in the
// user's cache folder. Delete that folder to build it again.
package guest
