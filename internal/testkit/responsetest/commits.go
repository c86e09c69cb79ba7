package responsetest

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// commits is what is known of the offset of one group in one partition.
type commits struct {
	offset rising
	// rewound is when a client last set the offset back, or deleted it. Earlier requests say nothing about it.
	rewound tick
	// inDoubt are the commits that may still take effect after a later one.
	inDoubt []step
}

func (p *partition) commitsOf(group string) *commits {
	if p.commits[group] == nil {
		p.commits[group] = &commits{}
	}
	return p.commits[group]
}

func (g *commits) attempt(now tick, offset int64) {
	g.inDoubt = appendBounded(g.inDoubt, step{now, offset}, maxPending)
}

func (g *commits) acknowledge(sent, now tick, offset int64) {
	// A commit stays in doubt if another was sent meanwhile, because they may have taken effect in either order.
	if last := len(g.inDoubt) - 1; last >= 0 && g.inDoubt[last].at == sent {
		g.inDoubt = g.inDoubt[:last]
	}
	if offset < g.offset.before(now) {
		g.offset, g.rewound = nil, now
	}
	g.offset.raise(now, offset)
}

func (c *Checker) noteCommits(x *exchange, req *kmsg.OffsetCommitRequest) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			c.partition(x, t.Topic, t.TopicID, p.Partition).commitsOf(req.Group).attempt(x.sent, p.Offset)
		}
	}
}

// noteTransactionalCommits leaves them in doubt. They count once OffsetFetch has given them.
func (c *Checker) noteTransactionalCommits(x *exchange, req *kmsg.TxnOffsetCommitRequest) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			c.partition(x, t.Topic, t.TopicID, p.Partition).commitsOf(req.Group).attempt(x.sent, p.Offset)
		}
	}
}

func (c *Checker) forgetGroups(groups ...string) {
	for _, t := range c.topics {
		for _, p := range t.partitions {
			for _, group := range groups {
				if g := p.commits[group]; g != nil {
					g.attempt(c.now, none)
				}
			}
		}
	}
}

func (c *Checker) acknowledgeCommits(x *exchange, resp *kmsg.OffsetCommitResponse) {
	req := x.req.(*kmsg.OffsetCommitRequest)
	offsets := map[fetchKey]int64{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			offsets[fetchKey{t.Topic, t.TopicID, p.Partition}] = p.Offset
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if offset, ok := offsets[fetchKey{t.Topic, t.TopicID, p.Partition}]; ok && p.ErrorCode == 0 {
				c.partition(x, t.Topic, t.TopicID, p.Partition).commitsOf(req.Group).acknowledge(x.sent, c.now, offset)
			}
		}
	}
}

func (c *Checker) checkOffsetFetch(x *exchange, resp *kmsg.OffsetFetchResponse) {
	group := x.req.(*kmsg.OffsetFetchRequest).Group
	for _, t := range resp.Topics { // up to version 7
		for _, p := range t.Partitions {
			if resp.ErrorCode == 0 && p.ErrorCode == 0 {
				c.checkCommitted(x, c.partition(x, t.Topic, topicID{}, p.Partition), group, p.Offset)
			}
		}
	}
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if g.ErrorCode == 0 && p.ErrorCode == 0 {
					c.checkCommitted(x, c.partition(x, t.Topic, t.TopicID, p.Partition), g.Group, p.Offset)
				}
			}
		}
	}
}

func (c *Checker) checkCommitted(x *exchange, p *partition, group string, offset int64) {
	g := p.commitsOf(group)
	before := g.offset.before(x.horizon.tick)
	switch {
	case x.horizon.tick < g.rewound:
	case offset >= before:
		g.offset.raise(c.now, offset)
	case slices.ContainsFunc(g.inDoubt, func(s step) bool { return s.value == offset }):
		g.offset, g.rewound = nil, c.now
	case offset == none:
		c.breach(CommitKnown, x.describe(p, "group %s has no offset, but has committed %d", group, before))
	default:
		c.breach(CommitNeverFalls, x.describe(p, "group %s has offset %d, but has committed %d", group, offset, before))
	}
}
