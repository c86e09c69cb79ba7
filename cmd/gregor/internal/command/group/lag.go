package group

import (
	"cmp"
	"context"
	"iter"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
	"gregor/log/skipped"
)

// partition is a group's progress in one partition. Without a committed offset there is no lag, rather than zero.
type partition struct {
	Topic     string            `json:"topic"`
	Partition int32             `json:"partition"`
	Committed *int64            `json:"committed_offset"`
	End       *int64            `json:"end_offset"`
	Lag       *int64            `json:"lag"`
	TimeLag   *terminal.Seconds `json:"lag_seconds"`
	Member    string            `json:"member_id"`
	// SharedBy takes the place of Member in a share group.
	SharedBy []string `json:"member_ids,omitempty"`

	start *int64 // of the log
	skips skipped.Ranges
}

// next returns the committed offset, or the log start if retention has passed it.
func (p *partition) next() int64 {
	if p.start == nil {
		return *p.Committed
	}
	return max(*p.Committed, *p.start)
}

// addLag fills in the partitions and the lag of each group.
func addLag(ctx context.Context, s *admin.Session, groups []*group) {
	var topics []string
	for _, g := range groups {
		g.collectPartitions()
		topics = append(topics, g.Topics...)
	}
	if len(topics) == 0 {
		return
	}
	listing, cancel := s.BestEffort(ctx)
	defer cancel()
	var starts kadm.ListedOffsets
	var listed sync.WaitGroup
	topics = admin.Unique(topics)
	var startErr error
	listed.Go(func() { starts, startErr = s.Admin.ListStartOffsets(listing, topics...) })
	ends, err := s.Admin.ListEndOffsets(listing, topics...)
	listed.Wait()
	if err = cmp.Or(err, ends.Error()); err != nil {
		s.Warnf("the lag of some partitions is unknown: %v", s.Connection.Explain(err))
	} else if err = cmp.Or(startErr, starts.Error()); err != nil {
		s.Warnf("the lag may include records that are deleted: %v", s.Connection.Explain(err))
	}
	ctx, cancel = s.BestEffort(ctx) // an offline partition can use up the time of the listing
	defer cancel()
	skips := inventory.Skips(ctx, s.Client, ends)
	for _, g := range groups {
		total := new(int64)
		for _, p := range g.Partitions {
			if p.End = inventory.Offset(ends, p.Topic, p.Partition); p.Committed == nil {
				continue
			}
			p.skips = skips[kadm.Partition{Topic: p.Topic, Partition: p.Partition}]
			p.start = inventory.Offset(starts, p.Topic, p.Partition)
			if shared, ok := g.shareOffsets.Lookup(p.Topic, p.Partition); ok && shared.Lag >= 0 && p.End != nil {
				// This leaves out the records after the start offset that are finished.
				p.Lag = new(min(shared.Lag, p.skips.Count(p.next(), *p.End)))
			} else if p.End != nil {
				p.Lag = new(p.skips.Count(p.next(), *p.End))
			}
			total = inventory.Sum(total, p.Lag)
			g.Lag = total
		}
	}
}

