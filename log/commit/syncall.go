package commit

import (
	"errors"
	"fmt"
	"time"

	"gregor/log/vfs"
)

const (
	// syncAllFrom is the number of dirty files from which one syncfs can pay. Up to six files, concurrent syncs are
	// about as fast; docs/design/storage.md has the measurements.
	syncAllFrom = 7
	// fileCost is about what each file adds to a round without syncfs, and fileBytes what a disk writes in that time.
	fileCost  = 70 * time.Microsecond
	fileBytes = 32 << 10
	// maxCredit bounds the allowance that rounds without syncfs pass on to later ones. Without any, the little dirty
	// data that lingers on every machine would rule out for good the call that clears it.
	maxCredit = 4 << 20
)

// The count of dirty memory does not show everything that syncfs waits for, such as a journal full of another program's
// deletions. A call that takes slowFactor times as long as the files by themselves would have, and at least slowFloor,
// is not repeated for slowPause times its duration, except for a round that is expected to take even longer without it.
const (
	slowFactor = 4
	slowFloor  = 20 * time.Millisecond
	slowPause  = 10
	maxPause   = 30 * time.Second
)

// slowSyncAll is the last syncfs that was slow, and until when that counts.
type slowSyncAll struct {
	took  time.Duration
	until time.Time
}

// fileTime is what the round would take without syncfs.
func (r *round) fileTime() time.Duration { return time.Duration(r.files) * fileCost }

// syncAllPays reports whether one syncfs is known to be cheaper than syncing the files of r. It writes whatever is
// dirty on the file system, whoever wrote it, and cannot be interrupted.
func (c *Committer) syncAllPays(r *round) bool {
	if r.files < syncAllFrom || c.noAll.Load() || c.filesOnly.Load() {
		return false
	}
	slow := c.slow.took > r.fileTime() && time.Now().Before(c.slow.until)
	allowance := c.credit + int64(r.files)*fileBytes
	if slow || !c.dirtyAtMost(r.bytes+allowance) {
		c.credit = min(allowance, maxCredit)
		c.stats.avoided.Add(1)
		return false
	}
	c.credit = 0
	return true
}

// dirtyAtMost reports whether syncfs is known to have no more than limit bytes to write.
func (c *Committer) dirtyAtMost(limit int64) bool {
	teller, ok := c.fsys.(vfs.DirtyTeller)
	if !ok {
		return false
	}
	dirty, err := teller.DirtyBytes(c.dir)
	return err == nil && dirty <= limit
}

// syncAll covers the round by one syncfs. False means that nothing was synced since there is no such call here.
func (c *Committer) syncAll(r *round) bool {
	start := time.Now()
	err := c.fsys.SyncAll(c.dir)
	took := time.Since(start)
	if errors.Is(err, vfs.ErrUnsupported) {
		c.noSyncAll(err)
		return false
	}
	c.stats.all.record(took, err)
	if err != nil {
		err = fmt.Errorf("syncing the file system of %s: %w", c.dir, err)
		c.failed(err)
	} else if took >= max(slowFloor, slowFactor*r.fileTime()) {
		pause := min(slowPause*took, maxPause)
		c.slow = slowSyncAll{took: took, until: time.Now().Add(pause)}
		c.log.Debug("syncfs took long for so few files, small rounds sync each by itself for a while",
			"dir", c.dir, "took", took, "files", r.files, "pause", pause)
	}
	for i := range r.items {
		c.end(&r.items[i], err)
	}
	return true
}

func (c *Committer) noSyncAll(err error) {
	c.noAll.Store(true)
	c.log.Debug("no syncfs here, syncing each file by itself", "dir", c.dir, "error", err)
}
