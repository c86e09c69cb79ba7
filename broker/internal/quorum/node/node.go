package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/quorum/transport"
	"gregor/internal/invariants"
	"gregor/internal/meta"
)

const (
	defaultElectionTimeout   = 500 * time.Millisecond
	defaultSessionTimeout    = 2 * time.Second
	defaultSnapshotThreshold = 512
)

// Config is what a Node uses.
type Config struct {
	// Store belongs to the node from Start on. The node closes it, also if Start fails.
	Store   *store.Store
	Network rpc.Network
	// Mux gets the store's identity, and the node's handlers until the node stops.
	Mux *rpc.Mux
	// Address is the advertised host:port.
	Address string
	// ElectionTimeout is how long a follower bears a silent leader. The default is 500 ms.
	ElectionTimeout time.Duration
	// SessionTimeout is how long the leader bears a silent node. The default is 2 s.
	SessionTimeout time.Duration
	// SnapshotThreshold is the number of entries after which the log is compacted. The default is 512.
	SnapshotThreshold uint64
	// VoteFloor is the last entry that a candidate needs for this node's vote, if its own log may have lost entries.
	VoteFloor rpc.Position
	// Disks, which may be nil, watches the writes of the log.
	Disks  *diskwatch.FS
	Logger *slog.Logger
}

// Node is a running server of a quorum. It implements metatree.Tree.
type Node struct {
	config      Config
	identity    store.Identity
	incarnation uint64 // tells the sessions of this start from those of earlier ones
	logger      *slog.Logger
	machine     *state.Machine
	log         *watchedLog
	transport   *transport.Transport
	raft        *raft.Raft
	started     chan struct{} // closed once raft is set
	committed   chan struct{} // has a value after an entry was applied
	writes      sequencer

	ctx         context.Context // ends when the node stops, with the reason as its cause
	cancel      context.CancelCauseFunc
	leaving     atomic.Bool // the session is to end for good
	handingOver atomic.Bool // TransferLeadership is running
	running     sync.WaitGroup
	stopOnce    sync.Once
	stopErr     error

	mu            sync.Mutex
	session       uint64 // the session that expired belongs to, or 0
	expired       chan struct{}
	reconnected   chan struct{}
	changed       chan struct{}
	leadership    context.Context // ends when the leader changes
	endLeadership context.CancelFunc
	heard         map[rpc.Member]bool // who has sent a heartbeat since the leader's last tick
	futures       int                 // goroutines that wait for a future of raft
	futureDone    chan struct{}       // has a value after one of them has ended
}

// Start starts a node and returns at once. A node that is not a member yet waits for the leader to add it.
func Start(c Config) (*Node, error) {
	c.ElectionTimeout = cmp.Or(c.ElectionTimeout, defaultElectionTimeout)
	c.SessionTimeout = cmp.Or(c.SessionTimeout, defaultSessionTimeout)
	c.SnapshotThreshold = cmp.Or(c.SnapshotThreshold,
		invariants.Threshold[uint64]("raft-snapshot", defaultSnapshotThreshold, 8))
	c.Network = &paddedNetwork{Network: c.Network}
	n := &Node{
		config: c, identity: c.Store.Identity, incarnation: rand.Uint64(), machine: state.New(),
		logger:  cmp.Or(c.Logger, slog.New(slog.DiscardHandler)),
		started: make(chan struct{}), committed: make(chan struct{}, 1), futureDone: make(chan struct{}, 1),
		expired: make(chan struct{}), reconnected: make(chan struct{}), changed: make(chan struct{}),
		heard: map[rpc.Member]bool{},
	}
	n.ctx, n.cancel = context.WithCancelCause(context.Background())
	n.leadership, n.endLeadership = context.WithCancel(n.ctx)
	n.log = &watchedLog{
		LogStore: c.Store.Log, limit: 6 * c.ElectionTimeout, disks: c.Disks, stopped: n.ctx.Done(), annotate: n.annotate,
	}
	c.Mux.SetIdentity(n.Quorum(), n.Self())
	n.transport = transport.New(transport.Config{
		Quorum: n.Quorum(), Self: n.Self(), Address: c.Address, Network: c.Network, Mux: c.Mux,
		ElectionTimeout: c.ElectionTimeout, Replicates: n.replicates, LogProblem: n.logProblem,
		Log: transportLog{n}, VoteFloor: c.VoteFloor, AnyVoter: n.anyVoter,
	})
	if err := n.startRaft(); err != nil {
		n.cancel(err)
		return nil, errors.Join(fmt.Errorf("starting the quorum: %w", err), n.transport.Close(), c.Store.Close())
	}
	n.transport.Listen()
	c.Mux.Handle(rpc.Propose, n.servePropose)
	c.Mux.Handle(rpc.Heartbeat, n.serveHeartbeat)
	c.Mux.Handle(rpc.Ping, n.servePing)
	c.Mux.Handle(rpc.Contacts, n.serveContacts)
	for _, run := range []func(){n.followRaft, n.keepSession, n.sendHeartbeats, n.announceCommits, n.expireSessions} {
		n.running.Go(run)
	}
	return n, nil
}

