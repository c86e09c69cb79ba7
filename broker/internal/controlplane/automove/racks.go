package automove

import (
	"context"
	"maps"
	"slices"

	"gregor/broker/internal/core/metanode"
	"gregor/internal/protocol/placement"
)

// loadRacks reads the racks of the brokers that were already down when this controller was elected.
func (r *run) loadRacks(ctx context.Context) error {
	known, err := metanode.KnownBrokers(ctx, r.Tree)
	for id, registration := range known {
		r.racks[id] = registration.Rack
	}
	return err
}

// forgetBypassed takes the brokers out of state.Spread that cannot take replicas while replicas are being placed.
func (r *run) forgetBypassed(v *view, requests Requests) {
	created := r.partitionCount >= 0 && len(v.partitions) > r.partitionCount
	r.partitionCount = len(v.partitions)
	placing := created || requests.Any || len(r.state.Moves) > 0
	maps.DeleteFunc(r.state.Spread, func(id int32, _ string) bool {
		return placing && !r.takesReplicas(v, id) || slices.Contains(r.state.Drained, id)
	})
}

// noteRacks decides whether replicas have to move for the sake of racks. That takes a broker which is not in
// state.Spread with its present rack, so an operator's own assignment stays while the brokers stay the same.
func (r *run) noteRacks(v *view) {
	if !r.isOn() || r.mixesRacks() {
		r.spreadDue = false
		return
	}
	if len(r.plan.queue)+len(r.state.Moves) > 0 {
		return
	}
	added := where(r.targets(v), func(id int32) bool { return r.state.Spread[id] != r.racks[id] })
	r.spreadDue = len(added) > 0 && r.canSpread(v)
	if r.spreadDue {
		return
	}
	if r.state.Spread == nil {
		r.state.Spread = map[int32]string{}
	}
	for _, id := range added {
		r.state.Spread[id] = r.racks[id]
	}
}

// canSpread ignores disks and ISRs, so that a partition which cannot move now is tried again.
func (r *run) canSpread(v *view) bool {
	var brokers []placement.Broker
	for _, id := range slices.Sorted(maps.Keys(r.racks)) {
		brokers = append(brokers, placement.Broker{ID: id, Rack: r.racks[id], Closed: !r.takesReplicas(v, id)})
	}
	partitions := v.partitionsForPlan(func(p *Partition) bool { return len(p.Replicas) > 1 })
	return len(placement.Spread(brokers, partitions)) > 0
}
