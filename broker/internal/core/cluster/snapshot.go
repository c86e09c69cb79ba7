package cluster

import (
	"slices"

	"gregor/internal/meta"
)

// Snapshot lists the live brokers and the controller. It is immutable once it is in a Cache.
type Snapshot struct {
	Self       int32
	Controller int32    // -1 if there is none or it is not known
	Brokers    []Broker // sorted by id, including this broker
	// Uninformed says that no controller has listed the brokers since this one started. Brokers then has only this one.
	Uninformed bool
}

// Broker is a live broker.
type Broker struct {
	ID    int32
	Epoch int64 // of its registration
	Node  meta.BrokerNode
}

// IsLive reports whether a broker is registered.
func (s *Snapshot) IsLive(id int32) bool {
	_, found := s.Find(id)
	return found
}

// IDs returns the ids of the live brokers, sorted.
func (s *Snapshot) IDs() []int32 {
	ids := make([]int32, len(s.Brokers))
	for i := range ids {
		ids[i] = s.Brokers[i].ID
	}
	return ids
}

// Find returns the index of a broker in Brokers, and whether it is there.
func (s *Snapshot) Find(id int32) (int, bool) {
	return slices.BinarySearchFunc(s.Brokers, id, func(b Broker, id int32) int { return int(b.ID) - int(id) })
}

// Endpoint returns the endpoint of the named listener, or nil.
func (b *Broker) Endpoint(listener string) *meta.Endpoint {
	for i := range b.Node.Endpoints {
		if e := &b.Node.Endpoints[i]; e.Listener == listener {
			return e
		}
	}
	return nil
}

// Reachable reports whether a broker is live and has an endpoint for clients of the named listener.
func (s *Snapshot) Reachable(id int32, listener string) bool {
	if id == s.Self {
		return true
	}
	i, lives := s.Find(id)
	return lives && s.Brokers[i].Endpoint(listener) != nil
}