func (n *Node) startRaft() error {
	timeout := n.config.ElectionTimeout
	machine := &fsm{node: n}
	r, err := raft.NewRaft(&raft.Config{
		ProtocolVersion:    raft.ProtocolVersionMax,
		LocalID:            serverID(n.Self()),
		HeartbeatTimeout:   timeout + 1,
		ElectionTimeout:    timeout + 1,
		LeaderLeaseTimeout: timeout,
		CommitTimeout:      timeout, // announceCommits makes a short one needless
		MaxAppendEntries:   64,
		SnapshotInterval:   10 * timeout,
		SnapshotThreshold:  n.config.SnapshotThreshold,
		TrailingLogs:       n.config.SnapshotThreshold / 4,
		NoLegacyTelemetry:  true,
		Logger:             newRaftLogger(n.logger),
	}, machine, n.log, n.config.Store.Stable, n.config.Store.Snapshots, n.transport)
	if err != nil {
		return errors.Join(err, machine.restoreErr)
	}
	n.raft = r
	close(n.started)
	// Lowering the timeout makes raft stand for election now. A sole voter wins, and pre-vote protects a live leader.
	reloaded := r.ReloadableConfig()
	reloaded.HeartbeatTimeout, reloaded.ElectionTimeout = timeout, timeout
	if err := r.ReloadConfig(reloaded); err != nil {
		return errors.Join(err, r.Shutdown().Error())
	}
	return nil
}

// Self returns the member that this node is.
func (n *Node) Self() rpc.Member { return n.identity.Self }

// Quorum returns the quorum that this node belongs to.
func (n *Node) Quorum() rpc.Quorum { return n.identity.Quorum }

// Done is closed when the node has been closed or has failed. A node that has failed still needs Close.
func (n *Node) Done() <-chan struct{} { return n.ctx.Done() }

// Err returns nil while the node runs, and then meta.ErrClosed or the failure.
func (n *Node) Err() error { return context.Cause(n.ctx) }

// Close ends the session, hands over the leadership and stops the node. The first two are given up after a few
// election timeouts.
func (n *Node) Close() error {
	if !n.leaving.Swap(true) {
		n.endOwnSession()
		n.resign()
	}
	return n.Abandon()
}

// Abandon stops the node without telling the others, as if its process had been killed.
func (n *Node) Abandon() error {
	n.stopOnce.Do(func() {
		n.cancel(meta.ErrClosed)
		n.machine.Close()
		n.disconnect()
		n.drainFutures()
		n.stopErr = n.raft.Shutdown().Error()
		n.running.Wait()
		n.stopErr = errors.Join(n.stopErr, n.config.Store.Close())
	})
	return n.stopErr
}

// Fail takes the node out of the quorum for good. Its copy of the tree can still be read.
func (n *Node) Fail(err error) {
	if n.Err() != nil {
		return
	}
	n.logger.Error("this node has stopped taking part in the quorum", "error", err)
	n.cancel(err)
	n.disconnect()
}

func (n *Node) disconnect() {
	for _, kind := range []rpc.Kind{rpc.Propose, rpc.Heartbeat, rpc.Ping, rpc.Contacts} {
		n.config.Mux.Handle(kind, nil)
	}
	_ = n.transport.Close() // never fails
}

// bound returns a context that also ends after a time, and when other does.
func bound(ctx, other context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	stop := context.AfterFunc(other, cancel)
	return ctx, func() { stop(); cancel() }
}

// notify puts a value into a channel of capacity one, unless it has one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
