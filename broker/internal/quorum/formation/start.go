package formation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/quorum/route"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

const (
	// requestTimeout bounds a request to the leader, which may have to ask two nodes and commit three entries.
	requestTimeout = 15 * time.Second
	// resumeTimeout bounds each question of a member that needs no answer to resume. The others may need its vote, and
	// it asks again once it runs.
	resumeTimeout = time.Second
	// lingerPeriod is how long a node that refuses still answers, so that the other nodes learn of the problem too.
	lingerPeriod = 3 * maxInterval
)

// Config says who a node is and where it looks for the others.
type Config struct {
	Nodes   []string // the list, sorted
	Address string   // this node's entry; see FindSelf
	NodeID  int32    // -1 if it is not configured

	// The caller has locked the directories. MetadataDir holds the quorum directory and the embedded metadata, which
	// must not be open.
	FS          vfs.FS
	LogDirs     []string
	MetadataDir string
	Disks       *diskwatch.FS // may be nil

	Network rpc.Network
	Mux     *rpc.Mux
	// Listeners is told what the node learns of the others, for Network to use.
	Listeners *route.Listeners

	ElectionTimeout, SessionTimeout time.Duration

	Logger *slog.Logger
	// Waiting, if not nil, is told why Start has not returned yet.
	Waiting func(reason string)
	// Separating, if not nil, makes the metadata of a copied cluster give up what belongs to the original. It is called
	// at least once, on the leader, before any node's Start returns.
	Separating func(context.Context, meta.Tree) error
	// CheckNew, if not nil, may refuse to form a cluster of empty nodes. Nothing has been written by then.
	CheckNew func(context.Context) error
	// TestHook gets the store before raft starts on it.
	TestHook testhook.Hook
}

// starter is the state of one Start. Once raft runs, it belongs to the goroutine of the Member.
type starter struct {
	Config
	greeter  greeter
	progress *progress
	fence    *route.Fence // is also Network

	answers   []answer     // of the last round
	directory string       // of the member that it applies as; the same in every attempt
	store     *store.Store // the quorum directory, until the node takes it over
	frozen    error        // why that cannot be opened
	damaged   *damage
	diverged  error
	floor     rpc.Position // see decision
	former    []rpc.Server // the configuration with which it has resumed
	discarded bool
	confirmed bool // the leader has said that it is a member, at this address
	isNew     bool // its member was created by this Start
	caughtUp  bool // its start has ended

	checkedNew bool  // CheckNew has been called
	refusedNew error // its result
}

// Start returns once this node is a member of a quorum, has a session and has caught up. It waits for as long as
// other nodes can still make that possible.
func Start(ctx context.Context, c Config) (*Member, error) {
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	fence := route.NewFence(c.Network, c.Nodes)
	c.Network = fence
	s := &starter{Config: c, fence: fence, progress: newProgress(c.Logger, c.Waiting), directory: newID()}
	s.greeter.listeners, s.greeter.detours = c.Listeners, route.NewDetours(c.Network)
	defer s.closeStore()
	if err := s.inspect(ctx); err != nil {
		return nil, err
	}
	c.Mux.Handle(rpc.Hello, s.greeter.serve)
	m, err := s.start(ctx)
	if err != nil {
		c.Mux.Handle(rpc.Hello, nil)
	}
	return m, err
}

func (s *starter) start(ctx context.Context) (*Member, error) {
	for {
		if err := s.form(ctx); err != nil {
			return nil, err
		}
		if m, err := s.run(ctx); errors.Is(err, rpc.ErrDiverged) {
			s.diverged = err // the node waits, so that its health check can say why
		} else if !errors.Is(err, errMustJoin) {
			return m, err
		}
	}
}

// form returns once the quorum directory is one that this node may run on.
func (s *starter) form(ctx context.Context) error {
	for {
		helloLimit, checkInLimit := helloTimeout, requestTimeout
		self := s.greeter.current()
		if self.inQuorum() && !self.moved() && !self.Copied && !s.discarded && s.frozen == nil {
			helloLimit = resumeTimeout
		}
		if self.Copied && self.listsOnlyNewAddresses() {
			s.fence.Close()
		}
		now := s.look(ctx, helloLimit)
		if ctx.Err() != nil {
			return s.interrupted(ctx)
		}
		if self.listsOnlyNewAddresses() && now.originalAnswers() {
			s.diverged = nil // the original's leader is not this node's
			s.greeter.update(func(h *hello) { h.Copied, h.Diverged = true, "" })
			continue
		}
		if now.allEmpty() && s.CheckNew != nil && !s.checkedNew {
			s.refusedNew = s.CheckNew(ctx)
			s.checkedNew = true
			continue // the others may have founded the cluster meanwhile, and so have caused the refusal
		}
		if now.allEmpty() && s.refusedNew != nil {
			_ = backoff.Sleep(ctx, lingerPeriod)
			return s.refusedNew
		}
		needsAnswer := now.unproven()
		if !needsAnswer {
			checkInLimit = resumeTimeout
		}
		d := decide(now)
		s.greeter.update(func(h *hello) { h.Founding = d.action == announce || d.action == found })
		var err error
		switch d.action {
		case announce:
			continue
		case refuse:
			_ = backoff.Sleep(ctx, lingerPeriod)
			return errors.New(d.reason)
		case found:
			return s.found(ctx, d.quorum, now.founderID())
		case join:
			var member rpc.Member
			if member, err = s.apply(ctx, d, now); err == nil {
				return s.becomeJoiner(store.Identity{Quorum: d.quorum, Self: member})
			}
		case resume:
			err = s.checkIn(ctx, d, now.self, checkInLimit)
			if s.discarded {
				continue
			}
			if err == nil || !errors.Is(err, rpc.ErrRejected) && !needsAnswer {
				s.floor = d.floor
				s.former = self.Servers
				s.greeter.update(func(h *hello) { h.Unproven = d.floor != rpc.Position{} })
				if d.separate {
					s.fence.Close()
				}
				return nil
			}
		}
		if errors.Is(err, rpc.ErrRejected) {
			return err
		}
		if err != nil {
			d = notAccepted(d.leader, err)
		}
		s.progress.report(d)
		if s.progress.pause(ctx) != nil {
			return s.interrupted(ctx)
		}
	}
}

