package ledger

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Config is what a Ledger uses.
type Config struct {
	NodeID    int32
	InCluster bool
	Tree      meta.Tree
	FS        vfs.FS
	LogDirs   []string
	Manager   *replica.Manager
	Jobs      *jobs.Supervisor
	Logger    *slog.Logger
}

// Ledger is what a broker has seen of the metadata.
type Ledger struct {
	Retention *Retention
	Replicas  *Replicas

	config   Config
	dirs     *logdir.Set             // set by Review
	aside    *setaside.Report        // likewise
	unserved []logdir.TopicPartition // logs that Review has left in place, although they belong to no partition
	// cleanedUp reports whether other brokers may have applied old settings to a topic. Review sets it.
	cleanedUp func(topic string) bool
	doubts    sync.Map   // from logdir.TopicPartition to doubt
	run       string     // tells the directories of this run's copies from earlier ones
	copying   sync.Mutex // held during a copy, because a fetcher that has lost a partition may still be copying it
}

// Read reads the ledger from the log directories, which must be locked.
func Read(c Config) *Ledger {
	return &Ledger{Retention: readRetention(c), Replicas: readReplicas(c), config: c, run: rand.Text()}
}

// Review compares the open logs with the stored topics, before the catalog is filled and the broker registers. It sets
// logs aside, and raises leader epochs both in the metadata and in topics. After a crash, the next call completes it.
// single has the topics of a run as a single broker, if a node of a cluster has had one.
func (l *Ledger) Review(
	ctx context.Context, dirs *logdir.Set, control *controller.Controller, topics, single []controller.Topic,
) error {
	l.dirs = dirs
	l.aside = setaside.NewReport(l.config.FS, dirs.Strays(), l.config.NodeID)
	l.Retention.keepOnly(topics)
	for _, step := range []func() error{
		func() error { return l.findLost(ctx) },
		func() error { return l.skipUsedProducerIDs(ctx, topics) },
		func() error { return l.reviewOutsideWrites(ctx, control, single) },
		func() error { return l.reviewLogs(ctx, control, topics) },
	} {
		err := step()
		// Calls to the metadata time out when all nodes recover their logs at once.
		for errors.Is(err, context.DeadlineExceeded) && backoff.Sleep(ctx, retryInterval) == nil {
			l.config.Logger.Warn("cannot compare the logs with the metadata yet, trying again", "error", err)
			err = step()
		}
		if err != nil {
			return err
		}
	}
	if len(l.unserved) > 0 {
		l.config.Manager.Catalog().SetMayLackTopics()
	}
	return nil
}

func (l *Ledger) findLost(ctx context.Context) error {
	if err := l.Replicas.findLost(ctx); err != nil {
		return err
	}
	l.cleanedUp = l.Retention.holdLost(l.Replicas.takeLostSettings())
	l.Replicas.keepSettings(func(path string) bool {
		_, known := l.Retention.get(path)
		return known
	})
	return nil
}

func (l *Ledger) snapshotSettings() (update[settings], error) {
	u, changed, removed := l.Retention.snapshot()
	l.Replicas.settingsChanged(changed, removed)
	return u, nil
}

// Start keeps the ledger up to date until stop is called. It must come after Review, and before the broker registers.
func (l *Ledger) Start(checks *health.Checks) (stop func()) {
	c := &l.config
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	c.Manager.Observe(replica.Observer{TopicRemoved: l.Retention.topicRemoved})
	running.Go(func() { l.Retention.file.keepCurrent(ctx, l.dirs, l.snapshotSettings) })
	if c.InCluster {
		c.Manager.Observe(replica.Observer{
			ReplicaChanged: l.Replicas.replicaChanged, ISRShrunk: l.Replicas.isrShrunk, LeadershipChanged: l.leadershipChanged,
			TopicRemoved: l.Replicas.topicRemoved,
		})
		running.Go(func() { l.Retention.shareHolds(ctx) })
		running.Go(func() { l.Replicas.keepCurrent(ctx, l.dirs) })
	}
	checks.Add(l.Retention.problems)
	checks.Add(l.Replicas.problems)
	checks.Add(l.unservedProblems)
	checks.Add(l.aside.Problems)
	go l.aside.Watch(ctx) // a stop does not wait for its disk
	return func() {
		cancel()
		running.Wait()
	}
}
