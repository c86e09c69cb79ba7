package groupexplain

import (
	"context"
	"maps"
	"sync"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/lossview"
	"gregor/broker/internal/operate/inspect/refusalview"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
)

// maxLookups limits the partitions in whose logs one question searches for aborted records.
const maxLookups = 1000

// facts are all that an explanation is made from. Judging them and putting them into words needs no I/O.
type facts struct {
	groupcoord.Activity
	view    groupview.Group // without hidden topics
	commits map[group.Partition]groupcoord.Commit
	flows   map[group.Partition]flow
	// lastMoved has the commit of each topic that has moved last.
	lastMoved map[string]groupcoord.Commit
	// latestMoves has that of each member, once latestMove has been called.
	latestMoves map[string]groupcoord.Commit
	// dormant has the topics in which the offsets have outlasted their retention.
	dormant map[string]bool
	// assigned has the ids of the members that have partitions, hidden or not.
	assigned map[string]bool
	// unreadable has the ids of the members whose assignment cannot be read.
	unreadable map[string]bool
	// missing has the visible topics that a member subscribes to and that do not exist, and patterns has its regular
	// expression. Both are by member id.
	missing     map[string][]string
	patterns    map[string]string
	coverage    coverage
	mayDescribe func(topic string) bool

	// Other brokers have to be asked for these.
	earlier      map[group.Partition]earlierWaits
	uncommitted  []lag.Reading // in a group without members: the partitions of its topics that have no offset
	holds        map[txnview.TopicPartition]txnview.Hold
	holdsUnknown bool
	aborted      int64               // offsets that were taken out of the lag
	retained     map[string]retained // by topic
	backlog      protocol.Backlog
	lostEnds     []string // sentences on the partitions that have lost their newest records
	refused      []refusalview.Refusal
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
func (c Config) newFacts(caller relay.Caller, v groupcoord.View) *facts {
	req := caller.Request()
	f := &facts{
		Activity: v.Activity(), commits: maps.Collect(v.Commits), assigned: make(map[string]bool),
		unreadable: make(map[string]bool), missing: make(map[string][]string), patterns: make(map[string]string),
		mayDescribe: func(topic string) bool { return req.May(api.Describe, api.Topic(topic)) },
		dormant:     v.DormantTopics(),
	}
	members, assignor := v.Members()
	if s := v.Summary(); s.Type == "classic" && s.State == "Stable" && f.isSettled(assignor) {
		f.coverage = compareAssignment(members, func(name string) int32 {
			if t := c.Catalog.ByName(name); t != nil && f.mayDescribe(name) {
				return int32(len(t.Partitions()))
			}
			return 0
		})
	}
	for _, m := range members {
		f.noteSubscription(m, c.Catalog)
		if m.Unreadable {
			f.unreadable[m.ID] = true
		}
		for _, a := range m.Assignment {
			f.assigned[m.ID] = f.assigned[m.ID] || len(a.Partitions) > 0
		}
	}
	return f
}

// read collects what the coordinator knows about a group, and its lag. It checks the sender's rights.
func (c Config) read(ctx context.Context, caller relay.Caller, id string) (*facts, error) {
	var f *facts
	view, err := c.Source.Read(ctx, caller.Request(), id, func(v groupcoord.View) { f = c.newFacts(caller, v) })
	if err != nil {
		return nil, err
	}
	f.view, f.silent = view, view.Silent
	c.skipAborted(ctx, caller, f)
	c.addFlows(ctx, caller, f)
	return f, nil
}

// askLeaders adds the open transactions, and what the group holds and has lost.
func (c Config) askLeaders(ctx context.Context, caller relay.Caller, f *facts) {
	var asking sync.WaitGroup
	defer asking.Wait()
	asking.Go(func() { f.retained = c.askRetention(ctx, caller, f) })
	asking.Go(func() {
		// After an error, which the background check reports, the explanation does without.
		f.backlog, _ = c.Backlog.Describe(ctx, caller.Request(), protocol.Subject{Name: f.view.ID})
	})
	asking.Go(func() { f.refused = askMembersRefusals(ctx, caller, &f.view) })
	if len(f.view.Topics) == 0 {
		return
	}
	asking.Go(func() {
		f.lostEnds = lossview.Explain(ctx, caller, lossview.Scope{Topics: f.view.Topics, Group: f.view.ID})
	})
	report, err := txnview.Holding(ctx, caller, txnview.Scope{Topics: f.view.Topics})
	f.holds, f.holdsUnknown = txnview.ByPartition(report), err != nil || report.Truncated
	f.silent = relay.JoinUnreachable(f.silent, report.Silent)
}

// partition returns a partition from the catalog, or nil.
func (c Config) partition(p group.Partition) *replica.Partition {
	if t := c.Catalog.ByName(p.Topic); t != nil {
		return t.Partition(p.Number)
	}
	return nil
}
