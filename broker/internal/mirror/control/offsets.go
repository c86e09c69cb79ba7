package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/remote"
	"gregor/internal/admin/inventory"
	"gregor/internal/invariants"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/placement"
)

// offsetBytesPerRequest keeps a request within the size of a question, and a commit within that of a batch.
const offsetBytesPerRequest = 256 << 10

// copyOffsets copies what the matching groups have committed for the topics. In the final round, less is an error.
func (r *round) copyOffsets(ctx context.Context, topics []topic) error {
	if len(topics) == 0 {
		r.groups = nil
		return nil
	}
	r.nameUnseenCommits(ctx)
	began := time.Now()
	committed, readErr := r.readOffsets(ctx, r.final)
	if readErr != nil {
		began = time.Time{}
	}
	passed, waitErr := r.offsets.advance(ctx, r, topics, committed, began)
	groups, complete := r.capOffsets(ctx, topics, passed.values, committed)
	if len(committed) > 0 {
		r.nameIdleOutputs()
	}
	var differences []string
	if readErr == nil {
		differences, readErr = r.findOrphans(ctx, topics, committed, r.final)
	}
	refused, err := r.sendOffsets(ctx, groups)
	for _, text := range append(differences, refused...) {
		r.lacks(inventory.Gap{Level: inventory.Differs, What: text})
	}
	if err = cmp.Or(readErr, waitErr, err); err == nil && r.final && !complete {
		err = errors.New("a leader has changed")
	}
	if err != nil {
		err = fmt.Errorf("not all group offsets are copied: %w", err)
	}
	r.mu.Lock()
	if r.groupCount = len(r.groups); err == nil && complete {
		r.offsetsRead = passed.began
	}
	r.mu.Unlock()
	return err
}

// nameIdleOutputs names the topics that no barrier covers. Waiting for them would stop the offsets of all groups for good.
func (r *round) nameIdleOutputs() {
	for _, t := range inState(r.topics(), mirrorapi.Paused, mirrorapi.Failed) {
		r.lacks(inventory.Gap{
			Level: inventory.Notice, Name: t.name, Topic: t.name,
			What: "group offsets are copied without waiting for these topics",
			Fix:  "after a failover, rewind the groups that write to them",
		})
	}
}

// keepOffsets renews the offsets that a round could not copy. A failover needs them however long the source is gone.
func (w *worker) keepOffsets(ctx context.Context, roundBegan time.Time) {
	w.mu.Lock()
	copied := !w.copiedAt.Before(roundBegan)
	w.mu.Unlock()
	stalled := map[string]bool{}
	for _, t := range unpromoted(w.topics()) {
		if !copied || t.State != mirrorapi.Mirroring {
			stalled[t.name] = true
		}
	}
	if len(stalled) > 0 && w.stored().Groups != "" {
		_, _ = askAll(ctx, w.Self(), renewQuestion, stalled, w.manager.renewCopies) // the next round asks again
	}
}

// readOffsets returns the offsets by group, after an error as many as it could read.
func (r *round) readOffsets(ctx context.Context, exact bool) (map[string][]remote.Offset, error) {
	groups, listErr := r.client.Groups(ctx, r.stored().matchGroup, slices.Collect(maps.Keys(r.groups)))
	committed := map[string][]remote.Offset{}
	query := remote.OffsetQuery{Groups: groups, Stable: exact, Topic: r.includes}
	query.Reads = func(id, topic string) { r.subscriptions[subscription{group: id, topic: topic}] = true }
	err := cmp.Or(listErr, r.client.Offsets(ctx, query, func(id string, offsets []remote.Offset) { committed[id] = offsets }))
	for id, offsets := range committed {
		r.readers[id] = groups[id]
		for _, o := range offsets {
			r.notePosition(subscription{group: id, topic: o.Topic}, o.Partition, o.Offset)
		}
	}
	if r.groups == nil || err == nil && !exact {
		r.groups = remote.Groups{}
	}
	maps.Copy(r.groups, r.readers)
	return committed, err
}

// findOrphans names the groups with more copied offsets than the source has. They are not removed, because a lost
// right or a topic that is being deleted looks the same.
func (r *round) findOrphans(
	ctx context.Context, topics []topic, committed map[string][]remote.Offset, exact bool,
) (warnings []string, _ error) {
	replies, err := askAll(ctx, r.Self(), copiesQuestion, struct{}{}, r.manager.countCopies)
	if exact && (err != nil || len(replies) < len(r.Self().Cluster().IDs())) {
		return nil, cmp.Or(err, errors.New("a broker here does not answer"))
	}
	names, orphans := namesOf(topics), map[string]bool{}
	for _, reply := range replies {
		for id, counts := range reply.Value {
			atSource := map[string]int{}
			for _, o := range committed[id] {
				atSource[o.Topic]++
			}
			for name, n := range counts {
				if _, ours := slices.BinarySearch(names, name); ours && n > atSource[name] && r.stored().matchGroup(id) {
					orphans[id] = true
				}
			}
		}
	}
	if len(orphans) == 0 {
		return nil, nil
	}
	return []string{"these groups have copied offsets that the source no longer shows: " +
		listed(slices.Sorted(maps.Keys(orphans))) + "; if they are to start anew, delete them here too"}, nil
}

