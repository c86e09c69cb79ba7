package control

import (
	"cmp"
	"context"
	"slices"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/link"
	"gregor/internal/admin/inventory"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/protocol/mirrorapi"
)

// This file keeps the result of a link's last comparison, which status, verify, failover and health report. It is also
// stored, because a failover must name what is lacking when neither the source nor that controller is there.

// gapBytesPerKind keeps the stored gaps within one node of the metadata.
const gapBytesPerKind = 32 << 10

// publishGaps makes the round's comparison that of the link.
func (r *round) publishGaps(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	gaps := slices.Concat(r.gaps, bounded(r.notCompared()))
	for _, kind := range r.unfinished {
		if slices.Contains(r.failedKinds, kind) { // one round may fail for an election
			gaps = append(gaps, inventory.Gap{
				Kind: kind, Level: inventory.Unknown, What: "the last rounds have failed for the source's " + kind.Noun(),
			})
		}
	}
	r.failedKinds = r.unfinished
	slices.SortFunc(gaps, compareGaps)
	gaps = slices.Compact(gaps)
	_ = r.note(aboutComparison, r.change(ctx, func(ctx context.Context) error { return r.storeGaps(ctx, bounded(gaps)) }))

	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastGaps = append([]inventory.Gap{}, gaps...)
	r.lastReaders, r.lastSubscriptions = r.readers, r.subscriptions
	if !r.offsetsRead.IsZero() {
		r.copiedAt = r.offsetsRead
	}
}

// notCompared returns the earlier gaps at which this round has not looked.
func (r *round) notCompared() (kept []inventory.Gap) {
	for _, g := range r.previous {
		t, ours := r.topic(g.Topic)
		idle := ours && t.State != mirrorapi.Mirroring && g.Kind != inventory.Records
		failed := slices.Contains(r.unfinished, g.Kind) && g.Level != inventory.Unknown
		if idle || failed || len(r.names) == 0 && (g.Level == inventory.Differs || g.Level == inventory.Risk) {
			kept = append(kept, g)
		}
	}
	return kept
}

// compareGaps puts the gravest first.
func compareGaps(a, b inventory.Gap) int {
	levels := []inventory.Level{
		inventory.Missing, inventory.Differs, inventory.Closes, inventory.Risk, inventory.Unknown, inventory.Notice,
	}
	return cmp.Or(
		cmp.Compare(slices.Index(levels, a.Level), slices.Index(levels, b.Level)), cmp.Compare(a.Kind, b.Kind),
		cmp.Compare(a.What, b.What), cmp.Compare(a.Fix, b.Fix), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Topic, b.Topic))
}

// bounded returns the first gaps of each kind, and says if there are more. It never returns nil.
func bounded(gaps []inventory.Gap) []inventory.Gap {
	kept, bytes := []inventory.Gap{}, map[inventory.Kind]int{}
	for _, g := range gaps {
		if bytes[g.Kind] > gapBytesPerKind {
			continue
		}
		bytes[g.Kind] += len(link.Encode(g))
		if bytes[g.Kind] > gapBytesPerKind {
			g = inventory.Gap{
				Kind: g.Kind, Level: inventory.Unknown, What: "this cluster lacks more " + g.Kind.Noun() + " than are listed",
			}
		}
		kept = append(kept, g)
	}
	return kept
}

// storeGaps writes only after a change. The caller holds changing.
func (w *worker) storeGaps(ctx context.Context, gaps []inventory.Gap) error {
	next := *w.stored()
	if next.gaps != nil && slices.Equal(next.gaps, gaps) {
		return nil
	}
	op := meta.SetOp(link.GapsPath(w.name), link.Encode(gaps), meta.AnyVersion)
	if err := w.wrote(w.Controller.Commit(ctx, op)); err != nil {
		return err
	}
	next.gaps = gaps
	w.setStored(&next)
	return nil
}

