package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/mirror/progress"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/admin/inventory"
)

// copyShares copies the progress of the matching share groups.
func (r *round) copyShares(ctx context.Context, topics []topic) error {
	if len(topics) == 0 {
		r.copiedShares = nil
		return nil
	}
	fresh, readErr := r.readShares(ctx)
	if readErr == nil {
		r.findOrphanedShares(ctx)
		r.nameLeftoverGroups(ctx)
		readErr = r.checkHiddenGroups(ctx, topics)
	}
	current := map[string][]progress.Share{}
	for id, shares := range fresh {
		deadLetters := r.deadLetterTopic(r.Progress.GroupSettings.Keys(id))
		current[id] = slices.DeleteFunc(slices.Clone(shares), func(s progress.Share) bool {
			// The source may choose a start offset at any moment, and "latest" would be later here.
			return s.Start == sharestate.Unset && !r.final || !r.checkOutput(s.Topic, deadLetters)
		})
	}
	passed, waitErr := r.shares.advance(ctx, r, topics, current, time.Now())
	sendErr := r.sendShares(ctx, r.planShares(ctx, topics, passed, fresh))
	if err := cmp.Or(readErr, waitErr, sendErr); err != nil {
		return fmt.Errorf("not all share groups are copied: %w", err)
	}
	return nil
}

// readShares returns the progress in the round's topics by group, after an error as much as it could read.
func (r *round) readShares(ctx context.Context) (map[string][]progress.Share, error) {
	expected := map[string]bool{}
	for key := range r.copiedShares {
		if t := r.Catalog.ByID(key.TopicID); t != nil && r.isMirroring(t.Name) && r.definition.matchGroup(key.Group) {
			expected[key.Group] = true
		} else {
			delete(r.copiedShares, key)
		}
	}
	groups, listErr := r.client.ShareGroups(ctx, r.definition.matchGroup, slices.Collect(maps.Keys(expected)))
	all, err := r.client.Shares(ctx, groups)
	r.nameStartOffsets(all)
	shares := map[string][]progress.Share{}
	for id, g := range all {
		for _, s := range g.Partitions {
			r.subscriptions[subscription{id, s.Topic, true}] = true
			if r.includes(s.Topic) {
				shares[id] = append(shares[id], s)
				r.readers[id] = groups[id]
				r.notePosition(subscription{id, s.Topic, true}, s.Partition, s.Position())
			}
		}
	}
	return shares, cmp.Or(listErr, err)
}

// findOrphanedShares is findOrphans for share groups.
func (r *round) findOrphanedShares(ctx context.Context) {
	var keys []sharestate.Key
	for key := range r.copiedShares {
		t := r.Catalog.ByID(key.TopicID)
		if t != nil && r.includes(t.Name) && !r.subscriptions[subscription{key.Group, t.Name, true}] {
			keys = append(keys, key)
		}
	}
	for i, here := range r.Progress.Shares.ReadSummary(ctx, keys) {
		if here.Err == nil && here.StartOffset == sharestate.Unset {
			delete(r.copiedShares, keys[i])
			continue
		}
		r.differs(keys[i].Group, "these share groups have copied progress that the source no longer shows",
			"if they are to start anew, delete them here too")
	}
}

func (c *comparison) differs(group, what, fix string) {
	c.lacks(inventory.Gap{Level: inventory.Differs, Name: group, What: what, Fix: fix})
}

// planShares returns by group the progress that has passed its barrier, and a provisional start for the rest.
func (r *round) planShares(
	ctx context.Context, topics []topic, passed reading[string, []progress.Share], fresh map[string][]progress.Share,
) map[string][]copiedShare {
	plan, planned := map[string][]copiedShare{}, map[sharestate.Key]bool{}
	add := func(id string, s progress.Share, provisional bool) {
		p := r.mirroringPartition(s.Topic, s.Partition)
		if p == nil {
			return
		}
		key := sharestate.Key{Group: id, TopicID: p.Topic.ID, Partition: p.Index}
		if !planned[key] {
			adopted := r.stored().records[s.Topic].AdoptedAt > 0
			plan[id] = append(plan[id], copiedShare{s, p.Topic.ID, r.copiedShares[key], adopted, provisional})
			planned[key] = true
		}
	}
	for id, shares := range passed.values {
		for _, s := range shares {
			if end, known := passed.End(s.Topic, s.Partition); known {
				add(id, s.Below(end), false)
			}
		}
	}
	var reports map[string]rules.Reports
	if len(fresh) > 0 {
		reports = r.gather(ctx, topics, false)
	}
	for id, shares := range fresh {
		for _, s := range shares {
			if start, ok := reports[s.Topic].Start(s.Partition, max(s.Start, 0)); ok {
				add(id, progress.Share{Topic: s.Topic, Partition: s.Partition, Start: start}, true)
			}
		}
	}
	return plan
}

