package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// Registration describes the broker's ephemeral node in /brokers/ids.
type Registration struct {
	// Endpoints returns the addresses to register.
	Endpoints func() []meta.Endpoint
	// CheckNotMoved returns an error if the metadata has been moved elsewhere, or has not fully arrived.
	CheckNotMoved func(context.Context) error
	// Prepare runs before the first registration, once that of the broker's previous start is gone. It may be nil.
	Prepare func(context.Context) error
	// Created runs right after each registration. It may be nil.
	Created func(context.Context)
	// Fence gets the broker epoch of each registration.
	Fence *controlapi.Fence
	// ConnectionTimeout is zookeeper.connection.timeout.ms.
	ConnectionTimeout time.Duration
}

// maxSessionWaits limits how often the wait for an earlier session starts over after an outage.
const maxSessionWaits = 4

// registerAtStart is register for Join, which repeats it after a timeout.
func (m *Member) registerAtStart(ctx context.Context) error {
	if !m.registering {
		return m.register(ctx)
	}
	own, err := m.ownsRegistration(ctx)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	if !own {
		return m.register(ctx)
	}
	m.registration.Prepare = nil // it has succeeded, because the node is written after it
	if created := m.registration.Created; created != nil {
		created(ctx)
	}
	return m.finishRegistration(ctx, nil)
}

// register creates the broker's node. It waits for an earlier session of this broker to expire.
func (m *Member) register(ctx context.Context) error {
	for n := 1; ; n++ {
		reconnected := m.tree.Reconnected()
		err := m.registerOnce(ctx)
		if !errors.Is(err, controller.ErrRegistered) || n == maxSessionWaits || !m.wasDisconnected(ctx, reconnected) {
			return err
		}
		m.logger.Info("the metadata was unreachable, so the older session has its whole timeout again: waiting once more")
	}
}

func (m *Member) registerOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, longestExpiry(m.tree.SessionTimeout()))
	defer cancel()
	// The tool that moves the metadata marks it first and then looks for brokers, so the mark is checked both before
	// and after registering.
	if err := m.registration.CheckNotMoved(ctx); err != nil {
		return err
	}
	endpoints := m.registration.Endpoints()
	m.registering = true
	if err := m.createNode(ctx, endpoints); err != nil {
		return err
	}
	if created := m.registration.Created; created != nil {
		created(ctx)
	}
	return m.finishRegistration(ctx, endpoints)
}

// finishRegistration follows the creation of the broker's node, with the endpoints that it is known to have.
func (m *Member) finishRegistration(ctx context.Context, endpoints []meta.Endpoint) error {
	path := meta.BrokerPath(m.nodeID)
	if err := m.registration.CheckNotMoved(ctx); err != nil {
		if e := m.tree.Multi(ctx, meta.DeleteOp(path, meta.AnyVersion)); e != nil {
			return fmt.Errorf("%w; and broker %d stays registered: %w", err, m.nodeID, e)
		}
		return err
	}
	epoch, err := m.tree.Born(ctx, path)
	if err != nil {
		return err
	}
	m.registration.Fence.SetBrokerEpoch(epoch)
	err = m.updateEndpoints(ctx, endpoints)
	m.registering = err != nil
	return err
}

// createNode prepares the broker, unless this process has been registered before, and registers it.
func (m *Member) createNode(ctx context.Context, endpoints []meta.Endpoint) error {
	prepare := m.registration.Prepare
	if prepare == nil {
		return m.control.Register(ctx, endpoints)
	}
	err := m.control.RegisterAfter(ctx, endpoints, func() error { return prepare(ctx) })
	if err == nil {
		m.registration.Prepare = nil
	}
	return err
}

// updateEndpoints registers a change of the listeners that came while the broker had no node to write it to.
func (m *Member) updateEndpoints(ctx context.Context, registered []meta.Endpoint) error {
	for {
		current := m.registration.Endpoints()
		if slices.Equal(current, registered) {
			return nil
		}
		if err := m.control.Readdress(ctx, current); err != nil {
			return err
		}
		registered = current
	}
}

// longestExpiry returns how long a silent session can last. ZooKeeper grants at least twice its tickTime (3 s by
// default) and expires sessions once a tick.
func longestExpiry(timeout time.Duration) time.Duration {
	return max(timeout, 6*time.Second)*3/2 + 2*time.Second
}

// reconnectNotice is how long the news of a reconnection may follow the response to a call that has waited for it.
const reconnectNotice = 500 * time.Millisecond

// wasDisconnected reports whether the client has reconnected. If the metadata is unreachable now, it waits for it as
// long as at the start.
func (m *Member) wasDisconnected(ctx context.Context, reconnected <-chan struct{}) bool {
	select {
	case <-reconnected:
		return true
	default:
	}
	wait := m.registration.ConnectionTimeout
	if _, _, err := m.tree.Get(ctx, meta.BrokersPath); err == nil {
		wait = reconnectNotice
	}
	select {
	case <-reconnected:
		return true
	case <-time.After(wait):
	case <-ctx.Done():
	}
	return false
}

// stayRegistered creates the broker's node again if it is gone. If another process has created it, that process is the
// broker now, and this one resigns.
func (m *Member) stayRegistered(ctx context.Context) error {
	own, err := m.ownsRegistration(ctx)
	if err == nil && !own {
		m.resign()
		return fmt.Errorf("%w: another process has registered as broker %d, and this one leads nothing until that ends; "+
			"give one of the two another broker.id, and a log directory of its own", controller.ErrRegistered, m.nodeID)
	}
	switch {
	case errors.Is(err, meta.ErrNoNode):
		err = m.register(ctx)
	case err == nil && m.registering: // the write has timed out, and was made all the same
		err = m.finishRegistration(ctx, nil)
	default:
		return err
	}
	if err == nil {
		m.logger.Info("registered again")
	}
	return err
}

// ownsRegistration reports whether the broker's node belongs to the current session.
func (m *Member) ownsRegistration(ctx context.Context) (bool, error) {
	path := meta.BrokerPath(m.nodeID)
	if own, err := m.tree.Owns(ctx, path); own || err != nil && !errors.Is(err, meta.ErrNoNode) {
		return own, err
	}
	// A lagging copy may still have the node of the previous session, or lack that of a write that has timed out.
	if err := m.tree.Sync(ctx); err != nil {
		return false, err
	}
	return m.tree.Owns(ctx, path)
}

// resign gives up the controller role and all partitions. The controller gives them back after the next registration.
func (m *Member) resign() {
	m.control.Resign()
	m.active.Deactivate()
	defer m.replicas.Locks().LockAll()()
	for _, t := range m.replicas.Catalog().All() {
		for _, p := range t.Partitions() {
			m.replicas.Deactivate(p)
		}
	}
}
