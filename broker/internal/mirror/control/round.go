package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/internal/protocol/mirrorapi"
)

// thoroughRounds is how many rounds there are for each thorough one.
const thoroughRounds = 12

// followSource runs a round at every interval, and after a change of the link.
func (w *worker) followSource() {
	for n := 0; w.life.Err() == nil; n++ {
		began := time.Now()
		end := w.jobs[aboutSource].Begin()
		_ = w.note(aboutSource, w.read(w.life, func(source *remote.Client) error {
			r, err := w.beginRound(w.life, source)
			if r != nil {
				r.thorough = w.thoroughDue.Swap(false) || n%thoroughRounds == 0
				r.copyAll(w.life)
				r.watchRecords(w.life)
				r.watchForks(w.life)
				r.storeHistories(w.life)
			}
			return err
		}))
		w.keepOffsets(w.life, began)
		w.reportGaps()
		w.mu.Lock()
		w.lastRound = began
		w.mu.Unlock()
		end()
		w.sourceDue.wait(w.life, max(w.Interval-time.Since(began), w.Interval/5))
	}
}

// round is one comparison of a link with its source. Its caller holds worker.reading.
type round struct {
	*worker
	comparison
	offsetsRead time.Time     // zero unless all group offsets were copied
	incapable   error         // why no topic may be added
	readers     remote.Groups // the groups whose offsets this round has read

	subscriptions map[subscription]bool    // of the matching groups
	positions     map[subscription][]int64 // by partition, in the topics that are copied

	committing map[string]bool // nil until readCommits
	commitsErr error
}

// beginRound lists the source's topics, and fails the mirrors whose source is no longer the same. It returns nil after
// an error, and for a link that is paused.
func (w *worker) beginRound(ctx context.Context, source *remote.Client) (_ *round, err error) {
	r := &round{worker: w, incapable: w.checkCapable(ctx)}
	r.readers, r.subscriptions = remote.Groups{}, map[subscription]bool{}
	r.positions = map[subscription][]int64{}
	r.comparison = comparison{here: w.Config, definition: w.stored(), client: source, previous: w.knownGaps()}
	_ = w.note(aboutBrokers, cmp.Or(r.incapable, w.reseal(ctx)))
	topics := inState(w.topics(), mirrorapi.Mirroring)
	if w.stored().Paused && len(topics) == 0 {
		return nil, nil
	}
	if r.listing, err = source.Topics(ctx, nil); errors.Is(err, remote.ErrOtherCluster) {
		err = cmp.Or(w.fail(ctx, topics, func(topic) string {
			return err.Error() + "; " + link.OtherClusterAdvice
		}), err)
	}
	if err == nil {
		err = r.failReplaced(ctx, topics)
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

// recreated reports whether two topic ids are known and differ.
func recreated(before, now [16]byte) bool {
	return before != now && before != [16]byte{} && now != [16]byte{}
}

// failReplaced fails a topic for a deletion only in the second round that finds it.
func (r *round) failReplaced(ctx context.Context, topics []topic) error {
	const fix = "; fail it over to keep the readable records, or delete it"
	before := r.missing
	r.missing = map[string]bool{}
	unlisted := slices.DeleteFunc(namesOf(topics), func(name string) bool { return r.listing[name].Name != "" })
	if len(unlisted) > 0 {
		deleted, _ := r.client.Deleted(ctx, unlisted) // without every broker's word, nothing counts as deleted
		for _, name := range deleted {
			r.missing[name] = true
		}
	}
	return r.fail(ctx, topics, func(t topic) string {
		if id := r.listing[t.name].ID; recreated(t.SourceID, id) {
			return fmt.Sprintf("the topic was deleted and created again at the source: its topic id is %s, not %s%s",
				controller.FormatID(id), controller.FormatID(t.SourceID), fix)
		}
		if before[t.name] && r.missing[t.name] {
			return "the topic was deleted at the source" + fix
		}
		return ""
	})
}

// copyAll copies everything but records. Each step notes its own error.
func (r *round) copyAll(ctx context.Context) {
	r.includeNeeded(ctx)
	err := r.carryAll(ctx, true, inState(r.topics(), mirrorapi.Mirroring))
	_ = r.addTopics(ctx, cmp.Or(r.incapable, err)) // no record is readable before its ACLs are here
	r.mu.Lock()
	r.lastListing = r.listing
	r.mu.Unlock()
	_ = r.carryAll(ctx, false, inState(r.topics(), mirrorapi.Mirroring))
	r.observePositions()
	r.publishQuotas()
	r.publishGaps(ctx)
}

// copyFinally is the last copy for topics that are about to be promoted. For the whole link, no topic may be missing.
func (r *round) copyFinally(ctx context.Context, topics []topic, whole bool) error {
	r.final, r.thorough = true, true
	r.includeNeeded(ctx)
	if err := r.carryAll(ctx, true, topics); err != nil {
		return err
	}
	if whole {
		if err := r.addTopics(ctx, r.incapable); err != nil {
			return err
		}
	} else if err := r.keepStreamsTogether(ctx); err != nil {
		return err
	}
	return r.carryAll(ctx, false, topics)
}
