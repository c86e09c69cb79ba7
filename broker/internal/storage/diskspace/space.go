package diskspace

import "gregor/broker/internal/replication/replica"

// Space is one file system as a forecast needs it. The sizes are in bytes.
type Space struct {
	Dirs  []string // as in log.dirs
	Total int64
	Free  int64 // with the passing use, which gives way
	Other int64 // used by files that are not logs
	// The free space below which producers are stopped, copied segments leave the disk, and records are deleted early.
	StopAt, OffloadAt, DeleteAt int64
	Stopped                     bool
	Partitions                  []*replica.Partition
}

// Spaces measures the file systems. It leaves out those that do not tell their size.
func (g *Guard) Spaces() (all []Space) {
	for _, d := range g.disks {
		usage := d.usage()
		if usage.Total <= 0 {
			continue
		}
		partitions := d.partitions()
		logs, m := d.sizeOf(partitions), marksOf(g.Settings().Disk, usage.Total)
		all = append(all, Space{
			Dirs: d.dirs, Total: usage.Total, Free: min(usage.Free+logs.passing, usage.Total), Other: logs.other(usage),
			StopAt: m.stop, OffloadAt: m.tight(), DeleteAt: m.delete, Stopped: d.stopped.Load() != nil,
			Partitions: partitions,
		})
	}
	return all
}
