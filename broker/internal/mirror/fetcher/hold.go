package fetcher

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/link"
	"gregor/internal/protocol/mirrorapi"
	"gregor/log"
)

const (
	// holdInterval is how often a broker that holds transactions back checks that it still may.
	holdInterval = time.Second
	// maxHeldSegments limits what a tiered partition holds back. Only committed segments are uploaded, so a long copy
	// could otherwise fill the disk, and never reach its point.
	maxHeldSegments = 2
)

// point is a link.Point in the form that partitions use.
type point struct{ ends, committing []int64 }

func pointOf(p link.Point) point { return point{p.Ends.List(), p.Committing.List()} }

func (p *partition) holds() bool { return p.Log.HeldAt() < p.Log.EndOffset() }

// Release lets readers have the transactions below the stored points of some topics.
func (m *Manager) Release(releases []link.Release) (first error) {
	for _, r := range releases {
		t := m.config.Catalog.ByName(r.Topic)
		if t == nil || controller.FormatID(t.ID) != r.TopicID {
			continue
		}
		m.mu.Lock()
		partitions := m.topics[t]
		m.mu.Unlock()
		ends := r.Ends.List()
		for _, p := range partitions {
			if p != nil && p.mayRelease() {
				first = cmp.Or(first, p.writer.Release(link.OffsetOf(ends, p.Index)))
			}
		}
	}
	return first
}

// mayRelease is false until the partition has read the stored point, which may be newer, and once that is its last.
func (p *partition) mayRelease() bool {
	return p.currentStatus().confirmed && p.state.State != mirrorapi.Stopping
}

// noteHold has the manager check the holds, if p has one.
func (m *Manager) noteHold(p *partition) {
	if p.holds() && !m.holding.Swap(true) {
		m.wake.Wake()
	}
}

// checkHolds ends the holds for which no point may ever come.
func (m *Manager) checkHolds() {
	m.holding.Store(false)
	held := slices.DeleteFunc(m.partitions(), func(p *partition) bool { return !p.holds() || !p.mayRelease() })
	if len(held) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(m.ctx, responseTimeout)
	defer cancel()
	capable, err := m.config.UsesPoints(ctx)
	for _, p := range held {
		end := p.Log.EndOffset()
		switch {
		case err == nil && !capable:
			_ = p.writer.Release(end) // the next check tries again
		case p.Topic.Config().RemoteStorageEnable && p.Log.HeldSegments() > maxHeldSegments:
			p.update(func(s *status) { s.releasedEarly = end })
			_ = p.writer.Release(end)
		}
		m.noteHold(p)
	}
}

// cut gives up the transactions that are not released, and reports whether the markers of the stop may follow.
func (m *Manager) cut(p *partition) (bool, error) {
	cut, err := p.writer.Cut(p.Topic.ID, func(f *log.Follower, offset int64) error {
		m.config.Logger.Warn("a stop gives up copied records whose transactions may be incomplete in other partitions",
			"link", p.state.Link, "partition", p.ID(), "from_offset", offset, "next_offset", p.Log.EndOffset())
		return m.config.Truncate(p.ID(), f, offset)
	})
	if err != nil {
		return false, fmt.Errorf("cannot remove the transactions that may be incomplete: %w", err)
	}
	if cut {
		p.NoteCut()
		p.update(func(s *status) { s.needsEpoch = p.Leadership().Replicated() })
	}
	return !p.currentStatus().needsEpoch, nil
}

// committed returns the open transactions that a stop commits.
func (p *partition) committed(at point) []log.Producer {
	list := p.state.Committed.List()
	for _, open := range p.Log.OpenTransactions() {
		if open.TxnFirstOffset < link.OffsetOf(at.ends, p.Index) && slices.Contains(at.committing, open.ProducerID) {
			list = append(list, log.Producer{ID: open.ProducerID, Epoch: open.Epoch})
		}
	}
	return list
}
