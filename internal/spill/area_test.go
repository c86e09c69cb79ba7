package spill

import (
	"testing"

	"gregor/log/diskturn"
)

type oneDisk struct {
	online []string
	disk   diskturn.Disk
}

func (d *oneDisk) Usable() []string             { return d.online }
func (d *oneDisk) DiskOf(string) *diskturn.Disk { return &d.disk }

func TestOfflineDirectoryIsNotUsed(t *testing.T) {
	area := &Area{Dirs: []string{t.TempDir()}}
	disks := &oneDisk{}
	area.Follow(disks, nil)
	if _, err := area.Allocate(1 << 20); err == nil {
		t.Fatal("got a buffer while the only directory is offline")
	}
	disks.online = area.Dirs
	buffer, err := area.Allocate(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	buffer.Free()
}
