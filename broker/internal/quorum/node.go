package quorum

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/quorum/discovery"
	"gregor/broker/internal/quorum/formation"
	"gregor/broker/internal/quorum/link"
	"gregor/broker/internal/quorum/route"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/wire"
)

// StepRecovering is reported as progress when the node has joined its quorum.
const StepRecovering = "recovering logs"

// Config has what a Node uses. All fields are required, except Gate.Mux, which the Node sets.
type Config struct {
	Gate link.GateConfig
	FS   *diskwatch.FS
	// Logger gets the log of the quorum.
	Logger *slog.Logger
	// Progress is told what the start waits for.
	Progress func(step string)
	// CheckSecrets refuses a single broker's metadata if it has secrets in the clear, which a cluster must not store.
	CheckSecrets func(context.Context, meta.Tree) error
	// Separating, CheckNew and TestHook are those of [formation.Config].
	Separating func(context.Context, meta.Tree) error
	CheckNew   func(context.Context) error
	TestHook   testhook.Hook
}

// Node is a broker's part of the quorum. The broker calls, in this order: New, Wrap, Start, SetAuthorizer,
// AwaitBrokers, and at the end Close. Close may also follow any of the others.
type Node struct {
	// Member is the running member of the quorum, and Dir the log directory that holds its data. Start sets them.
	*formation.Member
	Dir string

	config  Config
	gate    *link.Gate
	network *link.Network
	address config.Layer // what Start has found out, unless the settings say it
	leave   sync.Once

	discovery *discovery.Service // nil unless the list comes from KRaft's voters

	stop    context.CancelFunc // ends resignWhileExpired
	running sync.WaitGroup
}

// New returns a node that has not opened anything yet.
func New(c Config) *Node {
	c.Gate.Mux = new(rpc.Mux)
	return &Node{config: c, gate: link.NewGate(c.Gate), stop: func() {}}
}

// Wrap returns the configuration of a server that serves the quorum as well as the broker.
func (n *Node) Wrap(c wire.Config) wire.Config { return n.gate.Wrap(c) }

// SetAuthorizer applies the broker's ACLs to the messages of the quorum.
func (n *Node) SetAuthorizer(acls api.Authorizer) { n.gate.SetAuthorizer(acls) }

// Start listens for the other nodes, and waits until this one is a member with current metadata or ctx ends.
//
// The log directories are locked meanwhile. They are released on return, for the broker to open them; from then on
// the lock of the raft log keeps a second process out.
func (n *Node) Start(ctx context.Context, server *wire.Server) (err error) {
	if err := n.findVoters(ctx); err != nil {
		return err
	}
	conf, err := n.findAddress(ctx)
	if err != nil {
		return err
	}
	dirs, err := lockDirs(n.config.FS, conf, n.config.Logger)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			dirs.removeLoneLocks()
		}
		dirs.unlock()
	}()
	n.Dir = dirs.metadata.Dir
	listeners := route.NewListeners(conf.InterBrokerListener, conf.Cluster.Nodes)
	err = dirs.viewLocal(ctx, n.config.CheckSecrets, func(local meta.Tree, nodeID int32) error {
		listeners.Load(ctx, local)
		bound, err := n.gate.Listen(ctx, server, local, nodeID)
		if err == nil {
			warnOfLoopback(n.config.Logger, bound, conf.Cluster)
		}
		return err
	})
	if err != nil {
		return err
	}
	n.network = link.NewNetwork(func(ctx context.Context, address string) peers.Dialer {
		return n.config.Gate.Listeners.DialerOn(listeners.At(ctx, address), address, "gregor-quorum")
	})
	n.Member, err = formation.Start(ctx, formation.Config{
		Nodes:           conf.Cluster.Nodes,
		Address:         conf.Cluster.Address,
		NodeID:          conf.NodeID,
		FS:              n.config.FS,
		Disks:           n.config.FS,
		LogDirs:         conf.LogDirs,
		MetadataDir:     n.Dir,
		Network:         n.network,
		Mux:             n.config.Gate.Mux,
		Listeners:       listeners,
		ElectionTimeout: conf.Cluster.ElectionTimeout,
		SessionTimeout:  conf.Cluster.SessionTimeout,
		Separating:      n.config.Separating,
		CheckNew:        n.config.CheckNew,
		TestHook:        n.config.TestHook,
		Waiting:         n.config.Progress,
		Logger:          n.config.Logger,
	})
	if err != nil {
		return err
	}
	if conf.Protocol(conf.InterBrokerListener).TLS() {
		life, stop := context.WithCancel(context.WithoutCancel(ctx))
		n.stop = stop
		n.running.Go(func() { n.resignWhileExpired(life) })
	}
	n.config.Progress(StepRecovering)
	return n.gate.SeedLogin(ctx, n.Node)
}

// brokersWait bounds AwaitBrokers. It is shorter than the time for which the other nodes hold their clients.
const brokersWait = 3 * time.Second

// AwaitBrokers waits briefly until a new cluster has the brokers that its first topic needs. The nodes finish their
// start at slightly different times, and a client that is let in before would get INVALID_REPLICATION_FACTOR.
func (n *Node) AwaitBrokers(ctx context.Context) error {
	wanted := len(n.config.Gate.Settings.Current().Cluster.Nodes)
	if topics, _ := n.Node.Children(ctx, meta.TopicsPath); len(topics) > 0 {
		return nil
	}
	waiting, cancel := context.WithTimeout(ctx, brokersWait)
	defer cancel()
	changes, err := n.Node.Watch(waiting, meta.BrokersPath)
	for open := err == nil; open; _, open = <-changes {
		if ids, _ := n.Node.Children(ctx, meta.BrokersPath); len(ids) >= wanted {
			break
		}
	}
	return ctx.Err()
}

// AwaitEnd waits until the node no longer takes part in the quorum. The cause is nil if it has been closed. Broken says
// that its copy of the metadata has failed; otherwise the cluster has removed or replaced it.
func (n *Node) AwaitEnd() (broken bool, cause error) {
	select {
	case cause = <-n.Failed():
	case <-n.Node.Done():
	}
	if err := n.Node.Err(); err != nil && !errors.Is(err, meta.ErrClosed) {
		return true, err
	}
	return false, cause
}

// Close ends the node's session, and hands over the leadership of the quorum. The server must still be running.
func (n *Node) Close() (err error) {
	n.leave.Do(func() {
		if n.Member != nil {
			err = n.Member.Close()
		}
		n.closeNetwork()
	})
	return err
}

// Abandon stops the node without a word to the others, as kill -9 would.
func (n *Node) Abandon() {
	n.leave.Do(func() {
		n.closeNetwork()
		if n.Member != nil {
			_ = n.Member.Abandon() // a killed process reports nothing
		}
	})
}

func (n *Node) closeNetwork() {
	n.stop()
	n.running.Wait()
	if n.discovery != nil {
		n.discovery.Close()
	}
	if n.network != nil {
		n.network.Close()
	}
}
