package spill

import "testing"

func TestOfflineDirectoryIsNotUsed(t *testing.T) {
	area := &Area{Dirs: []string{t.TempDir()}}
	var online []string
	area.Follow(func() []string { return online })
	if _, err := area.Allocate(1 << 20); err == nil {
		t.Fatal("got a buffer while the only directory is offline")
	}
	online = area.Dirs
	buffer, err := area.Allocate(1 << 20)
	if err != nil {
		t.Fatal(err)
	}
	Free(buffer)
}
