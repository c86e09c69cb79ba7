package logdir

import (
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

// createBatch is how many new partitions wait for one sync. Each holds its partition.metadata open until then.
func (o Options) createBatch() int { return max(1, min(o.FileLimit/8, 1000)) }
