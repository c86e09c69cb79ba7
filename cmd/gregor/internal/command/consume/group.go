package consume

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

type groupOffsets = map[string]map[int32]kgo.Offset

func (r *Reader) groupOptions() []kgo.Opt {
	opts := []kgo.Opt{
		kgo.ConsumerGroup(r.Group),
		kgo.ConsumeTopics(r.topics.Names()...),
		// Range comes first because its first assignment is complete, which --to relies on. The others make it
		// possible to join groups of other clients.
		kgo.Balancers(kgo.RangeBalancer(), kgo.RoundRobinBalancer(), kgo.CooperativeStickyBalancer()),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.AdjustFetchOffsetsFn(r.resume),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, added map[string][]int32) {
			r.cursors.assign(added)
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, revoked map[string][]int32) {
			if err := r.commit(ctx, client); err != nil && ctx.Err() == nil {
				r.warn(err)
			}
			r.cursors.revoke(revoked)
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
			r.cursors.revoke(lost)
		}),
	}
	if r.ConsumerProtocol {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	return append(opts, r.GroupOptions...)
}

// resume applies --from to partitions without a committed offset, and sets the cursors.
func (r *Reader) resume(ctx context.Context, offsets groupOffsets) (groupOffsets, error) {
	if len(offsets) == 0 {
		return offsets, nil
	}
	ends, err := r.admin.ListEndOffsets(ctx, slices.Collect(maps.Keys(offsets))...)
	if err != nil {
		return nil, err
	}
	for topic, partitions := range offsets {
		for index, committed := range partitions {
			next, partition := committed.EpochOffset().Offset, partitionID{topic, index}
			// An offset beyond the end is from an earlier topic of the same name, or from before a loss of data.
			end, ok := ends.Lookup(topic, index)
			beyond := ok && end.Err == nil && next > end.Offset
			if beyond {
				r.warn(fmt.Errorf("group %q has committed offset %d of %s, which ends at %d; reading from offset %d",
					r.Group, next, partition, end.Offset, r.from[partition]))
			}
			if next < 0 || beyond {
				next = r.from[partition]
				partitions[index] = kgo.NewOffset().At(next)
			}
			r.cursors.move(partition, next)
		}
	}
	return offsets, nil
}

// leaveGroup commits for the last time, and lets the other members take over without waiting for a timeout.
func (r *Reader) leaveGroup(ctx context.Context) error {
	ctx, cancel := r.cluster.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	err := r.commit(ctx, r.client)
	r.cursors.forget(func(partitionID) bool { return true })
	r.client.AllowRebalance()
	_ = r.client.LeaveGroupContext(ctx) // if this fails, the session expires
	return err
}

// commit commits the cursors. Partitions from which nothing was read are included, so that the next run with
// --from end does not skip what arrives in between.
func (r *Reader) commit(ctx context.Context, client *kgo.Client) error {
	var last []*kgo.Record
	for partition, next := range r.cursors.snapshot() {
		if next != unknownOffset {
			last = append(last,
				&kgo.Record{Topic: partition.topic, Partition: partition.index, Offset: next - 1, LeaderEpoch: -1})
		}
	}
	if len(last) == 0 {
		return nil
	}
	if err := client.CommitRecords(ctx, last...); err != nil {
		return fmt.Errorf("group %q may read some records again, because its offsets were not committed: %w", r.Group, err)
	}
	return nil
}
