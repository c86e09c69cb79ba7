package keyindex

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/vfs"
)

// interval is how often the logs are looked at while there is nothing to do. Appends do not tell the indexer.
const interval = time.Second

// Config is what an Indexer needs.
type Config struct {
	FS      vfs.FS
	Catalog *replica.Catalog
	// DiskFull reports whether one of log.dirs is too full to add to its indexes.
	DiskFull func(dir string) bool
	Jobs     *jobs.Supervisor
	Logger   *slog.Logger
	Now      func() time.Time
}

// Indexer keeps the key indexes of a broker's logs.
type Indexer struct {
	Config
	segments sync.Map // from log.SegmentID to *segmentIndex

	lookups, damaged, failures atomic.Int64

	woken   chan struct{}
	running sync.WaitGroup

	mu      sync.Mutex
	topics  map[*replica.Topic]bool // those with the setting, or with files to remove
	cancel  context.CancelFunc      // set while the goroutine runs
	stopped bool
}

func indexSpec() jobs.Spec {
	return jobs.Spec{
		Symptom: "a key index cannot be built, so searches scan its segment",
		Fix:     jobs.FixDisk,
		Grace:   2 * retryAfter,
	}
}

// New returns an Indexer that does nothing until it is told of a topic.
func New(c Config) *Indexer {
	return &Indexer{Config: c, woken: make(chan struct{}, 1), topics: make(map[*replica.Topic]bool)}
}

// TopicChanged must be called for a new topic, and when its settings or partitions have changed. It never blocks.
func (x *Indexer) TopicChanged(t *replica.Topic) {
	hasFiles := func(p *replica.Partition) bool { return p.Log != nil && p.Log.FoundAtOpen(ext) }
	concerned := t.Config().KeyIndex || slices.ContainsFunc(t.Partitions(), hasFiles)
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.stopped || !concerned && !x.topics[t] {
		return
	}
	x.topics[t] = true
	select {
	case x.woken <- struct{}{}:
	default:
	}
	if x.cancel == nil {
		var ctx context.Context
		ctx, x.cancel = context.WithCancel(context.Background())
		x.running.Go(func() { x.run(ctx) })
	}
}

// Stop ends the goroutine and waits for it.
func (x *Indexer) Stop() {
	x.mu.Lock()
	if x.stopped = true; x.cancel != nil {
		x.cancel()
	}
	x.mu.Unlock()
	x.running.Wait()
}

func (x *Indexer) run(ctx context.Context) {
	pacer := newPacer()
	job := x.Jobs.Job(indexSpec())
	defer job.Forget()
	pace := func() error {
		job.Progress()
		return pacer.pace(ctx)
	}
	b := &builder{limits: defaultLimits(), source: source{pace: pace}}
	var partitions map[*log.Log]*partition
	for ctx.Err() == nil {
		var worked bool
		_ = job.Do(ctx, func(ctx context.Context) (err error) {
			partitions, worked = x.round(ctx, b, partitions)
			for _, p := range partitions {
				err = cmp.Or(err, p.failure)
			}
			return err
		})
		if x.finished() {
			return
		}
		if pacer.pace(ctx) == nil && !worked {
			b.release()
			pacer.rest(ctx, interval, x.woken)
		}
	}
}

// round gives each partition a turn. It returns those that have an index now.
func (x *Indexer) round(
	ctx context.Context, b *builder, before map[*log.Log]*partition,
) (after map[*log.Log]*partition, worked bool) {
	after = make(map[*log.Log]*partition, len(before))
	for _, t := range x.watched() {
		exists, wanted := x.stillWanted(t)
		for _, local := range t.Partitions() {
			l := local.Log
			if l == nil || !exists || b.source.pace() != nil {
				continue
			}
			p := before[l]
			if p == nil {
				p = &partition{Indexer: x, log: l}
			}
			if !wanted {
				p.track(nil)
				continue
			}
			worked = p.update(ctx, b) || worked
			after[l] = p
		}
	}
	for l, p := range before {
		if after[l] == nil {
			p.forget() // the files go with the directory
		}
	}
	return after, worked
}

func (x *Indexer) watched() []*replica.Topic {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Collect(maps.Keys(x.topics))
}

// stillWanted stops watching a topic that has gone or lacks the setting.
func (x *Indexer) stillWanted(t *replica.Topic) (exists, wanted bool) {
	exists = !t.Deleted() && x.Catalog.ByName(t.Name) == t
	x.mu.Lock()
	defer x.mu.Unlock()
	if wanted = exists && t.Config().KeyIndex; !wanted {
		delete(x.topics, t)
	}
	return exists, wanted
}

// finished reports whether the goroutine is to end, because no topic is left.
func (x *Indexer) finished() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.topics) > 0 {
		return false
	}
	x.cancel()
	x.cancel = nil
	return true
}
