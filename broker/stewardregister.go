package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/controller"
	"gregor/broker/meta"
)

// The broker's place in the cluster: its ephemeral node in /brokers/ids.

// mostWaits is how often the wait for an earlier session is made, should ZooKeeper be away each time.
const mostWaits = 4

// register makes the broker's node. An earlier session of this broker is waited for.
func (s *steward) register(ctx context.Context) error {
	for n := 1; ; n++ {
		back := s.tree.Reconnected()
		err := s.registerOnce(ctx)
		if !errors.Is(err, controller.ErrRegistered) || n == mostWaits || !s.wasAway(ctx, back) {
			return err
		}
		s.logger.Info("ZooKeeper was away meanwhile and gives the older session its whole time again: waiting once more")
	}
}

func (s *steward) registerOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, sessionEnds(s.tree.SessionTimeout()))
	defer cancel()
	if err := s.registerUnlessMoved(ctx); err != nil {
		return err
	}
	epoch, err := s.tree.Born(ctx, meta.BrokerPath(s.b.nodeID))
	if err == nil {
		s.b.brokerEpoch.Store(epoch)
	}
	return err
}

// sessionEnds is how long after its last sign of life a session is surely gone. ZooKeeper makes it twice its tickTime (3 s unless set) at least, and looks
// for the dead once in a tick.
func sessionEnds(timeout time.Duration) time.Duration {
	return max(timeout, 6*time.Second)*3/2 + 2*time.Second
}

// wasAway says whether there was another connection since. When ZooKeeper is away now, it is waited for as at the start.
func (s *steward) wasAway(ctx context.Context, back <-chan struct{}) bool {
	select {
	case <-back:
		return true
	default:
	}
	if _, _, err := s.tree.Get(ctx, meta.BrokersPath); err == nil {
		return false
	}
	select {
	case <-back:
		return true
	case <-time.After(s.b.conf.ZooKeeper.ConnectionTimeout):
	case <-ctx.Done():
	}
	return false
}

// stayRegistered makes the broker's node again when it went. When another process has made it, that is the broker now, and this one leads nothing.
func (s *steward) stayRegistered(ctx context.Context) error {
	own, err := s.ownsPlace(ctx)
	if err == nil && !own {
		s.standBack()
		return fmt.Errorf("%w: another process has registered as broker %d, and this one leads nothing until that ends; give one of the two another broker.id, and a log directory of its own",
			controller.ErrRegistered, s.b.nodeID)
	}
	if !isNoNode(err) {
		return err
	}
	if err := s.register(ctx); err != nil {
		return err
	}
	s.logger.Info("registered again")
	return nil
}

// ownsPlace says whether the broker's node is of this session. A server that lags behind may still have that of the one before.
func (s *steward) ownsPlace(ctx context.Context) (bool, error) {
	path := meta.BrokerPath(s.b.nodeID)
	own, err := s.tree.Owns(ctx, path)
	if own || err != nil {
		return own, err
	}
	if err := s.tree.Sync(ctx); err != nil {
		return false, err
	}
	return s.tree.Owns(ctx, path)
}

// standBack gives up the seat and all partitions. The controller gives them back when this broker has registered again.
func (s *steward) standBack() {
	b := s.b
	b.control.Resign()
	b.admin.Lock()
	defer b.admin.Unlock()
	s.leaveSeat()
	for _, t := range b.catalog.All() {
		for _, p := range t.Partitions() {
			b.replicas.StopLeading(p)
		}
	}
}
