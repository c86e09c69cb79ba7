package cluster

import (
	"slices"

	"gregor/broker/meta"
)

// Snapshot is who else is there: the live brokers and the controller. It is replaced as a whole.
type Snapshot struct {
	Self       int32
	Controller int32 // -1: nobody, or not known
	Brokers    []Broker
}

// Broker is a live broker, this one included, sorted by id.
type Broker struct {
	ID    int32
	Epoch int64 // of its registration
	Node  meta.BrokerNode
}

// IsLive says whether a broker is there.
func (v *Snapshot) IsLive(id int32) bool {
	_, found := v.Find(id)
	return found
}

// IDs are those of the live brokers, sorted.
func (v *Snapshot) IDs() []int32 {
	ids := make([]int32, len(v.Brokers))
	for i := range ids {
		ids[i] = v.Brokers[i].ID
	}
	return ids
}

func (v *Snapshot) Find(id int32) (int, bool) {
	return slices.BinarySearchFunc(v.Brokers, id, func(p Broker, id int32) int { return int(p.ID) - int(id) })
}

// Endpoint is the one of a listener, nil if there is none of that name.
func (p *Broker) Endpoint(listener string) *meta.Endpoint {
	for i := range p.Node.Endpoints {
		if e := &p.Node.Endpoints[i]; e.Listener == listener {
			return e
		}
	}
	return nil
}

// Reachable says whether a broker that lives can be reached by a client of that listener, as seenAs.
func (v *Snapshot) Reachable(id int32, listener string) bool {
	if id == v.Self {
		return true
	}
	i, lives := v.Find(id)
	return lives && v.Brokers[i].Endpoint(listener) != nil
}
