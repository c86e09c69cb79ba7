package broker

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/broker/controller"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/loglimit"
	"gregor/broker/meta"
	"gregor/broker/peers"
)

// lookAgain is how long after a failure the steward looks again.
const lookAgain = time.Second

// steward keeps a broker in step with a shared tree: it registers the broker, again when its session ended, stands for election, does the controller's
// work while it has the seat, and follows changes of configurations that others made.
//
// Everything is done by looking: a change of a node only says which part of the tree is to be read again, by one goroutine, and compared with what the
// broker knows. A look may come too often, and after a failure it comes again; it is never missed, since a watch is set before the first look.
type steward struct {
	b       *Broker
	tree    sharedTree
	logger  *slog.Logger
	ctx     context.Context // ended by close
	end     context.CancelFunc
	running sync.WaitGroup
	failing loglimit.Limiter

	mu      sync.Mutex // a leaf
	dirty   map[string]bool
	removed []removedReplicas // deletions that other brokers have done
	// unusable are replicas that other brokers answered they cannot use.
	unusable []lostReplica
	wake     chan struct{} // capacity 1

	// seat is what the controller's work needs, nil without the seat. Guarded by Broker.admin, changed by the goroutine only.
	seat *seat
}

func newSteward(b *Broker, tree sharedTree) *steward {
	ctx, end := context.WithCancel(context.Background())
	return &steward{b: b, tree: tree, logger: b.logger, ctx: ctx, end: end, dirty: map[string]bool{}, wake: make(chan struct{}, 1)}
}

// start registers the broker and takes part in the election. When it returns, the broker is what it is to be for now: controller, or a broker that waits
// for the controller's word.
func (s *steward) start(ctx context.Context) error {
	expired := s.tree.Expired()
	if err := s.begin(ctx); err != nil {
		return err
	}
	s.running.Go(func() { s.run(expired) })
	return nil
}

func (s *steward) begin(ctx context.Context) error {
	if err := s.b.checkClusterListeners(ctx); err != nil {
		return err
	}
	if err := s.register(ctx); err != nil {
		return err
	}
	for _, path := range []string{meta.ControllerPath, meta.ControllerEpochPath, meta.ConfigChangesPath, meta.BrokerPath(s.b.nodeID), featureTree} {
		if err := s.watch(s.ctx, path); err != nil {
			return err
		}
	}
	if err := s.followConfigs(ctx); err != nil {
		return err
	}
	if err := s.standForElection(ctx); err != nil {
		return err
	}
	s.look(featureTree) // it was read before it was watched
	return nil
}

// close ends the goroutines. The registration and the seat end with the tree.
func (s *steward) close() {
	s.mu.Lock()
	s.end()
	s.mu.Unlock()
	s.running.Wait()
	s.b.admin.Lock()
	defer s.b.admin.Unlock()
	s.leaveSeat()
}

// watch has a path looked at after each change, until the context ends.
func (s *steward) watch(ctx context.Context, path string) error {
	events, err := s.tree.Watch(ctx, path)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return s.ctx.Err() // close waits for those that run already
	}
	s.running.Go(func() {
		for range events {
			s.look(path)
		}
	})
	return nil
}

// look asks for a look at some paths.
func (s *steward) look(paths ...string) {
	s.mu.Lock()
	for _, path := range paths {
		s.dirty[path] = true
	}
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// asked takes the paths that are to be looked at, the election first.
func (s *steward) asked() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	paths := make([]string, 0, len(s.dirty))
	for path := range s.dirty {
		paths = append(paths, path)
	}
	clear(s.dirty)
	slices.SortFunc(paths, func(a, b string) int {
		if a == b {
			return 0
		}
		if a == meta.ControllerPath || b != meta.ControllerPath && a < b {
			return -1
		}
		return 1
	})
	return paths
}

