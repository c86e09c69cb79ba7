// Package mounts keeps a broker from writing below the mount point of a disk that is not mounted yet. The mount would
// hide those records.
//
// An empty mount point looks like a new disk, so the evidence is what the machine is set up to mount: /etc/fstab and
// the mount units that are enabled in /etc/systemd/system. The service also records the mounts that have held its
// data. Only Linux is checked.
//
// There is no evidence against a directory that has a mount of its own, a mount point that an automounter serves or a
// sandbox hides, or a device in the fstab of a container.
package mounts
