package apptest

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// readers returns the groups that read the orders.
func readers() []string { return []string{ClassicGroup, ConsumerGroup, StreamsGroup, Bank} }

func (p *process) groupOptions(group string, more ...kgo.Opt) []kgo.Opt {
	return append(p.clientOptions(group, more...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(Orders),
		kgo.HeartbeatInterval(p.options.heartbeatInterval()),
		kgo.SessionTimeout(sessionTimeout), kgo.RebalanceTimeout(sessionTimeout))
}

// consume is a member that commits after each poll.
func (p *process) consume(group string, more ...kgo.Opt) {
	client := connect(append(p.groupOptions(group, more...), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll()))
	defer client.CloseAllowingRebalance()
	for p.working.Err() == nil {
		orders := p.poll(group, client)
		p.history.noteAll(received(group), orders)
		repeated := p.history.findRepeated(group, orders)
		p.hangIfAsked(group)
		err := client.CommitUncommittedOffsets(p.alive) // without new orders, this repeats a commit that has failed
		if err == nil {
			// Only the commit shows that this client is still a member. After an outage it may not know yet that another
			// has its partition, and a broker serves its fetches all the same.
			p.history.noteRepeated(repeated)
			p.history.noteAll(finished(group), orders)
		}
		p.report(group, err)
		client.AllowRebalance()
	}
}

func committedOffsets(ctx context.Context, client *kgo.Client, group string) (map[int32]kadm.OffsetResponse, error) {
	offsets, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	return offsets[Orders], errors.Join(err, offsets.Error())
}

func (c *check) groupsCatchUp(ctx context.Context) error {
	var ends [partitions]int64
	for _, r := range c.logs[Orders] {
		ends[r.Partition] = r.Offset + 1
	}
	for _, group := range readers() {
		offsets, err := committedOffsets(ctx, c.operator, group)
		if err != nil {
			return fmt.Errorf("%s: %w", group, err)
		}
		for i, end := range ends {
			if at := offsets[int32(i)].At; at != end {
				return fmt.Errorf("%s is at offset %d of %s-%d, which ends at %d", group, at, Orders, i, end)
			}
		}
		for _, r := range c.logs[Orders] {
			if !c.history.has(received(group), saleOf(r)) {
				return wrongf("%s has skipped %s", group, place(r))
			}
		}
		c.history.noteAll(finished(group), c.logs[Orders])
	}
	return nil
}
