package controlapi

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// NoBrokerEpoch is the broker epoch in requests of old brokers and tools, which know none.
const NoBrokerEpoch = -1

// overdueAfter is how long a request may take before the broker counts as behind. It is well below the time for which
// the creation of a topic waits for a broker.
const overdueAfter = time.Second

// catchUpTime is how long the broker still counts as behind after such a request. The changes that have waited arrive
// only then, and their requests are either done or overdue by the end of this time.
const catchUpTime = 2 * overdueAfter

// Fence rejects requests of an outdated controller, and those meant for another registration of this broker. It also
// keeps an outdated controller's list of brokers out of the cluster cache.
type Fence struct {
	control     *controller.Controller
	tree        meta.Tree
	cluster     *cluster.Cache
	brokerEpoch atomic.Int64
	informed    chan struct{}
	informOnce  sync.Once
	overdue     atomic.Int32              // requests slower than overdueAfter, until catchUpTime after their end
	overdueFrom atomic.Pointer[time.Time] // when the request began with which overdue last rose from 0

	mu              sync.Mutex
	controllerEpoch int32 // the newest seen
	lastAddressed   int64 // the broker epoch of the latest request
	onFirstRequest  func()
}

// NewFence returns a fence that has seen no epochs yet.
func NewFence(control *controller.Controller, tree meta.Tree, cache *cluster.Cache) *Fence {
	return &Fence{control: control, tree: tree, cluster: cache, informed: make(chan struct{}), onFirstRequest: func() {}}
}

// OnFirstRequest sets a function to call when a controller first addresses a registration of this broker. From then on
// that controller reports every change. The function must not block.
func (f *Fence) OnFirstRequest(notify func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.onFirstRequest = notify
}

// Informed returns a channel that is closed once this process has the brokers and topics from a controller. Until then
// it knows no other broker, and only the topics that it has read at its start.
func (f *Fence) Informed() <-chan struct{} { return f.informed }

// SetInformed records that a controller's brokers and topics have been applied.
func (f *Fence) SetInformed() { f.informOnce.Do(func() { close(f.informed) }) }

// Behind reports whether a controller's request is taking long or has just done so, as on a slow disk or while the
// quorum elects a leader. The controller's later changes wait behind it.
func (f *Fence) Behind() bool { return f.overdue.Load() > 0 }

// BehindSince reports whether the broker has been behind from t until now, without catching up.
func (f *Fence) BehindSince(t time.Time) bool {
	from := f.overdueFrom.Load()
	return f.Behind() && from != nil && !from.After(t)
}

// beginRequest counts a request as overdue unless end is called in time.
func (f *Fence) beginRequest() (end func()) {
	began := time.Now()
	late := time.AfterFunc(overdueAfter, func() {
		if f.overdue.Add(1) == 1 {
			f.overdueFrom.Store(&began)
		}
	})
	return func() {
		if !late.Stop() {
			time.AfterFunc(catchUpTime, func() { f.overdue.Add(-1) })
		}
	}
}

// SetBrokerEpoch records the epoch of this broker's registration.
func (f *Fence) SetBrokerEpoch(epoch int64) { f.brokerEpoch.Store(epoch) }

// BrokerEpoch returns the epoch of this broker's registration.
func (f *Fence) BrokerEpoch() int64 { return f.brokerEpoch.Load() }

// SetControllerEpoch records the epoch under which this broker is the controller. Older controllers stay fenced after
// it resigns.
func (f *Fence) SetControllerEpoch(epoch int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.controllerEpoch = epoch
}

// HasSeenNewer reports whether a later controller than that of an epoch has addressed this broker.
func (f *Fence) HasSeenNewer(controllerEpoch int32) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return controllerEpoch < f.controllerEpoch
}

// Publish puts a controller's snapshot into the cluster cache. It reports false, and does nothing, if a newer
// controller has been seen.
func (f *Fence) Publish(controllerEpoch int32, s *cluster.Snapshot) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if controllerEpoch < f.controllerEpoch {
		return false
	}
	f.cluster.Set(s)
	return true
}

// checkRegistration rejects a broker epoch that is above this broker's. Apache Kafka does not check which broker it has
// reached, and a copy of a cluster has the same ids, so only this shows that its request is meant for another broker.
func (f *Fence) checkRegistration(ctx context.Context, nodeID int32, brokerEpoch int64) error {
	if brokerEpoch <= f.brokerEpoch.Load() {
		return nil
	}
	// The controller may see a registration before this broker has read its epoch.
	registered, err := f.tree.Born(ctx, meta.BrokerPath(nodeID))
	if err != nil {
		return fmt.Errorf("it is for broker epoch %d, and this broker's registration cannot be read: %w", brokerEpoch, err)
	}
	if brokerEpoch != registered {
		return fmt.Errorf("it is for broker epoch %d, but node %d of cluster %s has epoch %d; if this lasts, check "+
			"whether a node of the sender's cluster advertises this address",
			brokerEpoch, nodeID, f.control.ClusterID(), registered)
	}
	return nil
}

// admit checks the epochs of a request that has passed checkRegistration.
func (f *Fence) admit(controllerEpoch int32, brokerEpoch int64) error {
	if own := f.brokerEpoch.Load(); brokerEpoch != NoBrokerEpoch && brokerEpoch < own {
		return fmt.Errorf("it has broker epoch %d, but this broker has %d: %w", brokerEpoch, own, kerr.StaleBrokerEpoch)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if newest := max(f.controllerEpoch, f.control.Epoch()); controllerEpoch < newest {
		return fmt.Errorf("it has controller epoch %d, but the newest is %d: %w",
			controllerEpoch, newest, kerr.StaleControllerEpoch)
	}
	if controllerEpoch != f.controllerEpoch || brokerEpoch != f.lastAddressed {
		f.onFirstRequest()
	}
	f.controllerEpoch, f.lastAddressed = controllerEpoch, brokerEpoch
	f.control.Heard(controllerEpoch)
	return nil
}
