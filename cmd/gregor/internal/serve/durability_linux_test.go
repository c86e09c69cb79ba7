package serve

import (
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/sys/unix"
)

func TestRisk(t *testing.T) {
	kernel := func(journal, options string) fstest.MapFS {
		return fstest.MapFS{
			"sys/dev/block/259:1":                {Mode: fs.ModeSymlink, Data: []byte("../../devices/nvme0n1/nvme0n1p1")},
			"sys/fs/ext4/nvme0n1p1/journal_task": {Data: []byte(journal)},
			"proc/fs/ext4/nvme0n1p1/options":     {Data: []byte(options)},
		}
	}
	for name, c := range map[string]struct {
		root fstest.MapFS
		kind uint32
		want string
	}{
		"ext4":       {kernel("412\n", "rw\nbarrier\n"), unix.EXT4_SUPER_MAGIC, ""},
		"no journal": {kernel("<none>\n", "rw\nbarrier\n"), unix.EXT4_SUPER_MAGIC, "has_journal /dev/nvme0n1p1"},
		"no barrier": {kernel("412\n", "rw\nnobarrier\n"), unix.EXT4_SUPER_MAGIC, "without nobarrier"},
		"no sysfs":   {nil, unix.EXT4_SUPER_MAGIC, ""},
		"XFS":        {nil, unix.XFS_SUPER_MAGIC, ""},
		"tmpfs":      {nil, unix.TMPFS_MAGIC, "in memory"},
	} {
		got := risk(c.root, c.kind, unix.Mkdev(259, 1))
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: the risk is %q, want %q", name, got, c.want)
		}
	}
}
