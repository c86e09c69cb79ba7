package transfer

import (
	"context"
	"errors"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/syncbarrier"
	"gregor/log/logdir"
	"gregor/wire"
)

const (
	// MaxWait bounds the wait for the followers. It is long enough for a silent one to leave the ISR.
	MaxWait = 3 * time.Second
	// Window is how long a leader stays prepared, at least, after Prepare has returned.
	Window = 5 * time.Second
)

// ErrBehind means that the followers did not get the acknowledged records within MaxWait.
var ErrBehind = errors.New("the followers have not caught up; a new leader may lack records written with acks=1")

// Prepare returns when no acknowledged record of the partitions is on their leader alone, which may be this broker or
// another. Partitions that the broker does not lead, or that no other replica can take over, do not delay it. After
// an error the leaders can still be moved, with the guarantees that Kafka gives.
func Prepare(
	ctx context.Context, client cluster.Client, catalog *replica.Catalog, leader int32,
	partitions []logdir.TopicPartition,
) error {
	var local []*replica.Partition
	var remote []logdir.TopicPartition
	for _, id := range partitions {
		if p := led(catalog, id); p != nil {
			local = append(local, p)
		} else {
			remote = append(remote, id)
		}
	}
	return errors.Join(PrepareLocal(ctx, local), prepareRemote(ctx, client, leader, remote))
}

// PrepareLocal is Prepare for partitions that this broker leads.
func PrepareLocal(ctx context.Context, partitions []*replica.Partition) (err error) {
	woken := make(chan struct{}, 1)
	wake := func() {
		select {
		case woken <- struct{}{}:
		default:
		}
	}
	waits := begin(partitions, func(*replica.Partition) { err = ErrBehind })
	barrier := syncbarrier.New(context.Background(), api.Request{Request: &wire.Request{Wake: wake}}, waits, MaxWait)
	defer barrier.Cancel()
	timeout := time.After(MaxWait)
	for !barrier.Passed(time.Now()) {
		select {
		case <-woken:
		case <-timeout:
		case <-ctx.Done():
			return errors.Join(ErrBehind, ctx.Err())
		}
	}
	return err
}

// led returns a partition if this broker leads it, and else nil.
func led(catalog *replica.Catalog, id logdir.TopicPartition) *replica.Partition {
	p, _ := replica.Leader(catalog.ByName(id.Topic), id.Partition, replica.NoEpoch)
	return p
}

// begin begins the transfers and returns what to wait for. The waits call behind for each partition that they give up.
func begin(partitions []*replica.Partition, behind func(*replica.Partition)) (waits []syncbarrier.Wait) {
	for _, p := range partitions {
		if p.CheckLeader() != nil || !p.Leadership().Replicated() {
			continue
		}
		end := p.BeginTransfer(MaxWait + Window)
		if isStranded(p) {
			continue
		}
		waits = append(waits, syncbarrier.Wait{Partition: p, End: end, Done: func(err error) {
			if err != nil && p.Leadership().IsLeader {
				behind(p)
			}
		}})
	}
	return waits
}

// isStranded reports whether a leader has no successor and its high watermark stands still, so that waiting is of no
// use. A follower that is only proposed for the ISR is a successor: the controller may have stored the change already.
func isStranded(p *replica.Partition) bool {
	// The proposal is read first, because it ends when the ISR grows.
	return p.Proposal() == nil && len(p.Leadership().ISR) < 2 && p.CheckMinISR() != nil
}
