package replication

import (
	"os"
	"testing"
	"time"

	"gregor/compat/internal/volume"
)

func diskFaults() []fault {
	// A broker looks at its free space every ten seconds, and has allocated some ahead.
	const fullAfter = 15 * time.Second
	return []fault{
		{name: "fill the disk", begin: fillDisk, needsDisks: true, tolerated: true, answers: true, shortest: fullAfter},
		{name: "fail the disk", begin: failDisk, needsDisks: true, alone: true, tolerated: true},
		{name: "hang the disk", begin: hang((*volume.Disk).Hang), needsDisks: true, tolerated: true, answers: true},
		{name: "freeze the file system", begin: hang((*volume.Disk).Freeze), needsDisks: true, tolerated: true, answers: true},
	}
}

// hang returns a fault that also ends when the broker is stopped or killed.
func hang(begin func(*volume.Disk, testing.TB) func()) func(*node) func() {
	return func(n *node) func() {
		n.resumeDisk = begin(n.disk, n.t)
		return n.resumeDisk
	}
}

func fillDisk(n *node) func() {
	ballast := volume.Fill(n.t, n.disk.Dir, 0)
	return func() {
		must(n.t, os.RemoveAll(ballast)) // a power cut may have removed it
		// Otherwise the next power cut could bring it back.
		dir, err := os.Open(n.disk.Dir)
		must(n.t, err)
		defer dir.Close()
		must(n.t, dir.Sync())
	}
}

// failDisk makes every write and sync fail until the machine is rebooted.
func failDisk(n *node) func() {
	n.disk.Fail(n.t)
	return func() {
		n.kill()
		n.disk.Remount(n.t)
	}
}
