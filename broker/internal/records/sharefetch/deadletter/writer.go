package deadletter

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/replication/replica"
)

const (
	// maxActive is how many queues may hold records in memory at a time.
	maxActive = 16
	// maxGroups is the number of groups from which the counters of those without waiting dead letters are dropped.
	maxGroups = 10_000
)

// Config is what a Writer needs.
type Config struct {
	Cluster  *cluster.Cache
	Catalog  *replica.Catalog
	Settings *groupconfig.Source
	// As returns a request from a user at a host, for checking that user's rights.
	As func(api.Principal, netip.Addr) api.Request
	// Append writes a batch to a partition that this broker leads, and returns once it is committed.
	Append func(context.Context, *replica.Partition, []byte) error
	// Peers reaches the leaders of other partitions.
	Peers cluster.Client
	// CreateTopic creates a topic unless it exists.
	CreateTopic func(context.Context, controller.NewTopic) error
	Losses      *unfinished.Counters
	Jobs        *jobs.Supervisor
	Logger      *slog.Logger
	Now         func() time.Time
}

// Writer writes the dead letters of all share groups. It is safe for concurrent use.
type Writer struct {
	config  Config
	ctx     context.Context // ends with Stop
	cancel  context.CancelFunc
	active  chan struct{} // has an element for each queue that is reading or writing
	running sync.WaitGroup

	mu     sync.Mutex
	groups map[string]*counters
}

// Stats counts the dead letters of one group on this broker.
type Stats struct {
	Group   string
	Written int64
	// Uncopied is how many of those written lack the key and value that the group has asked for.
	Uncopied int64
	// Waiting is how many are not written yet.
	Waiting int64
	// Failures counts the attempts to write that have failed.
	Failures int64
}

type counters struct {
	written, uncopied, waiting, failures atomic.Int64
	uncopiedLog                          loglimit.Limiter
}

// New returns a Writer. It costs nothing until there is a dead letter.
func New(c Config) *Writer {
	w := &Writer{config: c, active: make(chan struct{}, maxActive), groups: map[string]*counters{}}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	return w
}

// Stop ends the work of all queues and waits for it, including calls of their callbacks.
func (w *Writer) Stop() {
	w.mu.Lock()
	w.cancel()
	w.mu.Unlock()
	w.running.Wait()
}

// Stats returns the counters of the groups that have had a dead letter, sorted by group.
func (w *Writer) Stats() []Stats {
	w.mu.Lock()
	stats := make([]Stats, 0, len(w.groups))
	for group, c := range w.groups {
		stats = append(stats, Stats{group, c.written.Load(), c.uncopied.Load(), c.waiting.Load(), c.failures.Load()})
	}
	w.mu.Unlock()
	slices.SortFunc(stats, func(a, b Stats) int { return cmp.Compare(a.Group, b.Group) })
	return stats
}

// noteWaiting counts n more waiting dead letters, which keeps the group's counters from being dropped.
func (w *Writer) noteWaiting(group string, n int64) *counters {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.groups[group]
	if c == nil {
		if len(w.groups) >= maxGroups {
			maps.DeleteFunc(w.groups, func(_ string, c *counters) bool { return c.waiting.Load() == 0 })
		}
		c = new(counters)
		w.groups[group] = c
	}
	c.waiting.Add(n)
	return c
}

// start runs f on a goroutine, unless the Writer has stopped.
func (w *Writer) start(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ctx.Err() == nil {
		w.running.Go(f)
	}
}
