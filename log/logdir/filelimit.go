package logdir

import (
	"sync"

	"gregor/internal/files/osfile"
	"gregor/log"
)

// newHandleCache gives a quarter of the file limit to segments that are written and a quarter to files that are read.
// The rest is for connections, and for files that are open for a moment.
func (o Options) newHandleCache() *log.HandleCache {
	quarter := o.withDefaults().FileLimit / 4
	c := log.NewHandleCache(o.FS, min(quarter, DefaultIdleHandles))
	c.SetLimits(quarter, quarter)
	return c
}

// reserveFiles prepares the process for the open segments of the checkpointed partitions.
func (s *Set) reserveFiles() (wait func()) {
	partitions := 0
	for _, d := range s.live() {
		partitions += len(d.read[recoveryPoints])
	}
	var reserving sync.WaitGroup
	reserving.Go(func() { osfile.ReserveDescriptors(min(partitions, s.opts.FileLimit/2)) })
	return reserving.Wait
}

// createBatch is how many new partitions wait for one sync. Each holds its partition.metadata open until then.
func (o Options) createBatch() int { return max(1, min(o.FileLimit/8, 1000)) }
