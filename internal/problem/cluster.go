package problem

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/problem/advice"
)

// Cluster is what metadata says about a cluster, which may run Apache Kafka. Register the brokers, add the partitions,
// and call [Cluster.Problems].
type Cluster struct {
	NoController bool
	Quorum       *Quorum // nil if there is none, or if it is unknown
	// UnderReplicated includes the partitions of UnderMinISR.
	Offline, UnderMinISR, UnderReplicated Partitions

	nodes   map[int32]*Node
	waiting string // why a broker that runs does not lead an offline partition
}

// Node is a broker that is registered, has replicas, or is a member of the quorum.
type Node struct {
	Registered bool
	// Silence completes "broker 1 does not answer". It is empty unless the broker was asked in vain.
	Silence string
	// Replacing says that the controller is rebuilding its replicas on other brokers.
	Replacing bool
	// Failed are its replicas that cannot be used, and Failure is the error of one of them.
	Failed  Partitions
	Failure string

	Replicas, Leaders int
	widest            int // the highest replication factor among its partitions
}

// Partition is the metadata of a partition.
type Partition struct {
	Topic         string
	Index         int32
	Hidden        bool  // the reader may not know of the topic
	Leader        int32 // -1 if there is none
	Replicas, ISR []int32
	// Electable is the ISR and the ELR. It is nil if the ELR is unknown.
	Electable []int32
	// Factor is the number of replicas without those that a move is adding. With 0, the ISR is not judged.
	Factor int
	MinISR int
}

// Node returns a broker. It adds one that is not registered if there is none with that id.
func (c *Cluster) Node(id int32) *Node {
	n := c.nodes[id]
	if n == nil {
		if c.nodes == nil {
			c.nodes = map[int32]*Node{}
		}
		n = new(Node)
		c.nodes[id] = n
	}
	return n
}

// IDs returns the sorted ids of all brokers.
func (c *Cluster) IDs() []int32 { return slices.Sorted(maps.Keys(c.nodes)) }

func (c *Cluster) runs(id int32) bool {
	n := c.nodes[id]
	return n != nil && n.Registered && n.Silence == ""
}

// Add counts a partition. It returns the kind of its worst problem, or the zero Kind.
func (c *Cluster) Add(p Partition) Kind {
	for _, id := range p.Replicas {
		n := c.Node(id)
		n.Replicas++
		n.widest = max(n.widest, len(p.Replicas))
		if id == p.Leader {
			n.Leaders++
		}
	}
	if !c.runs(p.Leader) {
		c.Offline.Add(p.Topic, p.Index, p.Hidden)
		if c.waiting == "" && !p.Hidden && p.Leader < 0 {
			c.waiting = c.whyNotLeading(p)
		}
		return OfflinePartitions
	}
	if len(p.ISR) >= p.Factor {
		return Kind{}
	}
	c.UnderReplicated.Add(p.Topic, p.Index, p.Hidden)
	if len(p.ISR) >= p.MinISR {
		return UnderReplicated
	}
	c.UnderMinISR.Add(p.Topic, p.Index, p.Hidden)
	return UnderMinISR
}

// whyNotLeading gives further advice for an offline partition if a broker that could lead it runs already.
func (c *Cluster) whyNotLeading(p Partition) string {
	members := p.Electable
	i := slices.IndexFunc(members, c.runs)
	if i < 0 {
		return ""
	}
	text := fmt.Sprintf("; broker %d runs but does not lead %s-%d", members[i], p.Topic, p.Index)
	if len(members) > 1 {
		return fmt.Sprintf("%s; after a crash it waits up to ten seconds to compare its log with another of "+
			"the brokers %v, and then leads unless it lacks committed records", text, members)
	}
	return text + ", of which it is the only in-sync replica, so that replica is incomplete, damaged or an old copy"
}

// HideNames makes all partitions that were added count as hidden.
func (c *Cluster) HideNames() {
	sets := []*Partitions{&c.Offline, &c.UnderMinISR, &c.UnderReplicated}
	for _, n := range c.nodes {
		sets = append(sets, &n.Failed)
	}
	for _, s := range sets {
		*s = Partitions{Count: s.Count}
	}
	c.waiting = ""
}