// discountMarkers takes the transaction markers before each next record out of the lag, as the console and the metrics
// do. Otherwise a group that has read everything would lag. Apache Kafka cannot tell, and its own tools count them.
func discountMarkers(ctx context.Context, s *admin.Session, groups []*group) {
	var asked []protocol.PartitionOffset
	for _, p := range lagging(groups) {
		asked = append(asked, protocol.PartitionOffset{ID: placement.ID{Topic: p.Topic, Partition: p.Partition}, Offset: p.next()})
	}
	if len(asked) == 0 {
		return
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var next []int64
	if _, err := question.Ask(ctx, s, protocol.LagStarts, asked, &next); err != nil || len(next) != len(asked) {
		return
	}
	for g, p := range lagging(groups) {
		markers := min(*p.Lag, p.skips.Count(p.next(), next[0]))
		next = next[1:]
		*p.Lag -= markers
		if g.Lag != nil {
			*g.Lag -= markers
		}
	}
}

func lagging(groups []*group) iter.Seq2[*group, *partition] {
	return func(yield func(*group, *partition) bool) {
		for _, g := range groups {
			for _, p := range g.Partitions {
				if p.Lag != nil && *p.Lag > 0 && !yield(g, p) {
					return
				}
			}
		}
	}
}

// collectPartitions lists the partitions that have a committed offset or are assigned to a member.
func (g *group) collectPartitions() {
	all := g.commits.Partitions()
	owners := map[kadm.Partition][]string{}
	for _, m := range g.Members {
		m.assigned.Each(func(topic string, p int32) {
			all.Add(topic, p)
			key := kadm.Partition{Topic: topic, Partition: p}
			owners[key] = append(owners[key], m.ID)
		})
	}
	g.Topics, g.Partitions = []string{}, []*partition{}
	for _, t := range all.Sorted() {
		g.Topics = append(g.Topics, t.Topic)
		for _, p := range t.Partitions {
			row := &partition{Topic: t.Topic, Partition: p, Committed: g.committed(t.Topic, p)}
			if ids := owners[kadm.Partition{Topic: t.Topic, Partition: p}]; g.Type == shareType {
				row.SharedBy = ids
			} else if len(ids) > 0 {
				row.Member = ids[0]
			}
			g.Partitions = append(g.Partitions, row)
		}
	}
}

// peekBytes limits what is fetched from a partition to learn one timestamp. A larger batch still arrives whole.
const peekBytes = 64 << 10

// addTimeLag reads the next record of each partition that lags. The time stays unknown where that fails, as it does
// for a user who may describe a topic but not read it.
func addTimeLag(ctx context.Context, s *admin.Session, partitions []*partition) {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	pending, offsets := nextOffsets(partitions)
	if len(pending) == 0 {
		return
	}
	client, err := s.Connection.Client(ctx, kgo.ConsumePartitions(offsets.KOffsets()), kgo.KeepControlRecords(),
		kgo.FetchMaxPartitionBytes(peekBytes), kgo.FetchMaxWait(100*time.Millisecond), kgo.DisableFetchSessions())
	if err != nil {
		return
	}
	defer client.Close()
	for len(pending) > 0 && ctx.Err() == nil {
		finished := map[string][]int32{}
		client.PollFetches(ctx).EachPartition(func(fetched kgo.FetchTopicPartition) {
			key := kadm.Partition{Topic: fetched.Topic, Partition: fetched.Partition}
			if p := pending[key]; p != nil && (p.takeTimeLag(fetched.Records) || fetched.Err != nil) {
				delete(pending, key)
				finished[p.Topic] = append(finished[p.Topic], p.Partition)
			}
		})
		client.PauseFetchPartitions(finished)
	}
}

// nextOffsets returns the partitions that have something left to read, and where. The others get a time lag of zero.
func nextOffsets(partitions []*partition) (map[kadm.Partition]*partition, kadm.Offsets) {
	pending, offsets := map[kadm.Partition]*partition{}, kadm.Offsets{}
	for _, p := range partitions {
		switch {
		case p.Lag == nil || p.start == nil:
		case p.skips.Next(p.next()) >= *p.End:
			p.TimeLag = new(terminal.Seconds)
		default:
			pending[kadm.Partition{Topic: p.Topic, Partition: p.Partition}] = p
			offsets.AddOffset(p.Topic, p.Partition, p.next(), -1)
		}
	}
	return pending, offsets
}

// takeTimeLag reports whether the records settle the time lag. Transaction markers are not waiting to be read.
func (p *partition) takeTimeLag(records []*kgo.Record) bool {
	for _, r := range records {
		switch {
		case !r.Attrs.IsControl():
			p.TimeLag = terminal.Age(r.Timestamp.UnixMilli())
			return true
		case p.skips.Next(r.Offset+1) >= *p.End:
			p.TimeLag = new(terminal.Seconds)
			return true
		}
	}
	return false
}
