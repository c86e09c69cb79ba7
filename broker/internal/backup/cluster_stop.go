package backup

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/relay"
	"gregor/internal/limits/backoff"
)

// A moment needs a majority of the quorum, and all leaders. So nodes that stop together wait for each other's last
// flush, and the node whose stop ends the majority has the others refuse writes before its own.

const (
	phaseQuestion relay.Question[struct{}, int32]    = "backup.phase"
	holdQuestion  relay.Question[struct{}, struct{}] = "backup.hold"
)

// The phases of a node.
const (
	serving int32 = iota
	flushing
	flushed
)

const (
	// maxHold is how long a node waits for its own stop or a majority. It then takes writes again, as it would after
	// a crash of the others.
	maxHold       = time.Minute
	phaseInterval = 100 * time.Millisecond
)

// phases is what the brokers have answered.
type phases struct {
	running, serving []int32
	anyFlushing      bool
}

func (s *Service) answerPhase(context.Context, struct{}) (int32, error) { return s.phase.Load(), nil }

func (s *Service) askForPhases(ctx context.Context) (all phases) {
	replies, silent, _ := relay.AskAll(ctx, s.config.Asking.Self(), phaseQuestion, struct{}{}) // a flush names a denial
	for _, other := range silent {
		if other.Unsupported {
			replies = append(replies, relay.Reply[int32]{Broker: other.Broker, Value: serving})
		}
	}
	for _, reply := range replies {
		all.running = append(all.running, reply.Broker)
		all.anyFlushing = all.anyFlushing || reply.Value == flushing
		if reply.Value == serving {
			all.serving = append(all.serving, reply.Broker)
		}
	}
	return all
}

// isMajority reports whether some brokers can have a controller without the others.
func (s *Service) isMajority(brokers []int32) bool {
	if s.config.Voters == nil {
		return len(brokers) > 0
	}
	voters, present := s.config.Voters(), 0
	for _, id := range voters {
		if slices.Contains(brokers, id) {
			present++
		}
	}
	return present > len(voters)/2
}

func (s *Service) lacksMajority(ctx context.Context) bool {
	return s.config.Voters != nil && !s.isMajority(s.askForPhases(ctx).running)
}

// prepareClusterStop has all nodes refuse writes if those that stop take the majority with them.
func (s *Service) prepareClusterStop(ctx context.Context) phases {
	all := s.askForPhases(ctx)
	if s.isMajority(all.running) && !s.isMajority(all.serving) && s.isContinuous() {
		// A node that misses this finds out at its own stop what the backup lacks.
		_, _, _ = relay.AskAll(ctx, s.config.Asking.Self(), holdQuestion, struct{}{})
	}
	return all
}

func (s *Service) awaitOtherFlushes(ctx context.Context) {
	s.phase.Store(flushed)
	ctx, cancel := withHalfOfTheTime(ctx)
	defer cancel()
	for ctx.Err() == nil && s.askForPhases(ctx).anyFlushing {
		_ = backoff.Sleep(ctx, phaseInterval)
	}
}

func (s *Service) answerHold(context.Context, struct{}) (struct{}, error) {
	s.writes.hold()
	return struct{}{}, nil
}

// releaseHolds ends each hold when a majority serves again, or after maxHold.
func (s *Service) releaseHolds(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.writes.holds:
		}
		deadline := time.Now().Add(maxHold)
		for time.Now().Before(deadline) && !s.isMajority(s.askForPhases(ctx).serving) {
			if backoff.Sleep(ctx, phaseInterval) != nil {
				return
			}
		}
		s.writes.release()
	}
}

// writeGate refuses the writes of clients during a hold, and for good once it is closed.
type writeGate struct {
	refuse func(bool)
	holds  chan struct{} // has room for one

	mu           sync.Mutex
	held, closed bool
}

func (g *writeGate) hold() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.held {
		g.held = true
		g.refuse(true)
		g.holds <- struct{}{}
	}
}

func (g *writeGate) release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.held = false
	g.refuse(g.closed)
}

func (g *writeGate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	g.refuse(true)
}

func (g *writeGate) isHeld() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.held
}
