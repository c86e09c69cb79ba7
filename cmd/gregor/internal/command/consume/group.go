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
		kgo.ConsumeTopics(r.Topic),
		// Range comes first because its first assignment is complete, which --to relies on. The others make it
		// possible to join groups of other clients.
		kgo.Balancers(kgo.RangeBalancer(), kgo.RoundRobinBalancer(), kgo.CooperativeStickyBalancer()),
		kgo.DisableAutoCommit(),
		kgo.BlockRebalanceOnPoll(),
		kgo.AdjustFetchOffsetsFn(r.resume),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, added map[string][]int32) {
			r.cursors.assign(added[r.Topic])
		}),
		kgo.OnPartitionsRevoked(func(ctx context.Context, client *kgo.Client, revoked map[string][]int32) {
			if err := r.commit(ctx, client); err != nil && ctx.Err() == nil {
				r.warn(err)
			}
			r.cursors.revoke(revoked[r.Topic])
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
			r.cursors.revoke(lost[r.Topic])
		}),
	}
	if r.ConsumerProtocol {
		opts = append(opts, kgo.ServerSideBalancer())
	}
	return opts
}

// resume applies --from to partitions without a committed offset, and sets the cursors.
func (r *Reader) resume(ctx context.Context, offsets groupOffsets) (groupOffsets, error) {
	ends, err := r.admin.ListEndOffsets(ctx, r.Topic)
	if err != nil {
		return nil, err
	}
	for partition, committed := range offsets[r.Topic] {
		next := committed.EpochOffset().Offset
		// An offset beyond the end is from an earlier topic of the same name, or from before a loss of data.
		if end, ok := ends.Lookup(r.Topic, partition); next < 0 || ok && end.Err == nil && next > end.Offset {
			next = r.from[partition]
			offsets[r.Topic][partition] = kgo.NewOffset().At(next)
		}
		r.cursors.move(partition, next)
	}
	return offsets, nil
}

// leaveGroup commits for the last time, and lets the other members take over without waiting for a timeout.
func (r *Reader) leaveGroup(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.cluster.Timeout)
	defer cancel()
	err := r.commit(ctx, r.client)
	r.cursors.revoke(slices.Collect(maps.Keys(r.cursors.snapshot())))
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
			last = append(last, &kgo.Record{Topic: r.Topic, Partition: partition, Offset: next - 1, LeaderEpoch: -1})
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
