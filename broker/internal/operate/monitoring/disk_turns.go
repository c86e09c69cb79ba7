package monitoring

import (
	"gregor/log/diskturn"
	"gregor/log/logdir"
)

func writeDiskTurns(p *page, dirs *logdir.Set) {
	var sum diskturn.Stats
	for _, disk := range dirs.Disks() {
		stats := disk.Stats()
		for work := range diskturn.Kinds {
			sum.Bytes[work] += stats.Bytes[work]
			sum.Waited[work] += stats.Waited[work]
		}
	}
	waited := p.counter("gregor_disk_wait_seconds_total", "Time that bulk work has waited for its turn on a disk.")
	for work := range diskturn.Kinds {
		waited.addFloat(labels("work", work.String()), sum.Waited[work].Seconds())
	}
	bytes := p.counter("gregor_disk_bulk_bytes_total", "Bytes that bulk work has read or written in its turns on a disk.")
	for work := range diskturn.Kinds {
		bytes.add(labels("work", work.String()), sum.Bytes[work])
	}
}
