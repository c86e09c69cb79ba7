package groupexplain

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/group"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
)

// maxLookups limits the partitions in whose logs one question searches, for a produce rate or for aborted records.
const maxLookups = 1000

// facts are all that an explanation is made from. Judging them and putting them into words needs no I/O.
type facts struct {
	groupcoord.Activity
	view    groupview.Group // without hidden topics
	commits map[group.Partition]groupcoord.Commit
	// assigned has the ids of the members that have partitions, hidden or not.
	assigned    map[string]bool
	mayDescribe func(topic string) bool

	// Other brokers have to be asked for these.
	holds        map[txnview.TopicPartition]txnview.Hold
	holdsUnknown bool
	produceRates map[group.Partition]float64
	retained     map[string]retained // by topic
	backlog      protocol.Backlog
	silent       []relay.Unreachable
}

func (f *facts) now() time.Time { return time.UnixMilli(f.At.Wall).UTC() }

func (f *facts) since(millis int64) time.Duration { return since(f.At, millis) }

// since returns the time since a moment in Unix milliseconds. Old clients can choose the time of a commit.
func since(now group.Instant, millis int64) time.Duration {
	return time.Duration(now.Wall-min(max(millis, 0), now.Wall)) * time.Millisecond
}

func key(p *groupview.Partition) group.Partition {
	return group.Partition{Topic: p.Topic, Number: p.Partition}
}

// newFacts copies what the coordinator knows about a locked group. The view has to be added.
func newFacts(caller relay.Caller, v groupcoord.View) *facts {
	req := caller.Request()
	f := &facts{
		Activity: v.Activity(), commits: maps.Collect(v.Commits), assigned: make(map[string]bool),
		mayDescribe: func(topic string) bool { return req.May(api.Describe, api.Topic(topic)) },
	}
	members, _ := v.Members()
	for _, m := range members {
		for _, a := range m.Assignment {
			f.assigned[m.ID] = f.assigned[m.ID] || len(a.Partitions) > 0
		}
	}
	return f
}

// read collects what the coordinator knows about a group, and its lag. It checks the sender's rights.
func (c Config) read(ctx context.Context, caller relay.Caller, id string) (*facts, error) {
	var f *facts
	view, err := c.Source.Read(ctx, caller.Request(), id, func(v groupcoord.View) { f = newFacts(caller, v) })
	if err != nil {
		return nil, err
	}
	f.view, f.silent = view, view.Silent
	c.skipAborted(ctx, caller, f)
	return f, nil
}

// askLeaders adds the open transactions, the produce rates, and what the group holds and has lost.
func (c Config) askLeaders(ctx context.Context, caller relay.Caller, f *facts) {
	var asking sync.WaitGroup
	defer asking.Wait()
	asking.Go(func() { f.retained = c.askRetention(ctx, caller, f) })
	asking.Go(func() {
		// After an error, which the background check reports, the explanation does without.
		f.backlog, _ = c.Backlog.Describe(ctx, caller.Request(), protocol.Subject{Name: f.view.ID})
	})
	if len(f.view.Topics) == 0 {
		return
	}
	var report txnview.Report
	err := relay.Together(
		func() error { f.produceRates = c.measureProduceRates(ctx, caller, f); return nil },
		func() (err error) {
			report, err = txnview.Holding(ctx, caller, txnview.Scope{Topics: f.view.Topics})
			return err
		},
	)
	f.holds, f.holdsUnknown = txnview.ByPartition(report), err != nil || report.Truncated
	f.silent = relay.JoinUnreachable(f.silent, report.Silent)
}

// measureProduceRates returns the records per second of each partition in the last grouphistory.Window, by their
// timestamps. It leaves out the partitions of leaders that do not answer, and all if the group has no lag.
func (c Config) measureProduceRates(ctx context.Context, caller relay.Caller, f *facts) map[group.Partition]float64 {
	if lag := f.view.Records; lag == nil || *lag == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout)
	defer cancel()
	from := f.now().Add(-grouphistory.Window)
	asked, requests := c.offsetRequests(f.view.Partitions, from)
	rates := make(map[group.Partition]float64, len(asked))
	var mu sync.Mutex
	var calls []func() error
	for leader, req := range requests {
		calls = append(calls, func() error {
			resp, err := relay.Send[*kmsg.ListOffsetsResponse](ctx, caller, leader, req)
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			for _, t := range resp.Topics {
				for _, first := range t.Partitions {
					p := asked[group.Partition{Topic: t.Topic, Number: first.Partition}]
					if p != nil && first.ErrorCode == 0 {
						rates[key(p)] = f.produceRate(p, first.Offset, first.Timestamp)
					}
				}
			}
			return nil
		})
	}
	_ = relay.Together(calls...) // the verdicts do without the rates that are missing
	return rates
}

// offsetRequests returns a request to each leader for the first offsets at or after a time.
func (c Config) offsetRequests(
	partitions []groupview.Partition, from time.Time,
) (asked map[group.Partition]*groupview.Partition, byLeader map[int32]*kmsg.ListOffsetsRequest) {
	asked, byLeader = make(map[group.Partition]*groupview.Partition), make(map[int32]*kmsg.ListOffsetsRequest)
	for i := range partitions {
		p := &partitions[i]
		stored := c.partition(key(p))
		if stored == nil || p.End == nil || len(asked) == maxLookups {
			continue
		}
		leader := stored.Leadership().Leader
		req := byLeader[leader]
		if req == nil {
			req = kmsg.NewPtrListOffsetsRequest()
			req.ReplicaID, byLeader[leader] = -1, req
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic { // they are sorted by topic
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		query, topic := kmsg.NewListOffsetsRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
		query.Partition, query.Timestamp = p.Partition, from.UnixMilli()
		topic.Partitions, asked[key(p)] = append(topic.Partitions, query), p
	}
	return asked, byLeader
}

// partition returns a partition from the catalog, or nil.
func (c Config) partition(p group.Partition) *replica.Partition {
	if t := c.Catalog.ByName(p.Topic); t != nil {
		return t.Partition(p.Number)
	}
	return nil
}

// produceRate returns the rate of a partition from the first record in the window, whose offset is -1 if there is none.
func (f *facts) produceRate(p *groupview.Partition, offset, timestamp int64) float64 {
	if offset < 0 || offset >= *p.End {
		return 0
	}
	span := grouphistory.Window
	if offset <= p.Skips.Next(*p.Start) { // the whole log is younger than the window
		span = max(f.since(timestamp), minRateSpan)
	}
	return float64(p.Skips.Count(offset, *p.End)) / span.Seconds()
}
