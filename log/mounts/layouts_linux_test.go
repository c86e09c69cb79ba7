package mounts

import (
	"slices"
	"testing"
	"testing/fstest"
)

// The tables have the form in which Linux prints them.
const (
	ext4Root  = "22 1 253:0 / / rw,relatime shared:1 - ext4 /dev/mapper/vg-root rw\n"
	btrfsRoot = "22 1 0:31 /@ / rw,relatime shared:1 - btrfs /dev/vda2 rw,space_cache=v2,subvolid=256,subvol=/@\n"
	btrfsVar  = "30 22 0:31 /@/var /var rw,relatime shared:2 - btrfs /dev/vda2 rw,space_cache=v2,subvolid=257,subvol=/@/var\n"
	zfsRoot   = "22 1 0:25 / / rw,relatime shared:1 - zfs rpool/ROOT/debian rw,xattr,posixacl\n"
	imageRoot = "500 400 0:50 / / rw,relatime - overlay overlay rw,lowerdir=/l,upperdir=/u,workdir=/w\n"
	nfsShare  = "30 22 0:52 / /nfs rw,relatime shared:2 - nfs4 filer:/export rw,vers=4.2\n"
)

func TestUsualLayouts(t *testing.T) {
	for _, c := range []struct {
		name, dir, fstab, remembered, table, marker string
		refused                                     bool
	}{
		{name: "btrfs, subvolume at its own place", dir: "/var/lib/gregor", fstab: "UUID=1 /var btrfs subvol=/@/var 0 0",
			table: btrfsRoot + btrfsVar},
		{name: "btrfs, the same by its id", dir: "/var/lib/gregor", fstab: "UUID=1 /var btrfs noatime,subvolid=257 0 0",
			table: btrfsRoot + btrfsVar},
		{name: "btrfs, flat subvolumes", dir: "/var/lib/gregor", fstab: "UUID=1 /var btrfs subvol=@var 0 0",
			table: btrfsRoot + "30 22 0:31 /@var /var rw - btrfs /dev/vda2 rw,subvolid=257,subvol=/@var"},
		{name: "btrfs, ReadWritePaths on the bare mount point", dir: "/var", fstab: "UUID=1 /var btrfs subvol=@var 0 0",
			table: btrfsRoot + "30 22 0:31 /@/var /var rw - btrfs /dev/vda2 rw,subvolid=256,subvol=/@", refused: true},
		{name: "btrfs, ReadWritePaths on a subvolume that awaits another disk", dir: "/var", fstab: "UUID=2 /var xfs defaults",
			table: btrfsRoot + btrfsVar, refused: true},

		{name: "ZFS", dir: "/tank/gregor", remembered: "/tank/gregor",
			table: zfsRoot + "30 22 0:40 / /tank rw - zfs tank rw\n31 30 0:41 / /tank/gregor rw - zfs tank/gregor rw"},
		{name: "ZFS, a parent with canmount=off", dir: "/tank/gregor", remembered: "/tank\n/tank/gregor",
			table: zfsRoot + "31 22 0:41 / /tank/gregor rw - zfs tank/gregor rw"},
		{name: "ZFS, the dataset is locked", dir: "/tank/gregor", remembered: "/tank\n/tank/gregor",
			table: zfsRoot + "30 22 0:40 / /tank rw - zfs tank rw", refused: true},

		{name: "LVM", dir: "/data/gregor", fstab: "/dev/vg/data /data xfs nofail",
			table: ext4Root + "30 22 253:1 / /data rw - xfs /dev/mapper/vg-data rw"},
		{name: "LVM, inactive, with ReadWritePaths", dir: "/data/gregor", fstab: "/dev/vg/data /data xfs nofail",
			table: ext4Root + "30 22 253:0 /data/gregor /data/gregor rw - ext4 /dev/mapper/vg-root rw", refused: true},
		{name: "LVM, hidden by ProtectHome", dir: "/home/kafka", fstab: "/dev/vg/data /home/kafka xfs",
			table: ext4Root + "30 22 0:24 /systemd/inaccessible/dir /home ro - tmpfs tmpfs rw,mode=755"},

		{name: "bind mount", dir: "/data", fstab: "/srv/data /data none bind",
			table: ext4Root + "30 22 253:0 /srv/data /data rw - ext4 /dev/mapper/vg-root rw"},
		{name: "bind mount onto itself, through a link", dir: "/data", fstab: "/link /data none bind,noexec",
			table: ext4Root + "30 22 253:0 /data /data rw,noexec - ext4 /dev/mapper/vg-root rw"},
		{name: "bind mount, missing", dir: "/data", fstab: "/srv/data /data none bind", table: ext4Root, refused: true},

		{name: "x-systemd.automount, idle", dir: "/data/gregor", fstab: "UUID=2 /data xfs noauto,x-systemd.automount",
			table: ext4Root + "30 22 0:36 / /data rw - autofs systemd-1 rw,fd=50,pgrp=1,timeout=0,minproto=5,maxproto=5,direct"},
		{name: "x-systemd.automount, idle, above a missing disk", dir: "/data/b", fstab: "UUID=3 /data/b xfs nofail",
			table: ext4Root + "30 22 0:36 / /data rw - autofs systemd-1 rw,fd=50,pgrp=1,direct", refused: true},
		{name: "autofs, expired", dir: "/misc/data/gregor", remembered: "/misc\n/misc/data",
			table: ext4Root + "30 22 0:36 / /misc rw - autofs /etc/auto.misc rw,fd=7,pgrp=700,timeout=300,indirect"},
		{name: "autofs, not started", dir: "/misc/data/gregor", remembered: "/misc\n/misc/data", table: ext4Root, refused: true},

		{name: "NFS, an export at its own place in another", dir: "/nfs/a", fstab: "filer:/export/a /nfs/a nfs",
			table: ext4Root + nfsShare + "31 30 0:52 / /nfs/a rw - nfs4 filer:/export/a rw,vers=4.2"},

		{name: "container without an fstab", dir: "/var/lib/gregor", table: imageRoot},
		{name: "container with a volume, and the fstab of a machine", dir: "/var/lib/gregor", fstab: "UUID=1 /var xfs",
			table: imageRoot + "510 500 259:1 /volumes/v/_data /var/lib/gregor rw - xfs /dev/nvme0n1p1 rw"},
		{name: "Docker with the fstab of a machine", dir: "/var/lib/gregor", fstab: "UUID=1 /var xfs", table: imageRoot,
			marker: ".dockerenv"},
		{name: "machine that was made from a container", dir: "/data", fstab: "UUID=2 /data xfs nofail", table: ext4Root,
			marker: ".dockerenv", refused: true},
		{name: "LXC with the fstab of a machine", dir: "/var/lib/gregor", fstab: "/dev/sda2 /var xfs", table: zfsRoot,
			marker: "run/systemd/container"},
		{name: "LXC with a missing share", dir: "/nfs/gregor", fstab: "filer:/export /nfs nfs", table: zfsRoot,
			marker: "run/systemd/container", refused: true},
	} {
		root := fstest.MapFS{
			"etc/fstab": file(c.fstab), mountTable: file(c.table), rememberedFile[1:]: file(c.remembered), "link": link("/data"),
		}
		if c.marker != "" {
			root[c.marker] = file("")
		}
		if err := check(root, c.dir); (err != nil) != c.refused {
			t.Errorf("%s: got %v, want refused=%v", c.name, err, c.refused)
		}
	}
}

// A command outside the unit would miss such a mount, and refuse to run.
func TestReadWritePathsAreNotRemembered(t *testing.T) {
	for _, c := range []struct {
		dir, table string
		want       []string
	}{
		{"/srv", btrfsRoot + "30 22 0:31 /@/srv /srv rw - btrfs /dev/vda2 rw,subvolid=258,subvol=/@/srv", nil},
		{"/nfs/a", ext4Root + nfsShare + "31 30 0:52 / /nfs/a rw - nfs4 filer:/export/a rw,vers=4.2", []string{"/nfs"}},
		{"/nfs/a", ext4Root + nfsShare + "31 30 0:52 / /nfs/a rw - nfs4 filer:/other rw,vers=4.2", []string{"/nfs", "/nfs/a"}},
	} {
		if got := holding(fstest.MapFS{mountTable: file(c.table)}, []string{c.dir}); !slices.Equal(got, c.want) {
			t.Errorf("got %q, want %q in\n%s", got, c.want, c.table)
		}
	}
}