// sendShares gives the progress to the groups' coordinators, and names the groups that do not take it.
func (r *round) sendShares(ctx context.Context, plan map[string][]copiedShare) (first error) {
	if len(plan) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if err := r.Groups.EnsureTopic(ctx); err != nil {
		return err
	}
	if r.copiedShares == nil {
		r.copiedShares = map[sharestate.Key]uint64{}
	}
	ids, at := slices.Collect(maps.Keys(plan)), stamp{r.epoch, r.manager.sequence.Add(1)}
	results, errs := make([][]shareResult, len(ids)), make([]error, len(ids))
	_ = controller.InParallel(len(ids), func(i int) error {
		results[i], errs[i] = r.sendShareGroup(ctx, at, ids[i], plan[ids[i]])
		return nil // one group's error must not stop the others
	})
	for i, id := range ids {
		for n, result := range results[i][:min(len(results[i]), len(plan[id]))] {
			r.copiedShares[plan[id][n].key(id)] = result.Copied
			if result.Ahead {
				r.differs(id, "these share groups are further here than at the source",
					"unless they have moved already, they would skip records, so delete them here")
			}
		}
		switch err := errs[i]; {
		case errors.Is(err, kerr.NonEmptyGroup):
			r.differs(id, "these share groups have members here, so their progress at the source is not copied",
				"stop them until the promotion; members that were killed leave with their session timeout")
		case errors.Is(err, kerr.GroupIDNotFound):
			r.differs(id, "these share groups of the source are groups of another type here", "delete them here")
		case err != nil:
			first = cmp.Or(first, fmt.Errorf("group %s here: %w", prose.Quote(id), err))
		}
	}
	return first
}

func (r *round) sendShareGroup(ctx context.Context, at stamp, id string, shares []copiedShare) (all []shareResult, _ error) {
	broker, err := r.Groups.LeaderFor(id, r.Self().Cluster())
	for err == nil && len(shares) > 0 {
		const perPartition, perBatch = 500, 50 // bytes at most
		n := 0
		for size := 0; n < len(shares) && size < offsetBytesPerRequest; n++ {
			size += perPartition + perBatch*len(shares[n].Batches)
		}
		req := sharesRequest{r.name, at, []byte(id), shares[:n]}
		shares = shares[n:]
		var results []shareResult
		results, err = coordinator.Ask(ctx, r.Self(), broker, sharesQuestion, r.manager.commitShares, req)
		all = append(all, results...)
	}
	return all, err
}

func (c *comparison) readsAny(g remote.ShareProgress) bool {
	return slices.ContainsFunc(g.Partitions, func(s progress.Share) bool { return c.includes(s.Topic) })
}

func (c *comparison) nameStartOffsets(all map[string]remote.ShareProgress) {
	for id, g := range all {
		if g.OnlyStarts && c.readsAny(g) && c.definition.matchGroup(id) {
			c.lacks(inventory.Gap{
				Level: inventory.Notice, Name: id,
				What: "the source shows only the start offsets of these share groups",
				Fix:  "jobs that were finished above those are delivered again, so let the workers finish first",
			})
		}
	}
}

// compareShares names the share groups that read the topics, and that copyShares does not see.
func (c *comparison) compareShares(ctx context.Context) error {
	copied := func(id string) bool {
		return c.definition.carries(inventory.ShareProgress) && c.definition.matchGroup(id)
	}
	groups, listErr := c.client.ShareGroups(ctx, func(id string) bool { return c.planning || !copied(id) }, nil)
	all, err := c.client.Shares(ctx, groups)
	if c.planning {
		c.nameStartOffsets(all)
	}
	for id, g := range all {
		const what = "the progress of these share groups is not copied"
		switch {
		case copied(id) || !c.readsAny(g):
		case c.definition.matchGroup(id):
			c.notCarried(id, what)
		default:
			c.lacks(inventory.Gap{
				Level: inventory.Notice, Name: id, What: what, Fix: groupsAdvice, Update: inventory.UpdateGroups,
			})
		}
	}
	if err := cmp.Or(listErr, err); err != nil { // groups that were not asked for hold nothing up
		c.unknown(err)
	}
	return nil
}
