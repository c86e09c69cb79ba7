package logdir

import (
	"iter"

	"gregor/log/diskturn"
	"gregor/log/vfs"
)

// disk returns nil until the logs are opened.
func (d *Dir) disk() *diskturn.Disk {
	if d.committer == nil {
		return nil
	}
	return d.committer.Pacer().Disk()
}

// Disks yields each file system once, with the path of its first usable directory.
func (s *Set) Disks() iter.Seq2[string, *diskturn.Disk] {
	return func(yield func(string, *diskturn.Disk) bool) {
		seen := map[*diskturn.Disk]bool{nil: true}
		for _, d := range s.live() {
			if !seen[d.disk()] && !yield(d.Path(), d.disk()) {
				return
			}
			seen[d.disk()] = true
		}
	}
}

// DiskOf returns the disk that a file shares with a log directory, or nil.
func (s *Set) DiskOf(path string) *diskturn.Disk {
	device, known := s.deviceOf(path)
	for _, d := range s.live() {
		if known && d.device == device {
			return d.disk()
		}
	}
	return nil
}

func (s *Set) deviceOf(path string) (device uint64, known bool) {
	teller, ok := s.opts.FS.(vfs.DeviceTeller)
	if !ok {
		return 0, false
	}
	device, err := teller.Device(path)
	return device, err == nil
}