// capOffsets limits the offsets that have passed their barrier to what is committed here, and adds a provisional one for
// each other partition of the fresh reading.
func (r *round) capOffsets(
	ctx context.Context, topics []topic, passed, fresh map[string][]remote.Offset,
) (groups []groupOffsets, complete bool) {
	if len(fresh) == 0 {
		return nil, true
	}
	reports, records, complete := r.gather(ctx, topics, false), r.stored().records, true
	for id := range fresh {
		var offsets []copiedOffset
		known := map[placement.ID]bool{}
		for _, o := range passed[id] {
			known[placement.ID{Topic: o.Topic, Partition: o.Partition}] = true
			if capped, ok := reports[o.Topic].Cap(o.Partition, o.Offset); ok {
				offsets = append(offsets, copiedOffset{
					o.Topic, o.Partition, capped, o.Offset, []byte(o.Metadata), records[o.Topic].AdoptedAt,
				})
			} else if o.Partition >= 0 && int(o.Partition) < len(r.listing[o.Topic].Leaders) {
				complete = false
			}
		}
		for _, o := range fresh[id] {
			start, ok := reports[o.Topic].Start(o.Partition, o.Offset)
			if ok && !known[placement.ID{Topic: o.Topic, Partition: o.Partition}] {
				// With this Source, it moves no offset back.
				offsets = append(offsets, copiedOffset{Topic: o.Topic, Partition: o.Partition, Capped: start, Source: math.MaxInt64})
			}
		}
		if invariants.Enabled {
			assertOffsetsCopied(id, offsets, reports)
		}
		groups = appendGroup(groups, id, offsets)
	}
	return groups, complete
}

// appendGroup makes several entries of a large group.
func appendGroup(groups []groupOffsets, id string, offsets []copiedOffset) []groupOffsets {
	const overhead = 100
	g := groupOffsets{ID: []byte(id)}
	for i, o := range offsets {
		g.Offsets = append(g.Offsets, o)
		g.size += overhead + len(id) + len(o.Topic) + len(o.Metadata)
		if g.size >= offsetBytesPerRequest || i == len(offsets)-1 {
			groups = append(groups, g)
			g = groupOffsets{ID: g.ID}
		}
	}
	return groups
}

// sendOffsets gives offsets to their coordinators. It returns warnings for the groups that do not take them.
func (r *round) sendOffsets(ctx context.Context, groups []groupOffsets) (warnings []string, first error) {
	if len(groups) == 0 {
		return nil, nil
	}
	if err := r.Groups.EnsureTopic(ctx); err != nil {
		return nil, err
	}
	live, byBroker := r.Self().Cluster(), map[int32][]groupOffsets{}
	for _, g := range groups {
		broker, err := r.Groups.LeaderFor(string(g.ID), live)
		if first = cmp.Or(first, err); err == nil {
			byBroker[broker] = append(byBroker[broker], g)
		}
	}
	brokers, at := slices.Collect(maps.Keys(byBroker)), stamp{r.epoch, r.manager.sequence.Add(1)}
	refused, errs := make([][]string, len(brokers)), make([]error, len(brokers))
	_ = controller.InParallel(len(brokers), func(i int) error {
		refused[i], errs[i] = r.sendTo(ctx, brokers[i], at, byBroker[brokers[i]])
		return nil // one broker's error must not stop the others
	})
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(refused...)))), cmp.Or(first, cmp.Or(errs...))
}

func (r *round) sendTo(ctx context.Context, broker int32, at stamp, groups []groupOffsets) (warnings []string, first error) {
	for self := r.Self(); len(groups) > 0; {
		req := offsetsRequest{Link: r.name, Stamp: at}
		for size := 0; len(groups) > 0 && size < offsetBytesPerRequest; groups = groups[1:] {
			req.Groups, size = append(req.Groups, groups[0]), size+groups[0].size
		}
		var results []groupResult
		var err error
		if broker == self.Cluster().Self {
			results, err = r.manager.commitOffsets(ctx, req)
		} else {
			results, err = relay.Ask(ctx, self, broker, offsetsQuestion, req)
		}
		if err != nil {
			return warnings, err
		}
		for i, result := range results[:min(len(results), len(req.Groups))] {
			switch err := kerr.TypedErrorForCode(result.Code); err {
			case nil:
				if result.Ahead {
					warnings = append(warnings, "group "+prose.Quote(string(req.Groups[i].ID))+" is further here than at the "+
						"source; unless it has moved already, it would skip records, so reset or delete it here")
				}
			case kerr.UnknownMemberID:
				warnings = append(warnings, "group "+prose.Quote(string(req.Groups[i].ID))+" has members here, so its "+
					"newer offsets at the source are not copied; run it on one side only; members that were killed leave "+
					"with their session timeout")
			default:
				first = cmp.Or(first, fmt.Errorf("group %s here: %w", prose.Quote(string(req.Groups[i].ID)), err))
			}
		}
	}
	return warnings, first
}
