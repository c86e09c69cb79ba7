package repair

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/integrity/ledger"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Config is what a Repairer uses.
type Config struct {
	Tree     metatree.Tree
	Metadata *controller.Controller
	Replicas *replica.Manager
	Dirs     *logdir.Set
	FS       vfs.FS // that of Dirs
	Ledger   *ledger.Ledger
	Cluster  *cluster.Cache
	// Peers reaches the leaders of this broker's replicas. Stop closes it.
	Peers cluster.Client
	// NotifyController makes the controller send this broker all its partitions again. It must not block.
	NotifyController func()
	Jobs             *jobs.Supervisor
	Logger           *slog.Logger
}

// Repairer looks after the replicas of one broker.
type Repairer struct {
	config  Config
	nodeID  int32
	catalog *replica.Catalog
	logger  *slog.Logger
	runs    *runs

	stop    func()
	running sync.WaitGroup
	wake    chan struct{}
	calls   chan func(context.Context) // see call

	mu       sync.Mutex
	reported map[*replica.Partition]error   // see Rebuild
	awaited  map[logdir.TopicPartition]bool // see isAwaited
	lacking  []problem.Problem              // see checkStarts

	// These belong to the goroutine, and to Prepare while that does not run.
	suspended   map[logdir.TopicPartition]*faultyReplica
	unproven    []logdir.TopicPartition // see checkStarts
	noSuccessor loglimit.Limiter
}

// New returns a Repairer. It must be called before the broker joins its cluster.
func New(c Config) *Repairer {
	r := &Repairer{
		config: c, nodeID: c.Replicas.NodeID(), catalog: c.Replicas.Catalog(), logger: c.Logger, stop: func() {},
		wake: make(chan struct{}, 1), reported: map[*replica.Partition]error{},
		suspended: map[logdir.TopicPartition]*faultyReplica{}, awaited: map[logdir.TopicPartition]bool{},
		calls: make(chan func(context.Context)),
	}
	r.runs = newRuns(&r.config, r.nodeID)
	return r
}

// start starts the goroutine.
func (r *Repairer) start() {
	ctx, stop := context.WithCancel(context.Background())
	r.stop = stop
	r.running.Go(func() { r.run(ctx) })
}

// Stop ends the goroutine and the run. The broker must have stopped to serve and to fetch.
func (r *Repairer) Stop() {
	r.halt()
	r.runs.end()
	_ = r.config.Peers.Close() // no request is in flight
}

// halt ends the goroutine.
func (r *Repairer) halt() {
	r.stop()
	r.running.Wait()
}

// Rebuild has a damaged replica leave the ISR and copy its leader's log, unless the partition depends on it. It does
// not wait.
func (r *Repairer) Rebuild(p *replica.Partition, damage error) {
	r.mu.Lock()
	r.reported[p] = damage
	r.mu.Unlock()
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// faultyReplica is a replica that lacks committed records, or cannot read them.
type faultyReplica struct {
	id      logdir.TopicPartition
	topicID [16]byte
	kind    kind
	cause   error
	end     *election.LogEnd // set if the partition waits for this replica, and its former end is known
	// suspected says that the log only has gaps which compaction might have left.
	suspected bool
}

type kind int8

const (
	missing      kind = iota // there is no log
	foreign                  // the directory is that of an earlier topic of the same name
	short                    // the log is valid, but ends too early
	incomplete               // the log has lost segments, or parts of them
	replaced                 // the log is an old copy among newer checkpoints, or has another history
	unreadable               // the log is damaged and did not open
	unavailable              // the log did not open, for a reason that may pass
	damagedInUse             // the log is damaged, but the rest of it can be served
)

// release destroys the evidence of a loss, so that the replica can follow its leader. This broker must not be electable
// by the stored state, and the caller holds the topic's lock.
func (r *Repairer) release(l *faultyReplica) error {
	dir, found := r.config.Dirs.Get(l.id)
	switch {
	case !found:
	case l.kind == short && dir.Log() != nil:
		return dir.Log().AcceptLosses()
	case l.kind == damagedInUse && dir.Log() != nil && dir.Log().Err() == nil:
		// The log stays until the copy is complete, since the other replicas may turn out to be damaged elsewhere.
		return dir.Log().Follow(replica.NoEpoch).SetNeedsRebuild(true)
	case l.kind != missing:
		if err := r.setAside(dir, l); err != nil {
			return err
		}
		// While another log directory is offline, the replica manager would assume that a missing log is there.
		if _, err := r.config.Dirs.Create(logdir.Spec{TopicPartition: l.id, TopicID: l.topicID}); err != nil {
			return err
		}
	}
	return nil
}

func (r *Repairer) setAside(dir *logdir.Partition, l *faultyReplica) error {
	if l.kind == foreign {
		if forgotten, err := r.config.Ledger.SetAsideIfForgotten(dir); forgotten {
			return err
		}
	}
	path, err := r.config.Dirs.SetAside(l.id)
	if err != nil {
		return err
	}
	r.logger.Warn("replica is set aside and copied from its leader again; gregor repair prints or deletes the old log",
		"partition", l.id.String(), "dir", path, "error", l.cause,
		"command", advice.Command("repair", "--topic="+l.id.Topic))
	return nil
}

func isDamage(err error) bool {
	var damage *log.CorruptError
	return errors.As(err, &damage)
}
