package simulation

import (
	"sync/atomic"
	"time"
)

const (
	// degradedSyncTime is that of a cloud volume in a bad minute.
	degradedSyncTime = 60 * time.Millisecond
	// A stalling disk holds all syncs for the first stallLength of each stallInterval.
	stallLength, stallInterval = 400 * time.Millisecond, 5 * time.Second
)

// degradation delays the syncs of a disk, by far too little for gregor.disk.stall.timeout.ms.
type degradation struct{ slow, stalling atomic.Bool }

// delay returns what is added to a sync that begins now.
func (d *degradation) delay() time.Duration {
	switch {
	case d.slow.Load():
		return degradedSyncTime
	case d.stalling.Load():
		return max(stallLength-time.Duration(time.Now().UnixNano())%stallInterval, 0)
	}
	return 0
}

// degrade is slowDown with a few tens of milliseconds.
func (d *disk) degrade() { d.setUntilRepair(&d.degraded.slow) }

// stallNowAndThen is slowDown for a disk that is fast between its stalls.
func (d *disk) stallNowAndThen() { d.setUntilRepair(&d.degraded.stalling) }