func (s *steward) run(expired <-chan struct{}) {
	again := time.NewTimer(lookAgain)
	defer again.Stop()
	var failed []string // to be looked at again; others are not kept waiting
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-expired:
			expired = s.tree.Expired()
			s.beginAgain()
		case <-s.wake:
		case <-again.C:
			s.look(failed...)
			failed = nil
		}
		for _, path := range s.asked() {
			if err := s.lookAt(path); err != nil && s.ctx.Err() == nil {
				if s.failing.Allow() {
					s.logger.Warn("change of the metadata could not be followed and is tried again", "node", path, "error", err)
				}
				if failed == nil {
					again.Reset(lookAgain)
				}
				failed = append(failed, path)
			}
		}
	}
}

// beginAgain is what follows the end of a session: the nodes of this broker are gone, the seat with them, and what was watched may have changed.
func (s *steward) beginAgain() {
	s.logger.Warn("the session with ZooKeeper has ended; clients are served on, and the broker registers again")
	s.b.control.Resign()
	s.look(meta.ControllerPath, meta.ConfigChangesPath, meta.BrokerPath(s.b.nodeID))
	s.b.configFollower.Reset()
}

// lookAt reads one part of the tree and does what follows from it.
func (s *steward) lookAt(path string) error {
	ctx := s.ctx
	switch path {
	case meta.ControllerPath, meta.ControllerEpochPath:
		return s.standForElection(ctx)
	case meta.ConfigChangesPath:
		return s.followConfigs(ctx)
	case meta.BrokerPath(s.b.nodeID):
		err := s.stayRegistered(ctx)
		if err == nil {
			s.look(meta.BrokersPath) // it may have other addresses
		}
		return err
	case featureTree:
		return s.followFeatures(ctx)
	case ownLogs:
		return s.tellOfLostLog(ctx)
	}
	if !s.b.control.Seated() {
		return nil // of a seat that is lost
	}
	switch path {
	case meta.BrokersPath:
		return s.followBrokers(ctx)
	case meta.TopicsPath:
		return s.followTopics(ctx)
	case meta.DeleteTopicsPath:
		return s.followDeletions(ctx)
	case meta.ReassignmentPath:
		return s.followReassignments(ctx)
	case meta.PreferredElectionPath:
		return s.done(ctx, path)
	case meta.ISRChangesPath:
		return s.followISRChanges(ctx)
	case meta.LogDirEventsPath:
		return s.followLogDirs(ctx)
	case lostReplicas:
		return s.followLost(ctx)
	}
	if strings.HasPrefix(path, meta.BrokersPath+"/") {
		return s.followBrokers(ctx)
	}
	if name, ok := strings.CutPrefix(path, meta.TopicsPath+"/"); ok {
		return s.followTopic(ctx, name)
	}
	return nil
}

// standForElection takes the controller's seat if nobody has it, and begins or ends the controller's work.
func (s *steward) standForElection(ctx context.Context) error {
	c := s.b.control
	if err := s.stayRegistered(ctx); err != nil { // a controller that is not there would lead nothing
		return err
	}
	holder, err := c.Holder(ctx)
	if err != nil {
		return err
	}
	if holder != s.b.nodeID {
		c.Resign()
	}
	if err := c.CheckSeat(ctx); err != nil && !errors.Is(err, controller.ErrNotController) {
		return err
	}
	if !c.Seated() {
		if holder, err = c.Elect(ctx); err != nil {
			return err
		}
	}
	s.b.admin.Lock()
	defer s.b.admin.Unlock()
	if s.seat != nil && s.seat.epoch != c.Epoch() {
		s.leaveSeat()
		if holder != s.b.nodeID {
			s.logger.Info("another broker is the controller", "controller", holder)
		}
	}
	s.b.seeController(holder)
	if !c.Seated() {
		return s.dropDeleted(ctx)
	}
	if s.seat != nil {
		return nil
	}
	return s.takeSeat(ctx)
}

// peersOf is a view as package peers has it.
func peersOf(v *cluster.Snapshot) []peers.Broker {
	out := make([]peers.Broker, len(v.Brokers))
	for i, p := range v.Brokers {
		out[i] = peers.Broker{ID: p.ID, Epoch: p.Epoch, Endpoints: p.Node.Endpoints, Rack: p.Node.Rack}
	}
	return out
}
