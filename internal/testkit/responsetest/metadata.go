package responsetest

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// spreadTime is how long a change may take to reach the Metadata of every broker. No broker can know at the same
// instant what another has just shown.
const spreadTime = 5 * time.Second

type topicID = [16]byte

// topic is a topic between its creation and its deletion.
type topic struct {
	id topicID
	// since is when it has replaced a topic of the same name. An earlier request may have reached either.
	since tick
	// deleted is set once a client has asked for its deletion. Nothing is checked until Metadata shows a successor.
	deleted    bool
	retired    []topicID // of its predecessors
	shownAt    time.Time
	partitions map[int32]*partition
}

// defaultMinISR is min.insync.replicas of a topic in a cluster, unless its creation has named another.
const defaultMinISR = 2

func (c *Checker) noteCreation(req *kmsg.CreateTopicsRequest) {
	for _, t := range req.Topics {
		compacts := slices.ContainsFunc(t.Configs, func(config kmsg.CreateTopicsRequestTopicConfig) bool {
			return config.Name == "cleanup.policy" && config.Value != nil && strings.Contains(*config.Value, "compact")
		})
		// The request may fail, so a name that was ever compacted stays so.
		c.compacted[t.Topic] = c.compacted[t.Topic] || compacts
		for _, config := range t.Configs {
			if config.Name == "min.insync.replicas" && config.Value != nil {
				minISR, _ := strconv.Atoi(*config.Value) // the broker refuses anything else
				c.minISR[t.Topic] = max(c.minISR[t.Topic], minISR)
			}
		}
	}
}

func (c *Checker) noteDeletion(req *kmsg.DeleteTopicsRequest) {
	names := slices.Clone(req.TopicNames)
	for _, t := range req.Topics {
		if t.Topic != nil {
			names = append(names, *t.Topic)
		} else if name, current := c.names[t.TopicID]; current {
			names = append(names, name)
		}
	}
	for _, name := range names {
		c.topic(name).deleted = true
	}
}

func (c *Checker) topic(name string) *topic {
	if c.topics[name] == nil {
		c.topics[name] = &topic{since: c.forgotten, partitions: map[int32]*partition{}}
	}
	return c.topics[name]
}

// partition returns the partition that a request names by topic or by id. If it is unknown which topic the request has
// reached, the partition has no history and keeps none, so only the rules for a single response apply.
func (c *Checker) partition(x *exchange, name string, id topicID, index int32) *partition {
	if name == "" {
		name = c.names[id]
	}
	t := c.topic(name)
	if name == "" || t.deleted || x.sent <= t.since {
		return newPartition(name, index, true)
	}
	if t.partitions[index] == nil {
		compacted, created := c.compacted[name]
		t.partitions[index] = newPartition(name, index, compacted || !created)
	}
	return t.partitions[index]
}

// identify returns the topic that Metadata shows under an id, or nil if it is being deleted or has been replaced.
func (c *Checker) identify(x *exchange, name string, id topicID) *topic {
	t := c.topic(name)
	switch {
	case x.sent <= t.since || slices.Contains(t.retired, id):
		return nil
	case id == topicID{} || id == t.id:
	case t.id == topicID{}:
		t.id, c.names[id] = id, name
	default:
		delete(c.names, t.id)
		retired := appendBounded(t.retired, t.id, maxPending)
		t = &topic{id: id, since: c.now, retired: retired, partitions: map[int32]*partition{}}
		c.topics[name], c.names[id] = t, name
	}
	if t.deleted {
		return nil
	}
	return t
}

func (c *Checker) checkMetadata(x *exchange, resp *kmsg.MetadataResponse) {
	listed := map[string]bool{}
	for _, shown := range resp.Topics {
		if shown.Topic == nil {
			continue
		}
		name := *shown.Topic
		listed[name] = true
		if shown.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			c.checkOmitted(x, name)
		}
		c.checkLeadersListed(x, resp, shown)
		if shown.ErrorCode == 0 {
			c.checkTopic(x, name, shown)
		}
	}
	// A user who has logged in may lack the right to see a topic.
	req := x.req.(*kmsg.MetadataRequest)
	if req.Topics == nil && resp.ErrorCode == 0 && !x.conn.loggedIn {
		for name := range c.topics {
			if !listed[name] {
				c.checkOmitted(x, name)
			}
		}
	}
}

