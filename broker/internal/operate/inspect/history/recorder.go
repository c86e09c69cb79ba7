package history

import (
	"context"
	"sync"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/log/commit"
)

// lagTimeout bounds the wait for other brokers in one sample.
const lagTimeout = 2 * time.Second

// Lag is the lag of one group, summed over its partitions.
type Lag struct {
	Group   string
	Records int64
	Known   bool     // false if a leader could not be asked
	Topics  []string // that Records is summed over
}

// Config is what a Recorder reads. All fields are required.
type Config struct {
	// Topics returns all topics. Their Traffic must be counted.
	Topics func() []*replica.Topic
	// LogBytes returns the size of their replicas on this broker.
	LogBytes func([]*replica.Topic) int64
	Syncs    func() commit.Stats
	// Lags measures all groups that this broker coordinates. Calls do not overlap.
	Lags func(context.Context) []Lag
	Now  func() time.Time
}

// Recorder samples one broker. A nil Recorder stands for a broker without a console: it has recorded nothing.
type Recorder struct {
	config Config
	stop   func()

	sampling sync.Mutex // guards the following
	previous time.Time
	syncs    commit.Kind

	mu      sync.Mutex // guards the following
	current Current
	totals  totalTracks
	traffic map[*replica.Topic]topicTraffic
	topics  followed[*replica.Topic, trafficTracks]
	groups  followed[string, groupTrack]
}

type totalTracks struct {
	trafficTracks
	syncs, syncMillis track // per second
	logBytes, lag     track
}

type groupTrack struct {
	lag    track
	topics []string // of the last sample
}

// Current is the latest sample of a broker.
type Current struct {
	Rates
	// Syncs is the number of syncs per second, and SyncMillis the time spent in them per second.
	Syncs, SyncMillis float64
	// Lag is the sum over the groups that this broker coordinates. It is valid only if HasLag is set.
	Lag    int64
	HasLag bool
}

// New returns a recorder that has not started.
func New(c Config) *Recorder {
	return &Recorder{config: c, traffic: make(map[*replica.Topic]topicTraffic)}
}

// Start begins to take samples.
func (r *Recorder) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { r.run(ctx) })
	r.stop = func() {
		cancel()
		running.Wait()
	}
}

// Stop ends what Start began. Nothing in the Config is used after it returns.
func (r *Recorder) Stop() { r.stop() }

func (r *Recorder) run(ctx context.Context) {
	// The first sample leaves the groups out. They are still being loaded, and would show as a lag of 0.
	r.sampling.Lock()
	r.sampleCounters(r.config.Now())
	r.sampling.Unlock()
	for {
		now := r.config.Now()
		select {
		case <-time.After(now.Truncate(Interval).Add(Interval).Sub(now)):
			r.Sample(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// Sample takes a sample now. Tests call it after they have moved the clock.
func (r *Recorder) Sample(ctx context.Context) {
	r.sampling.Lock()
	defer r.sampling.Unlock()
	now := r.config.Now()
	r.sampleCounters(now)
	r.sampleGroups(ctx, now)
}

func (r *Recorder) sampleCounters(now time.Time) {
	topics, stats := r.config.Topics(), r.config.Syncs()
	syncs := commit.Kind{Count: stats.File.Count + stats.All.Count, Total: stats.File.Total + stats.All.Total}
	stored := r.config.LogBytes(topics)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.totals.logBytes.put(now, float64(stored))
	seconds := now.Sub(r.previous).Seconds()
	switch {
	case r.previous.IsZero() || seconds < 0: // there is nothing to compare with
		r.readTraffic(topics, 0)
	case seconds < 1: // too short for a rate; the next sample covers it
		return
	default:
		c := &r.current
		c.Rates = r.readTraffic(topics, 1/seconds)
		c.Syncs = float64(syncs.Count-r.syncs.Count) / seconds
		c.SyncMillis = 1000 * (syncs.Total - r.syncs.Total).Seconds() / seconds
		r.totals.put(now, c.Rates)
		r.totals.syncs.put(now, c.Syncs)
		r.totals.syncMillis.put(now, c.SyncMillis)
		r.recordTopics(now)
	}
	r.previous, r.syncs = now, syncs
}

func (r *Recorder) sampleGroups(ctx context.Context, now time.Time) {
	ctx, cancel := context.WithTimeout(ctx, lagTimeout)
	defer cancel()
	lags := r.config.Lags(ctx)
	byGroup := make(map[string]*Lag, len(lags))
	var behind []ranked[string]
	var total int64
	for i, l := range lags {
		byGroup[l.Group] = &lags[i]
		if l.Known && l.Records > 0 {
			behind, total = append(behind, ranked[string]{l.Group, float64(l.Records)}), total+l.Records
		}
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.current.Lag, r.current.HasLag = total, true
	r.totals.lag.put(now, float64(total))
	r.groups.promote(behind)
	for _, l := range lags { // a flat line at 0 is an answer too
		if l.Known {
			r.groups.fill(l.Group)
		}
	}
	r.groups.update(func(id string, g *groupTrack) bool {
		l := byGroup[id]
		if l != nil && l.Known {
			g.lag.put(now, float64(l.Records))
			g.topics = l.Topics
		}
		return l != nil
	})
}

// Current returns the latest sample.
func (r *Recorder) Current() Current {
	if r == nil {
		return Current{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

// LagTrend returns the last hour of a group's lag if it is being recorded. The caller checks the user's rights.
func (r *Recorder) LagTrend(group string) Series {
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		if g := r.groups.get(group); g != nil {
			return g.lag.read(Hour, r.config.Now())
		}
	}
	return Series{Step: Interval}
}