// Problems derives the problems of the quorum, the brokers and the partitions. Causes come before their effects.
func (c *Cluster) Problems() List {
	var all []Problem
	if c.Quorum != nil && !c.Quorum.HasLeader {
		all = append(all, c.Quorum.NoLeader()) // registrations are then out of date, and their fixes need a leader
	} else {
		all = c.membership()
	}
	for _, id := range c.IDs() {
		if n := c.nodes[id]; n.Failed.Count > 0 {
			all = append(all, n.failedReplicas(id))
		}
	}
	return slices.Concat(all,
		c.Offline.Problems(OfflinePartitions, "no running leader for %s",
			"start a broker that was in the ISR or ELR, or see the other choices with %s%s",
			advice.Command("repair"), c.waiting),
		c.UnderMinISR.Problems(UnderMinISR,
			"writes with acks=all fail on %s with fewer in-sync replicas than min.insync.replicas",
			"bring the other replicas back"),
		c.UnderReplicated.Problems(UnderReplicated, "replicas of %s are not in sync",
			"stop no other broker until they are; if all brokers run, check the disk and network of the one that is behind"))
}

func (c *Cluster) membership() (all []Problem) {
	controllerFix := "check ZooKeeper or the quorum"
	if c.Quorum != nil {
		controllerFix = "the quorum has a leader, so if this lasts, see the logs of the brokers"
		for _, id := range c.Quorum.Away {
			if c.nodes[id] == nil || c.runs(id) { // otherwise its absence is reported
				all = append(all, Problem{
					Kind: VoterAway, Subject: Broker(id),
					Cause: fmt.Sprintf("voter %d of the quorum is away", id), Fix: "stop no other voter until it is back",
				})
			}
		}
	}
	if c.NoController {
		all = append(all, Problem{Kind: NoController, Cause: "there is no controller", Fix: controllerFix})
	}
	for _, id := range c.IDs() {
		if !c.runs(id) {
			all = append(all, c.Absence(id))
		}
	}
	return all
}

// Absence says what to do about a broker that is not registered or does not answer.
func (c *Cluster) Absence(id int32) Problem {
	n := c.Node(id)
	p := Problem{Kind: UnregisteredBroker, Subject: Broker(id)}
	switch {
	case n.Registered:
		p.Kind = SilentBroker
		p.Cause = fmt.Sprintf("broker %d does not answer %s", id, n.Silence)
		p.Fix = "check that it runs, that its advertised.listeners can be reached, and that it has file descriptors left"
	case n.Replacing: // a drain would be refused
		p.Cause = fmt.Sprintf("broker %d is down, and its replicas are being rebuilt on the others", id)
	case n.Replicas == 0:
		p.Cause = fmt.Sprintf("node %d is down, still starting, or cut off from the leader of the quorum", id)
		p.Command = advice.Command("cluster remove", id)
		p = p.WithFix("start it or, if it is gone for good, run %s", p.Command)
	default:
		p.Cause = fmt.Sprintf("broker %d is down and has %s", id, count(n.Replicas, "replica"))
		p.Command = advice.Command("cluster drain", id)
		p = p.WithFix("start it or, if it is gone for good, run %s", p.Command)
		if c.Irreplaceable(id) {
			p = p.WithFix("start it, on an empty disk if its data is lost, or add a node and then run %s", p.Command)
		}
	}
	if c.Quorum != nil && slices.Contains(c.Quorum.Voters, id) {
		p.Detail = "it is a voter of the quorum, so stop no other voter"
	}
	return p
}

// Irreplaceable reports whether the registered brokers are too few to take all replicas of a broker.
func (c *Cluster) Irreplaceable(id int32) bool {
	var registered int
	for _, n := range c.nodes {
		if n.Registered {
			registered++
		}
	}
	return c.Node(id).widest > registered
}

func (n *Node) failedReplicas(id int32) Problem {
	return Problem{
		Kind: FailedReplicas, Subject: Broker(id), Detail: n.Failure,
		Cause: fmt.Sprintf("after a storage failure, broker %d cannot use %s%s",
			id, count(n.Failed.Count, "replica"), n.Failed.examples()),
		Fix: "fix the cause that the broker logged, and restart it unless it recovers by itself",
	}
}
