package formation

import (
	"slices"
	"strings"

	"gregor/broker/internal/quorum/rpc"
)

// MinNodes is the size of the smallest cluster that survives the loss of a node.
const MinNodes = 3

// decideToFound is the decision when no node that has answered is in a quorum.
//
// Answers are old by the time they are read, so a founder needs two rounds from the same processes. No process leaves
// a quorum and stays alive, so between the rounds there was a moment at which none of them was in one. The founder
// announces itself before the second round, so of two that try at once, at least one sees the other.
func (s situation) decideToFound() decision {
	self, all := s.self, s.answers
	for _, check := range []func() (decision, bool){s.checkList, s.checkData, s.checkNodeIDs} {
		if d, failed := check(); failed {
			return d
		}
	}
	if founder := chooseFounder(all); founder.Process != self.Process {
		return waitf("waiting for %s to found the cluster", founder.asked)
	}
	if rivals := filter(all, func(a answer) bool { return a.Founding && a.Process != self.Process }); len(rivals) > 0 {
		return waitf("waiting for %s to found the cluster", addresses(rivals))
	}
	sameProcess := func(a, b answer) bool { return a.Process == b.Process }
	if !self.Founding || !slices.EqualFunc(all, s.previous, sameProcess) {
		return decision{action: announce}
	}
	return decision{action: found, quorum: rpc.Quorum{Cluster: self.Cluster, Generation: self.Ended + 1}}
}

// allEmpty reports whether every node has answered, and none has more than users. A cluster of them would be a new one.
func (s situation) allEmpty() bool {
	return s.damaged == nil && !slices.ContainsFunc(s.answers, func(a answer) bool {
		return a.err != nil || a.inQuorum() || a.Metadata || a.Partitions || a.Cluster != ""
	})
}

// chooseFounder prefers the node with metadata, then one with users, then the first.
func chooseFounder(all []answer) answer {
	if i := slices.IndexFunc(all, func(a answer) bool { return a.Metadata }); i >= 0 {
		return all[i]
	}
	return all[max(slices.IndexFunc(all, func(a answer) bool { return a.Users }), 0)]
}

// checkList requires that all listed nodes have answered, are distinct, and have the same list.
func (s situation) checkList() (d decision, failed bool) {
	self, list := s.self, strings.Join(s.self.List, ",")
	answered := filter(s.answers, func(a answer) bool { return a.err == nil })
	for _, a := range answered {
		if names := filter(answered, func(b answer) bool { return b.Process == a.Process }); len(names) > 1 {
			return refusef("%s in --cluster are the same node: list each node once", addresses(names)), true
		}
	}
	for _, a := range answered {
		switch {
		case !slices.Equal(a.List, self.List):
			return blockedf("%s was started with --cluster %s, and this node with --cluster %s: a new cluster needs "+
				"the same list on every node, so restart the one that is wrong", a.asked, strings.Join(a.List, ","), list), true
		case a.Address != a.asked:
			return blockedf("the node at %s takes itself for %s: correct its advertised.listeners", a.asked, a.Address), true
		case a.asked == self.Address && a.Process != self.Process:
			return blockedf("another node answers at %s, which this node takes for its own address: correct "+
				"advertised.listeners", a.asked), true
		}
	}
	if silent := filter(s.answers, func(a answer) bool { return a.err != nil }); len(silent) > 0 {
		return unanswered(silent), true
	}
	if len(self.List) < MinNodes {
		return refusef("--cluster %s names no running cluster, and a new one needs at least %d nodes: list them all, "+
			"or leave out --cluster to run a single broker", list, MinNodes), true
	}
	return decision{}, false
}

// checkData requires that all data belongs to one cluster, whose metadata exactly one node has.
func (s situation) checkData() (d decision, failed bool) {
	owners := filter(s.answers, func(a answer) bool { return a.Metadata })
	used := filter(s.answers, func(a answer) bool { return a.Cluster != "" || a.Partitions })
	switch {
	case len(owners) > 1:
		d = refusef("%s each have the data of a single broker, and a cluster can start from only one: keep one, "+
			"and start the others with empty data directories", addresses(owners))
		if idle := filter(owners, func(a answer) bool { return a.Topics == 0 }); len(idle) > 0 {
			d.reason += " (there are no topics on " + addresses(idle) + ")"
		}
		return s.blame(owners, d), true
	case len(owners) == 1:
		strangers := filter(used, func(a answer) bool { return a.Cluster != owners[0].Cluster })
		if len(strangers) > 0 {
			return s.blame(strangers, refusef("the cluster starts from the data of %s, with cluster id %s, and the data "+
				"of %s does not belong to it: use an empty data directory there, or correct --cluster",
				owners[0].asked, owners[0].Cluster, addresses(strangers))), true
		}
	case len(used) > 0:
		fix := "if a disk is not mounted, mount it; if the data comes from ZooKeeper, run " +
			"gregor data meta import on one node first; if it comes from Apache Kafka " +
			"with KRaft, gregor data import; for a new cluster, use empty data directories"
		if moved := filter(used, func(a answer) bool { return a.MovedTo != "" }); len(moved) > 0 {
			fix = "the metadata was moved to " + moved[0].MovedTo + "; use that, or restore it from there or from a " +
				"backup; for a new cluster, use empty data directories"
		}
		return s.blame(used, refusef("there is data of an earlier cluster on %s, but no listed node has its metadata: %s",
			addresses(used), fix)), true
	}
	return decision{}, false
}

func (s situation) checkNodeIDs() (d decision, failed bool) {
	for _, a := range s.answers {
		if same := filter(s.answers, func(b answer) bool { return b.Node == a.Node }); a.Node >= 0 && len(same) > 1 {
			d = refusef("%s all have node id %d: give each its own node.id, or leave it out", addresses(same), a.Node)
			return s.blame(filter(same, func(b answer) bool { return !b.Metadata }), d), true
		}
	}
	return decision{}, false
}

// blame turns a refusal into waiting unless this node is one of those that need a change.
func (s situation) blame(culprits []answer, refusal decision) decision {
	if slices.ContainsFunc(culprits, func(a answer) bool { return a.Process == s.self.Process }) {
		return refusal
	}
	return blockedf("%s", refusal.reason)
}

// Position is the id that a node prefers: its place in the list, from 1.
func Position(list []string, address string) int32 { return int32(slices.Index(list, address)) + 1 }

// reservedIDs returns the ids that the other listed nodes have or prefer.
func (s situation) reservedIDs() (ids []int32) {
	for _, a := range s.answers {
		switch {
		case a.asked == s.self.Address:
		case a.err == nil && a.Node >= 0:
			ids = append(ids, a.Node)
		default:
			ids = append(ids, Position(s.self.List, a.asked))
		}
	}
	return ids
}

// founderID is the node id of a founder. One that has no id has no replicas to consider.
func (s situation) founderID() int32 {
	if s.self.Node >= 0 {
		return s.self.Node
	}
	id, reserved := Position(s.self.List, s.self.Address), s.reservedIDs()
	for slices.Contains(reserved, id) {
		id++
	}
	return id
}
