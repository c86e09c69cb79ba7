package fetch

import (
	"cmp"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
)

// The leader sends a consumer with a rack to a follower by naming it as the preferred read replica (KIP-392). A
// follower that cannot serve the consumer sends it back in the same way, because no error does that for all clients:
//
//   - After a retriable error, franz-go, kafka-python, KafkaJS and older versions of librdkafka and Java stay with the
//     follower for minutes, unless the leader changes.
//   - After OFFSET_OUT_OF_RANGE, aiokafka and KafkaJS reset their position, although the leader may have the offset.

// redirectToFollower sends the consumer to a follower in its rack, if this broker leads and there is a suitable one.
func (f *fetch) redirectToFollower(p *partitionFetch) {
	if !f.handler.rackAware || !p.leadership.IsLeader || !p.leadership.Replicated() {
		return
	}
	follower, found := f.followerInRack(p)
	if !found {
		return
	}
	// The follower would report its high watermark as the end.
	if p.endIsUnconfirmed(p.partition.Log.HighWatermark()) {
		return
	}
	// A consumer that returns with the same offset got nothing from the follower, and would only go back and forth.
	if returned := f.handler.redirects.note(f.visitOf(p), f.arrived); returned {
		return
	}
	p.preferred, p.redirected = follower, true
}

// followerInRack chooses as Kafka's RackAwareReplicaSelector does: unless the leader is in the consumer's rack, the
// in-sync follower there that has the fetch offset and is furthest ahead. It reports false if the leader is to serve.
func (f *fetch) followerInRack(p *partitionFetch) (id int32, found bool) {
	if f.inRack(f.handler.brokers.Self) {
		return 0, false
	}
	var candidates []isr.Follower
	for _, r := range p.partition.Followers() {
		if r.InSync && r.LogStart <= p.FetchOffset && p.FetchOffset <= r.End && f.inRack(r.ID) {
			candidates = append(candidates, r)
		}
	}
	if len(candidates) == 0 {
		return 0, false
	}
	return slices.MaxFunc(candidates, func(a, b isr.Follower) int {
		return cmp.Or(cmp.Compare(a.End, b.End), a.CaughtUp.Compare(b.CaughtUp), cmp.Compare(a.ID, b.ID))
	}).ID, true
}

// inRack reports whether a broker is in the consumer's rack, and has a listener for it.
func (f *fetch) inRack(id int32) bool {
	node, ok := f.handler.brokers.Node(f.req.Conn, id)
	return ok && node.Rack != nil && *node.Rack == f.rack
}

// redirectToLeader replaces the result of a partition that this broker does not lead and has failed to serve.
func (f *fetch) redirectToLeader(p *partitionFetch) {
	if f.rack == "" || !p.leaderMayServe() {
		return
	}
	leader := p.leadership.Leader
	if _, reachable := f.handler.brokers.Node(f.req.Conn, leader); !reachable || leader == f.handler.brokers.Self {
		return
	}
	if p.errorCode != 0 && p.CurrentLeaderEpoch == replica.NoEpoch && f.refuses() {
		p.fail(kerr.NotLeaderForPartition) // the real error may be one that reaches the application
		return
	}
	p.errorCode = 0
	p.preferred, p.redirected = leader, true
}

// refuses reports whether this response has errors in place of redirects to the leader. A consumer that sends no epoch
// may take this broker for the leader, and only an error makes it refresh its metadata. So its connection gets errors
// and redirects in turns. All partitions share the turn, because KafkaJS discards the whole response at any error.
func (f *fetch) refuses() bool {
	if f.refusalDecided {
		return f.refusing
	}
	connection := visit{conn: f.req.Conn.ID}
	refusedLast := f.handler.refusals.note(connection, f.arrived)
	if refusedLast {
		f.handler.refusals.forget(connection)
	}
	f.refusalDecided, f.refusing = true, !refusedLast
	return f.refusing
}

// leaderMayServe reports whether the consumer got nothing from this broker for a reason that the leader may not have.
func (p *partitionFetch) leaderMayServe() bool {
	switch {
	case p.errorCode == 0 && p.withheld == nil:
		return false
	case p.partition == nil: // it is unknown or denied, on the leader too
		return false
	case p.leadership.IsLeader || p.forFollower():
		return false
	case p.checkEpoch() != nil: // the consumer or this broker has yet to learn who leads
		return false
	case p.remote.loading != nil: // the records are on their way, unless the store fails
		return errors.Is(p.withheld, kerr.KafkaStorageError)
	}
	return true
}
