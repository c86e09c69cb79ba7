package topics

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
)

// readCluster reads the brokers that new replicas may go to, and their racks.
func (p *Planner) readCluster(ctx context.Context) (*planInput, error) {
	registered, err := p.control.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	cl := &planInput{racks: make(map[int32]string, len(registered)), conf: &p.conf}
	if cl.cordoned, err = p.readCordoned(ctx, registered); err != nil {
		return nil, err
	}
	var unavailable map[int32]string
	if p.conf.Unavailable != nil {
		if unavailable, err = p.conf.Unavailable(ctx, slices.Collect(maps.Keys(registered))); err != nil {
			return nil, err
		}
		maps.Copy(cl.racks, unavailable)
	}
	for id, node := range registered {
		cl.racks[id] = node.Rack
		if _, ok := unavailable[id]; ok {
			cl.suspected = append(cl.suspected, id)
		}
	}
	slices.Sort(cl.suspected)
	for _, id := range slices.Sorted(maps.Keys(cl.racks)) {
		if _, ok := unavailable[id]; ok {
			cl.unavailable = append(cl.unavailable, id)
		} else {
			cl.brokers = append(cl.brokers, id)
		}
	}
	return cl, nil
}

// spares returns the unavailable brokers that may get new replicas. Those that are registered come first, because they
// may only be slow or recovering, while the others may be gone for good.
func (cl *planInput) spares() []int32 {
	isSuspected := func(id int32) bool { return slices.Contains(cl.suspected, id) }
	missing := slices.DeleteFunc(slices.Clone(cl.unavailable), isSuspected)
	return slices.DeleteFunc(slices.Concat(cl.suspected, missing), cl.isCordoned)
}

// filled returns r with as many spares as the replication factor needs, so every partition has a replica on a broker of
// r. A spare is also added for a rack that a partition would otherwise lack, as long as most replicas stay available.
// Spares take their turn as preferred leaders, so the leaders are balanced once they are back.
func (r ring) filled(spares []int32, replication int) ring {
	brokers := slices.Clone(r.brokers)
	inNewRack := func(id int32) bool {
		return r.rackOf[id] != "" && !slices.ContainsFunc(brokers, func(other int32) bool {
			return r.rackOf[other] == r.rackOf[id] || r.rackOf[other] == ""
		})
	}
	spares = slices.Clone(spares)
	for added := 0; len(spares) > 0; added++ {
		i := slices.IndexFunc(spares, inNewRack)
		lacksRack := i >= 0 && r.racks+added < replication && added < (replication-1)/2
		if len(brokers) >= replication && !lacksRack {
			break
		}
		i = max(i, 0)
		brokers = append(brokers, spares[i])
		spares = slices.Delete(spares, i, i+1)
	}
	slices.Sort(brokers)
	return newRing(brokers, r.rackOf)
}

// lead chooses the first leader and ISR of a new partition. Suspected brokers come last, but are not refused: they may
// only be slow.
func (cl *planInput) lead(p *controller.Partition) {
	p.SetFirstLeader(cl.brokers)
	if p.Leader < 0 {
		p.SetFirstLeader(cl.suspected)
	}
}

// checkChosen is checkReplicas, and also checks that the partition would have a leader and a place.
func (cl *planInput) checkChosen(replicas []int32, width int) error {
	if err := cl.checkReplicas(replicas, width); err != nil {
		return err
	}
	registered := func(id int32) bool { return slices.Contains(cl.brokers, id) || slices.Contains(cl.suspected, id) }
	if !slices.ContainsFunc(replicas, registered) {
		return kafkaerr.New(kerr.InvalidReplicaAssignment, "All brokers specified in the manual partition assignment %v are "+
			"down. Include one of the brokers %v.", replicas, cl.brokers)
	}
	return cl.checkNotCordoned(replicas)
}
