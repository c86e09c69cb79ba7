package control

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/protocol/mirrorapi"
)

// membersTimeout keeps a source that hangs from holding up the status.
const membersTimeout = time.Second

// memberWarnings names the groups whose consumers still run at the source.
func memberWarnings(active []string) []string {
	if len(active) == 0 {
		return nil
	}
	return []string{"these groups still have members at the source, and what they commit there from now on is not " +
		"copied: " + listed(active) + "; stop them, or what they read there is read again here"}
}

// previewMembers is memberWarnings for a promotion that the user has yet to confirm.
func (w *worker) previewMembers(ctx context.Context, topics []topic) []string {
	w.mu.Lock()
	readers, subscriptions := w.lastReaders, w.lastSubscriptions
	w.mu.Unlock()
	names := slices.Sorted(slices.Values(namesOf(inState(topics, mirrorapi.Mirroring))))
	groups := remote.Groups{}
	for s := range subscriptions {
		coordinator, known := readers[s.group]
		if _, selected := slices.BinarySearch(names, s.topic); known && selected {
			groups[s.group] = coordinator
		}
	}
	if len(groups) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	source, err := w.source(ctx)
	if err != nil {
		return nil // the link's own status has the reason
	}
	return memberWarnings(source.WithMembers(ctx, groups))
}

// notePosition notes how far a group has come in a partition at the source.
func (r *round) notePosition(s subscription, partition int32, position int64) {
	if r.positions[s] == nil {
		r.positions[s] = make([]int64, len(r.listing[s.topic].Leaders))
	}
	if partition >= 0 && int(partition) < len(r.positions[s]) {
		r.positions[s][partition] = position
	}
}

// observePositions remembers since when each group stands still.
func (r *round) observePositions() {
	observed := map[subscription]rules.Ends{}
	if r.final { // it has read only the topics that are being promoted
		maps.Copy(observed, r.lastPositions)
	}
	now := time.Now()
	for s, positions := range r.positions {
		observed[s] = r.lastPositions[s].Observe(positions, now)
	}
	r.lastPositions = observed
}

// runningGroups returns those of the last round's groups that have members at the source.
func (w *worker) runningGroups(ctx context.Context, source *remote.Client) []string {
	w.mu.Lock()
	readers := w.lastReaders
	w.mu.Unlock()
	return source.WithMembers(ctx, readers)
}

// checkReaders returns why the promotion waits for some of the running groups. The round began after asked.
func (p *promotion) checkReaders(r *round, running []string, asked time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var reading []string
	for s := range r.positions {
		if rules.StillReads(p.lastPositions[s], p.ends[s.topic], asked, p.quiet) && slices.Contains(running, s.group) {
			reading = append(reading, s.group)
		}
	}
	if len(reading) == 0 || p.acceptsOffsets {
		return nil
	}
	return fmt.Errorf("these groups still read at the source: %s; stop them, or add --keep-offsets if they may get "+
		"records twice", listed(distinct(reading)))
}
