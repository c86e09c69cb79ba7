package controlapi

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/controller"
	"gregor/broker/internal/core/cluster"
)

// NoBrokerEpoch is the broker epoch in requests of old brokers and tools, which know none.
const NoBrokerEpoch = -1

// Fence rejects requests of an outdated controller, and those meant for an earlier registration of this broker. It also
// keeps an outdated controller's list of brokers out of the cluster cache.
type Fence struct {
	control     *controller.Controller
	cluster     *cluster.Cache
	brokerEpoch atomic.Int64

	mu              sync.Mutex
	controllerEpoch int32 // the newest seen
	lastAddressed   int64 // the broker epoch of the latest request
	onFirstRequest  func()
}

// NewFence returns a fence that has seen no epochs yet.
func NewFence(control *controller.Controller, cache *cluster.Cache) *Fence {
	return &Fence{control: control, cluster: cache, onFirstRequest: func() {}}
}

// OnFirstRequest sets a function to call when a controller first addresses a registration of this broker. From then on
// that controller reports every change. The function must not block.
func (f *Fence) OnFirstRequest(notify func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.onFirstRequest = notify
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

// admit checks the epochs of a request.
func (f *Fence) admit(controllerEpoch int32, brokerEpoch int64) error {
	// A newer broker epoch is valid: the controller may see the registration before this broker has read its epoch.
	if own := f.brokerEpoch.Load(); brokerEpoch != NoBrokerEpoch && brokerEpoch < own {
		return fmt.Errorf("order for broker epoch %d, this broker's is %d: %w", brokerEpoch, own, kerr.StaleBrokerEpoch)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if newest := max(f.controllerEpoch, f.control.Epoch()); controllerEpoch < newest {
		return fmt.Errorf("order of controller epoch %d, the newest is %d: %w",
			controllerEpoch, newest, kerr.StaleControllerEpoch)
	}
	if controllerEpoch != f.controllerEpoch || brokerEpoch != f.lastAddressed {
		f.onFirstRequest()
	}
	f.controllerEpoch, f.lastAddressed = controllerEpoch, brokerEpoch
	f.control.Heard(controllerEpoch)
	return nil
}
