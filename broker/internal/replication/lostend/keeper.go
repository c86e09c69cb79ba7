package lostend

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Config is what a Keeper needs. All fields are required.
type Config struct {
	Replicas *replica.Manager
	Dirs     *logdir.Set
	Tree     meta.Tree
	FS       vfs.FS
	// DataDir gets the file of doubts.
	DataDir  string
	LastRun  *LastRun
	Settings func() *config.Server
	BootID   BootID
	// Missing are the partitions without another replica whose logs the start has not found.
	Missing   []logdir.Spec
	InCluster bool
	// StartMoved has the records below a new log start removed from the disk.
	StartMoved func(*replica.Partition)
	Jobs       *jobs.Supervisor
	Logger     *slog.Logger
	// Now dates the reports. It may wait for the cluster's time, since a report dated too early expires at once.
	Now func() time.Time
}

// Position is the committed offset of a group, or the start offset of a share group.
type Position struct {
	Group string
	Share bool
	logdir.TopicPartition
	Offset int64
}

// Positions returns where the groups stand in some topics, and whether all their coordinators have answered.
type Positions func(ctx context.Context, topics []string) (found []Position, complete bool)

// Keeper applies the rule of this package to the leaders on one broker. It is safe for concurrent use.
type Keeper struct {
	config Config
	doubts *doubts
	bounds *bounds
	refill func(Delayed, func())
	wake   log.Signal
	// progress is woken when a delayed leader has come a step further.
	progress log.Signal

	mu      sync.Mutex
	waiting []*waiter
	// idle is closed while no leader waits.
	idle chan struct{}
}

// Open finds the logs that may be short, and delays their leaderships. It must be called when the catalog is filled,
// before anything else uses it. It never fails, because a broker without the evidence is still better than none.
func Open(c Config) *Keeper {
	k := &Keeper{
		config: c, bounds: newBounds(c), wake: make(log.Signal, 1), progress: make(log.Signal, 1),
		idle: make(chan struct{}),
	}
	close(k.idle)
	k.doubts = openDoubts(c)
	c.Replicas.DelayLeaders(k.mustWait, k.delayed)
	c.Replicas.Observe(k.doubts.observer())
	c.Replicas.Observe(k.bounds.observer())
	return k
}

// RefillFirst passes each replica that is elected uncleanly to refill, which must not block, and calls done once the
// log has all the records that can be had. It must be called before the broker joins its cluster.
func (k *Keeper) RefillFirst(refill func(d Delayed, done func())) { k.refill = refill }

// Start lets the delayed leaders begin. The broker must be listening, so that it can ask for positions.
func (k *Keeper) Start(positions Positions) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { k.runLeaders(ctx, positions) })
	running.Go(func() { k.bounds.run(ctx) })
	running.Go(func() { k.doubts.run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// AwaitLeaders returns once no leadership is delayed, or none of those has come any further for patience.
func (k *Keeper) AwaitLeaders(ctx context.Context, patience time.Duration) {
	k.mu.Lock()
	idle := k.idle
	k.mu.Unlock()
	for {
		select {
		case <-k.progress:
			continue
		case <-idle:
		case <-time.After(patience):
		case <-ctx.Done():
		}
		return
	}
}

// CaughtUp notes that a follower has all that its leader has committed, so that its log is not short any more.
func (k *Keeper) CaughtUp(p *replica.Partition) {
	if k.doubts.resolve(p.ID()) {
		k.doubts.wake.Wake()
	}
}

// SettingsChanged must follow a change of the broker's settings, which may have turned the syncs of topics on or off.
func (k *Keeper) SettingsChanged() {
	if slices.ContainsFunc(k.config.Replicas.Catalog().Unsorted(), k.doubts.awaitsFile) {
		k.doubts.updateOrRetry()
	}
	k.doubts.wake.Wake()
}

// LogsClosed notes an orderly stop. It must follow the close of the log directories, whatever that has returned: the
// logs themselves tell whether their records are synced. k may be nil.
func (k *Keeper) LogsClosed() {
	if k != nil {
		k.doubts.close()
	}
}

// KeepStart reports whether a trim of a leader to start would outlast an unclean election. If not, it has the trim
// stored in the background, and must be called again. It does not block.
func (k *Keeper) KeepStart(p *replica.Partition, start int64) bool {
	return k.bounds.keepStart(p, start)
}

// skipsOffsets reports whether the rule applies to a topic. Nothing refers to the offsets of an internal topic, and a
// copy gets the same records at the same offsets again.
func skipsOffsets(t *replica.Topic) bool { return !t.Internal && !isCopy(t) }

func isCopy(t *replica.Topic) bool { return t.Config().Mirror != "" || t.Config().Restoring }
