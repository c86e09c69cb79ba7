package follower

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/log/logdir"
)

// Arbiter decides, from the cluster's metadata, what a follower cannot decide from two logs.
type Arbiter interface {
	// MayDiscard reports whether the committed records from offset on may go, which the leader under leaderEpoch lacks.
	MayDiscard(ctx context.Context, p *replica.Partition, leaderEpoch int32, offset int64) (bool, error)
	// OutdateCopies makes a restore of any existing copy of this broker's directories noticeable, and of a copy of the
	// partition alone that ends in one of the leader epochs that it has discarded.
	OutdateCopies(ctx context.Context, id logdir.TopicPartition, discarded []int32) error
	// GiveWay sets the replica aside, so that it is copied from the leader. It fails under another leader epoch.
	GiveWay(ctx context.Context, p *replica.Partition, leaderEpoch int32) error
}

// disputeError describes committed records that a replica keeps against its leader.
type disputeError struct {
	partition    logdir.TopicPartition
	leader, self int32
	from, to     int64
	dir          string
}

func (e *disputeError) describe() string {
	return fmt.Sprintf("broker %d leads %s but has other records at the offsets %d to %d than broker %d knows to be "+
		"committed, as after a restore from a backup", e.leader, e.partition, e.from, e.to-1, e.self)
}

func (e *disputeError) Error() string { return e.Text().String() }

// Text implements advice.Adviser.
func (e *disputeError) Text() advice.Text {
	return advice.Textf("%s; set the records of broker %d aside with %s",
		e.describe(), e.self, decision.Command(problem.DisputedRecords.Name))
}

// checkTruncation returns nil if the log may be cut at offset. It runs in the background.
func (f *fetcher) checkTruncation(ctx context.Context, p *partition, offset, leaderEnd int64) error {
	from, high, config := max(offset, p.Log.StartOffset()), p.Log.HighWatermark(), p.Topic.Config()
	switch {
	case from >= high:
		return nil
	case leaderEnd >= high && config.CleanupPolicy.Compact:
		return nil // the leader has compacted all records of an epoch away, and sends what is left of these offsets
	case config.FlushMessages > 1:
		return nil // the topic accepts that a power cut takes committed records
	}
	discard, err := f.Arbiter.MayDiscard(ctx, p.Partition, p.epoch, offset)
	if err != nil {
		return fmt.Errorf("keeping the committed offsets %d to %d, which the leader lacks: %w", from, high-1, err)
	}
	if discard {
		return nil
	}
	dispute := &disputeError{partition: p.ID(), leader: f.id.leader, self: f.NodeID, from: from, to: high, dir: p.Log.Dir()}
	p.dispute.Store(dispute)
	return dispute
}

// outdateCopies follows the rare truncation that makes room for records of an older epoch than those that went. A copy
// of the log from before would win a comparison with the logs that have these records, so the partition confirms none
// of them until such a copy can be recognized.
func (f *fetcher) outdateCopies(ctx context.Context, p *partition, discarded []int32) error {
	for f.Arbiter.OutdateCopies(ctx, p.ID(), discarded) != nil {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(f.conf().FetchBackoff):
		}
	}
	return nil
}

// epochsFrom returns the leader epochs that begin at offset or later, which a truncation to offset discards whole.
func (p *partition) epochsFrom(offset int64) (epochs []int32) {
	for epoch := p.lastEpoch(); epoch > 0; {
		earlier, start, ok := p.Log.EpochEnd(epoch - 1)
		if !ok || start < offset {
			break
		}
		if epochs = append(epochs, epoch); start == p.Log.StartOffset() {
			break
		}
		epoch = earlier
	}
	return epochs
}

// Problem describes a replica that keeps committed records which its leader lacks, with the way out. It returns nil if
// there is none, and for a nil Manager.
func (m *Manager) Problem() error {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	var first *disputeError
	for _, p := range m.partitions {
		if d := p.dispute.Load(); d != nil && (first == nil || d.dir < first.dir) {
			first = d
		}
	}
	if first == nil {
		return nil
	}
	return first
}

// Disputes is the decision.Source of the replicas that keep committed records which their leaders lack. A nil Manager
// has none.
func (m *Manager) Disputes(context.Context) (items []decision.Item, _ error) {
	if m == nil {
		return nil, nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.partitions {
		d := p.dispute.Load()
		if d == nil {
			continue
		}
		giveWay := func(ctx context.Context, _ relay.Caller) error {
			return m.shared.Arbiter.GiveWay(ctx, p.Partition, p.epoch)
		}
		items = append(items, decision.Item{
			Topic: p.Topic.Name, Partition: new(p.Index), Stake: d.describe(), State: fmt.Sprint(p.Topic.ID, p.epoch),
			Choices: []decision.Choice{{
				Name: "follow", Do: giveWay,
				Effect: "copy the leader's records, and set this replica aside; consumers never get its differing " +
					"records, but you can print them; this needs disk space for both",
			}},
		})
	}
	slices.SortFunc(items, func(a, b decision.Item) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(*a.Partition, *b.Partition))
	})
	return items, nil
}
