package formation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
)

const (
	// A running node asks the others every watchInterval while it has no leader. A leader asks every leaderInterval,
	// to learn if the cluster has been recovered without it.
	watchInterval, leaderInterval = 500 * time.Millisecond, 5 * time.Second
	// votersTimeout is how long a new member waits for the quorum to have three voters.
	votersTimeout = 5 * time.Second
)

// errMustJoin is a member whose quorum directory has turned out to be out of date.
var errMustJoin = errors.New("start this node again, and it will join as a new member")

// Member is a running node of a quorum.
type Member struct {
	Identity store.Identity
	Node     *node.Node
	Roster   *roster.Roster

	mux      *rpc.Mux
	stop     context.CancelFunc
	stopped  chan struct{}
	failed   chan error
	diverged atomic.Pointer[map[int32]string] // what the absent members have said last
}

// Failed delivers one error if this node must not go on, for example because it has been removed.
func (m *Member) Failed() <-chan error { return m.failed }

// Close ends the node's session and hands over the leadership.
func (m *Member) Close() error { return m.close(m.Node.Close) }

// Abandon stops the node as a crash would.
func (m *Member) Abandon() error { return m.close(m.Node.Abandon) }

func (m *Member) close(closeNode func() error) error {
	m.stop()
	<-m.stopped
	if m.Roster != nil {
		m.Roster.Close()
	}
	defer m.mux.Handle(rpc.Hello, nil)
	return closeNode()
}

// run starts raft on the quorum directory, and waits until the node is ready.
func (s *starter) run(ctx context.Context) (*Member, error) {
	n, err := s.startNode()
	if err != nil {
		return nil, err
	}
	s.greeter.setNode(n)
	s.Listeners.Follow(n)
	starting, endStart := context.WithCancelCause(ctx)
	defer endStart(nil)
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	m := &Member{
		Identity: store.Identity{Quorum: n.Quorum(), Self: n.Self()}, Node: n,
		mux: s.Mux, stop: stop, stopped: make(chan struct{}), failed: make(chan error, 1),
	}
	isNew := s.isNew
	go func() {
		defer close(m.stopped)
		if err := s.watch(watching, starting, m); err != nil {
			m.failed <- err
			endStart(err)
		}
	}()
	if err = s.finish(starting, m, isNew); err == nil {
		return m, nil
	}
	if ctx.Err() == nil && starting.Err() != nil {
		err = context.Cause(starting)
	}
	_ = m.Abandon() // err says more
	s.greeter.setNode(nil)
	s.greeter.update(func(h *hello) { h.History = n.History() })
	s.Mux.Handle(rpc.Hello, s.greeter.serve)
	if ctx.Err() != nil {
		return nil, s.interrupted(ctx)
	}
	return nil, err
}

// finish does what is left once raft runs.
func (s *starter) finish(ctx context.Context, m *Member, isNew bool) error {
	if err := m.Node.WaitReady(ctx); err != nil {
		return err
	}
	if err := s.separate(ctx, m.Node); err != nil {
		return err
	}
	s.Listeners.CaughtUp()
	if err := s.skipIDs(ctx, m.Node); err != nil {
		return fmt.Errorf("skipping the ids that the original of this copy may have used: %w", err)
	}
	if err := store.MarkOriginal(s.MetadataDir); err != nil {
		s.Logger.Warn("cannot mark the quorum directory as the original; a restore from a backup may go unnoticed", "error", err)
	}
	s.greeter.update(func(h *hello) { h.Copied, h.Unproven = false, false })
	self := s.greeter.current()
	m.Roster = roster.Start(roster.Config{
		Node: m.Node, Mux: s.Mux, Process: self.Process, Logger: s.Logger,
		Listeners: s.Listeners, Detours: s.greeter.detours,
		Identify: func(ctx context.Context, address string) (roster.Occupant, error) {
			a := ask(ctx, s.Network, address, greeting{})
			return roster.Occupant{Process: a.Process, Member: a.Member}, a.err
		},
	})
	if err := ensureClusterID(ctx, m.Node, self.Cluster); err != nil {
		return err
	}
	disk := recovery.Disk{FS: s.FS, MetadataDir: s.MetadataDir, LogDirs: s.LogDirs}
	if err := recovery.KeepReplicas(ctx, disk, m.Node, self.Node, s.Logger); err != nil {
		return err
	}
	if !isNew {
		return nil
	}
	if self.Users {
		missing, err := s.usersNotIn(ctx, m.Node)
		if err != nil {
			return err
		}
		if len(missing) > 0 {
			s.Logger.Warn("users that were created on this node before it joined are not in the cluster; create them "+
				"again with gregor security user create", "users", missing)
		}
	}
	return awaitVoters(ctx, m.Node)
}