// knownGaps returns the gaps of the last comparison, corrected for what has changed on this side since.
func (w *worker) knownGaps() []inventory.Gap {
	w.mu.Lock()
	s, gaps := w.state, w.lastGaps
	w.mu.Unlock()
	if gaps == nil {
		gaps = s.gaps
	}
	if s.Stopped && len(unpromoted(w.topics())) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Concat(gaps, w.deletedHere(s)), func(g inventory.Gap) bool {
		t, ours := w.topic(g.Topic)
		if isLackingTopic(g) {
			return ours || s.Stopped || s.excludesTopic(g.Topic)
		}
		return ours && t.State == mirrorapi.Promoted
	})
}

// concerning returns the gaps that matter for the move of the named topics, or all if none is named.
func concerning(gaps []inventory.Gap, named []string) []inventory.Gap {
	named = slices.Sorted(slices.Values(named))
	return slices.DeleteFunc(slices.Clone(gaps), func(g inventory.Gap) bool {
		_, found := slices.BinarySearch(named, g.Topic)
		return len(named) > 0 && g.Topic != "" && !found
	})
}

// stopWarnings returns what a user must know before the topics are promoted or failed over. It does not need the source.
func (w *worker) stopWarnings(named []string, topics []topic) []string {
	warnings := slices.Concat(w.skipWarnings(topics), plain(w.stored().sentences(concerning(w.knownGaps(), named))))
	if s := w.stored(); s.gaps == nil && !s.Stopped {
		warnings = append(warnings, "the link has not compared the clusters, so it is not known what is lacking here")
	} else if s.Paused {
		warnings = append(warnings, "the link is paused, so it is not known what the source has added since")
	}
	_, staying := w.splitTopics(distinct(namesOf(topics)))
	staying = slices.DeleteFunc(staying, func(name string) bool { return name == systemtopic.Schemas })
	if len(named) > 0 && len(staying) > 0 {
		warnings = append(warnings, "these topics stay mirrors: "+listed(staying)+"; name them too if an application "+
			"reads or writes them together with the named ones, or its input and its output end up on different clusters")
	}
	return slices.Concat(warnings, deliveryWarnings(topics), w.registryWarnings(topics))
}

// failoverWarnings returns what a failover adds to stopWarnings.
func (w *worker) failoverWarnings() (warnings []string) {
	for _, g := range atLevel(w.knownGaps(), inventory.Risk) {
		warnings = append(warnings, g.What+"; "+g.Fix)
	}
	if w.stored().carries(inventory.Offsets) {
		warnings = append(warnings, "a group whose first commit in a partition came after the last copy starts there by "+
			"auto.offset.reset, and skips records with latest; reset its offsets here before it starts")
	}
	return warnings
}

// awaitComparison starts a thorough round, and gives it a moment to end.
func (w *worker) awaitComparison(ctx context.Context) {
	asked := time.Now()
	w.thoroughDue.Store(true)
	w.sourceDue.send()
	relay.Settle(ctx, func(context.Context) bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return !w.lastRound.Before(asked)
	})
}

// reportGaps gives health what is missing, also while the source cannot be read.
func (w *worker) reportGaps() {
	var topics, others []inventory.Gap
	for _, g := range atLevel(w.knownGaps(), inventory.Missing) {
		if g.Kind == inventory.Records {
			topics = append(topics, g)
		} else {
			others = append(others, g)
		}
	}
	err := w.stored().errorOf(withoutCommands(topics))
	if slices.ContainsFunc(topics, func(g inventory.Gap) bool { return g != uncreated(g.Name) }) {
		err = jobs.Lasting(err)
	}
	w.jobs[aboutLackingTopics].Report(err)
	w.jobs[aboutLackingState].Report(w.stored().errorOf(withoutCommands(others)))
}

// withoutCommands is for health, which cannot add the reader's flags to the error of a job. Its fix leads to the
// status, which has the commands.
func withoutCommands(gaps []inventory.Gap) []inventory.Gap {
	gaps = slices.Clone(gaps)
	for i := range gaps {
		gaps[i].Update = 0
	}
	return gaps
}