// hadSpread reports whether the node had time to learn what was shown at some time.
func (x *exchange) hadSpread(shownAt time.Time) bool {
	return !shownAt.IsZero() && x.metadataHorizon.Sub(shownAt) >= spreadTime
}

func (c *Checker) checkOmitted(x *exchange, name string) {
	if t := c.topics[name]; t != nil && !t.deleted && x.hadSpread(t.shownAt) {
		c.breach(TopicShown, x.describe(name, "it is missing, %v after it was first shown", x.sentAt.Sub(t.shownAt)))
	}
}

func (c *Checker) checkLeadersListed(x *exchange, resp *kmsg.MetadataResponse, shown kmsg.MetadataResponseTopic) {
	for _, p := range shown.Partitions {
		isLeader := func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == p.Leader }
		if p.Leader >= 0 && !slices.ContainsFunc(resp.Brokers, isLeader) {
			c.breach(LeaderListed, x.describe(*shown.Topic, "node %d leads partition %d, but is not one of the %d brokers",
				p.Leader, p.Partition, len(resp.Brokers)))
			return
		}
	}
}

func (c *Checker) checkTopic(x *exchange, name string, shown kmsg.MetadataResponseTopic) {
	t := c.identify(x, name, shown.TopicID)
	if t == nil {
		return
	}
	if t.shownAt.IsZero() {
		t.shownAt = time.Now()
	}
	for index, p := range t.partitions {
		isIt := func(shown kmsg.MetadataResponseTopicPartition) bool { return shown.Partition == index }
		if x.hadSpread(p.shownAt) && !slices.ContainsFunc(shown.Partitions, isIt) {
			c.breach(PartitionShown, x.describe(p, "it is missing, %v after it was first shown", x.sentAt.Sub(p.shownAt)))
		}
	}
	for _, one := range shown.Partitions {
		c.checkLeadership(x, c.partition(x, name, shown.TopicID, one.Partition), one, cmp.Or(c.minISR[name], defaultMinISR))
	}
}

func (c *Checker) checkLeadership(x *exchange, p *partition, shown kmsg.MetadataResponseTopicPartition, minISR int) {
	if p.shownAt.IsZero() {
		p.shownAt = time.Now()
	}
	here := p.on(x.conn.node)
	if shown.LeaderEpoch >= 0 && shown.LeaderEpoch < here.batchEpoch && x.hadSpread(here.servedAt) {
		c.breach(EpochShown, x.describe(p, "the epoch is %d, but the node has served a batch of epoch %d",
			shown.LeaderEpoch, here.batchEpoch))
	}
	newEpoch := int64(shown.LeaderEpoch) > p.epoch.before(c.now)
	// A broker that turns clients away lists itself as offline, and only guesses who leads in its place.
	guesses := slices.Contains(shown.OfflineReplicas, x.conn.node)
	if newEpoch && !guesses {
		p.epoch.raise(c.now, int64(shown.LeaderEpoch))
		p.leader = shown.Leader
	}
	for node, r := range p.nodes {
		if node == shown.Leader && !newEpoch {
			r.namedAt = x.sentAt
			r.hasShortISR = len(shown.ISR) < min(minISR, len(shown.Replicas))
		} else {
			r.refusingSince = time.Time{}
		}
	}
}

// isLeader reports whether a node that has accepted a client's leader epoch is known to lead in it.
func (p *partition) isLeader(node, epoch int32) bool {
	return len(p.epoch) > 0 && p.epoch[len(p.epoch)-1].value == int64(epoch) && p.leader == node
}