// skipIDs is for a copy that has resumed without a leader, as when a whole cluster is restored. No node may then know
// the newest ids. It must precede MarkOriginal, so that a crash cannot leave it out.
func (s *starter) skipIDs(ctx context.Context, tree meta.Tree) error {
	if !s.greeter.current().Copied || s.floor == (rpc.Position{}) {
		return nil
	}
	for {
		err := recovery.SkipIDs(ctx, tree)
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return err
		}
	}
}

// ensureClusterID gives the tree of a new quorum its root paths. Any node may be the first to get here.
func ensureClusterID(ctx context.Context, tree meta.Tree, id string) error {
	for {
		have, err := clusterID(ctx, tree)
		if err != nil || have != "" {
			return err
		}
		if err = metatree.MarkIfNew(ctx, tree); err == nil {
			_, err = controller.Open(ctx, tree, controller.Config{Shared: true, ClusterID: id})
		}
		if err == nil || errors.Is(err, meta.ErrClosed) || backoff.Sleep(ctx, maxInterval) != nil {
			return err
		}
	}
}

// awaitVoters delays the start of a new cluster until it can lose a node. It gives up after a while, because a
// quorum with fewer voters works too.
func awaitVoters(ctx context.Context, n *node.Node) error {
	timeout := time.After(votersTimeout)
	for {
		changed := n.Changed()
		voters := slices.DeleteFunc(n.Servers(), func(s rpc.Server) bool { return !s.Voter })
		if len(voters) >= MinNodes {
			return nil
		}
		select {
		case <-changed:
		case <-timeout:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// watch returns an error when the node must stop, and nil when ctx ends or the node has failed. Until starting ends,
// it reports why the node waits.
func (s *starter) watch(ctx, starting context.Context, m *Member) error {
	var conflicts loglimit.Limiter
	n, askedAbsent := m.Node, time.Now()
	for asked := time.Now(); backoff.Sleep(ctx, watchInterval) == nil && n.Err() == nil; {
		self := s.greeter.current()
		s.caughtUp = starting.Err() != nil
		hasLeader := self.Leader != rpc.Server{}
		settled := hasLeader && s.confirmed && starting.Err() != nil
		if settled && time.Since(askedAbsent) >= leaderInterval {
			s.askAbsent(ctx, m)
			askedAbsent = time.Now()
		}
		if settled && (!self.leads() || time.Since(asked) < leaderInterval) {
			continue
		}
		asked = time.Now()
		now := s.look(ctx, helloTimeout)
		d := decide(now)
		if d.action == refuse {
			return errors.New(d.reason)
		}
		if now.diverged != nil {
			n.Fail(now.diverged)
			return now.diverged
		}
		if d.action != resume {
			return fmt.Errorf("cluster %s has been recovered or imported on another node: %w", self.Cluster, errMustJoin)
		}
		if d.reason != "" && conflicts.Allow() {
			s.Logger.Warn("a listed node belongs to another quorum", "reason", d.reason)
		}
		if now.self.leads() {
			d.leader = rpc.Server{Member: self.Member, Address: s.Address}
		}
		why := now.whyNotReady(d)
		if !hasLeader || !s.confirmed {
			err := s.checkIn(ctx, d, now.self, requestTimeout)
			if errors.Is(err, rpc.ErrRejected) {
				return err
			}
			if err != nil && self.moved() {
				why = notAccepted(d.leader, err)
			}
		}
		if s.discarded {
			return fmt.Errorf("node %d has been replaced in the quorum: %w", self.Node, errMustJoin)
		}
		if starting.Err() == nil {
			s.progress.report(why)
		}
	}
	return nil
}
