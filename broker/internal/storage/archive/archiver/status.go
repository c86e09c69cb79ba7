package archiver

import (
	"fmt"
	"time"

	"gregor/broker/internal/replication/replica"
)

// Totals count since the start of the broker.
type Totals struct {
	Segments, Bytes int64 // written to the archive, after compression
	Failures        int64
	Expired         int64 // segments that gregor.archive.retention.ms has deleted
}

// Stats is the state of the archiver.
type Stats struct {
	Totals
	PendingBytes int64         // expired at the last check, and not archived since
	Blocked      int           // the partitions for which Problem returns an error
	Busy         time.Duration // how long the copy in progress has taken
}

func (a *Archiver) count(change func(*Totals)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.totals)
}

func (a *Archiver) busyFor() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.busySince.IsZero() {
		return 0
	}
	return a.config.Now().Sub(a.busySince)
}

// Problem returns why the expired segments of a partition that this broker leads are not being archived, or nil.
func (a *Archiver) Problem(p *replica.Partition) error {
	switch {
	case !p.Topic.Config().Archive:
		return nil
	case a.folder == nil:
		return errNoFolder
	}
	if busy := a.busyFor(); busy > slowAfter {
		return fmt.Errorf("gregor.archive.dir is slow: one operation has taken %v so far", busy.Round(time.Second))
	}
	return a.progressOf(p).failure
}

// Stats does no I/O.
func (a *Archiver) Stats() Stats {
	s := Stats{Busy: a.busyFor()}
	a.count(func(t *Totals) { s.Totals = *t })
	for _, t := range a.config.Catalog.Unsorted() {
		if !t.Config().Archive {
			continue
		}
		for _, p := range t.Partitions() {
			if !p.Leadership().IsLeader {
				continue
			}
			s.PendingBytes += a.progressOf(p).pending
			if a.Problem(p) != nil {
				s.Blocked++
			}
		}
	}
	return s
}