func (s *starter) interrupted(ctx context.Context) error {
	if s.progress.reason == "" {
		return ctx.Err()
	}
	return fmt.Errorf("%w: %s", ctx.Err(), s.progress.reason)
}

// look asks the listed nodes, and the members that this node knows of.
func (s *starter) look(ctx context.Context, limit time.Duration) situation {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	now := situation{
		self: s.greeter.current(), previous: s.answers, discarded: s.discarded, frozen: s.frozen,
		damaged: s.damaged,
	}
	addresses := slices.Concat(s.Nodes, s.greeter.fellows(), now.self.contacts(!s.caughtUp))
	slices.Sort(addresses)
	s.answers = askAll(ctx, s.Network, now.self, slices.Compact(addresses))
	now.answers = s.answers
	s.greeter.learnRoutes(now.self, s.answers)
	s.diverged = cmp.Or(s.diverged, now.checkLeader())
	if now.diverged = s.diverged; s.diverged != nil {
		s.greeter.update(func(h *hello) { h.Diverged = s.diverged.Error() })
	}
	return now
}

func (s *starter) found(ctx context.Context, q rpc.Quorum, nodeID int32) error {
	machine, err := s.seed(ctx)
	if err != nil {
		return err
	}
	q.Cluster, q.Founder = cmp.Or(q.Cluster, newID()), s.directory
	id := store.Identity{Quorum: q, Self: rpc.Member{Node: nodeID, Directory: s.directory}}
	if err := s.setAside(); err != nil {
		return err
	}
	if err := store.CreateFounder(s.MetadataDir, id, s.Address, machine); err != nil {
		return err
	}
	s.Logger.Info("founded the quorum of the cluster", "cluster", q.Cluster, "node", nodeID,
		"topics", s.greeter.current().Topics)
	s.become(id)
	s.greeter.update(func(h *hello) { h.Users = false }) // the quorum has them
	return s.markMoved(ctx)
}

func (s *starter) apply(ctx context.Context, d decision, now situation) (rpc.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return s.leader(d).Apply(ctx, roster.Application{
		Process: now.self.Process, Address: s.Address, Listener: now.self.Listener,
		Directory: s.directory, Node: now.self.Node,
		Position: Position(s.Nodes, s.Address), Reserved: now.reservedIDs(), Used: now.self.Cluster != "",
	})
}

func (s *starter) becomeJoiner(id store.Identity) error {
	if err := s.setAside(); err != nil {
		return err
	}
	if err := store.CreateJoiner(s.MetadataDir, id); err != nil {
		return err
	}
	s.Logger.Info("joined the quorum of the cluster", "cluster", id.Quorum.Cluster, "node", id.Self.Node)
	s.become(id)
	return nil
}

// become records that the quorum directory is now that of a new member.
func (s *starter) become(id store.Identity) {
	s.directory, s.frozen, s.discarded, s.confirmed, s.isNew = newID(), nil, false, true, true
	s.damaged, s.diverged, s.floor = nil, nil, rpc.Position{}
	s.greeter.update(func(h *hello) {
		h.Quorum, h.Member, h.Node, h.Cluster = id.Quorum, id.Self, id.Self.Node, id.Quorum.Cluster
		h.Servers, h.Metadata, h.Founding = nil, false, false
		h.Copied, h.Unproven, h.History, h.Diverged = false, false, rpc.History{}, ""
	})
}

// checkIn asks the leader, if there is one, whether this node is the member that it takes itself for.
func (s *starter) checkIn(ctx context.Context, d decision, self hello, limit time.Duration) error {
	if d.leader == (rpc.Server{}) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	request := roster.CheckIn{Process: self.Process, Address: s.Address, Listener: self.Listener, Member: self.Member}
	if !self.Running && s.store != nil {
		request.LastIndex, request.Stopped = s.store.LastIndex, true
	}
	standing, err := s.leader(d).CheckIn(ctx, request)
	switch {
	case standing == roster.Replaced:
		s.discarded = true
		s.Logger.Warn("another data directory has taken this node's place in the quorum", "node", self.Node)
	case standing == roster.Current && (!self.Copied || self.Running):
		s.confirmed = true
	case standing == roster.Current, standing == roster.Behind:
		s.discarded = true
		s.Logger.Warn("the quorum's log on this node is a copy, or lacks entries that it once had, as after a restore "+
			"from a backup; joining as a new member", "node", self.Node)
	}
	return err
}

func (s *starter) leader(d decision) roster.Leader {
	return roster.Leader{Network: s.Network, Quorum: d.quorum, Server: d.leader}
}
