package diskspace

import (
	"gregor/internal/config"
	"gregor/log/vfs"
)

// Room returns the bytes that the file systems take before they reach the stop watermark, or -1 if one does not tell.
func (g *Guard) Room() (room int64) {
	for _, d := range g.disks {
		usage := d.usage()
		if usage.Total <= 0 {
			return -1
		}
		room += g.RoomOn(usage)
	}
	return room
}

// RoomOn is Room for one file system.
func (g *Guard) RoomOn(usage vfs.Usage) int64 {
	return max(usage.Free-marksOf(g.Settings().Disk, usage.Total).stop, 0)
}

// PassesWatermark reports whether a broker would reject writes or delete records on a file system.
func PassesWatermark(c config.Disk, usage vfs.Usage) bool {
	m := marksOf(c, usage.Total)
	return usage.Free < max(m.stop, m.delete)
}
