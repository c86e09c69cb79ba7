package clustertime

import (
	"context"
	"encoding/binary"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/internal/protocol"
)

const (
	// askInterval is how often each broker is asked.
	askInterval = 2 * time.Second
	// maxRoundTrip bounds the error of a reading to half as much.
	maxRoundTrip = 2 * time.Second
	// maxAwait bounds all calls of Await together.
	maxAwait = 3 * time.Second
	// logInterval is how often a difference that lasts is logged.
	logInterval = 10 * time.Minute
)

// Tell adds the broker's own clock to an ApiVersions response. Only gregor's brokers and commands are to get it.
func (c *Clock) Tell(resp *kmsg.ApiVersionsResponse) {
	if c.votes.Load() != nil {
		resp.UnknownTags.Set(protocol.ClockTag, binary.BigEndian.AppendUint64(nil, uint64(c.wall().UnixMilli())))
	}
}

// told returns what Tell has added.
func told(resp *kmsg.ApiVersionsResponse) (millis int64, ok bool) {
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == protocol.ClockTag && len(value) == 8 {
			millis = int64(binary.BigEndian.Uint64(value))
			ok = -1<<53 < millis && millis < 1<<53 // leaves room for differences
		}
	})
	return millis, ok
}

// Peers is how a Clock reaches the other brokers.
type Peers struct {
	Cluster *cluster.Cache
	// Client must not be shared, because a request that waits for another one gives a poor reading.
	Client cluster.Client
	// Members returns brokers that belong to the cluster even while they are not registered.
	Members func() []int32
	Logger  *slog.Logger
}

// attempt is the state of the requests to one broker.
type attempt struct {
	inFlight bool
	ended    bool // at least one has succeeded or failed
	mute     bool // the last response had no time
	jumps    int  // Clock.jumps at the start of the last one that has ended
}

// Compare reads the clocks of the other brokers until stop is called. It must be called at most once, in a cluster.
func (c *Clock) Compare(p Peers) (stop func()) {
	p.Cluster.OnChange(c.askSoon)
	c.mu.Lock()
	c.peers = p
	c.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		ticker := time.NewTicker(askInterval)
		defer ticker.Stop()
		var log differenceLog
		for {
			for _, id := range c.beginRound() {
				running.Go(func() { c.ask(ctx, id) })
			}
			c.count()
			log.write(p.Logger, c.Differences())
			select {
			case <-ctx.Done():
				return
			case <-c.rounds:
			case <-ticker.C:
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// askSoon has Compare ask the other brokers without waiting for its interval.
func (c *Clock) askSoon() {
	select {
	case c.rounds <- struct{}{}:
	default:
	}
}

// beginRound returns the registered brokers to which no request is in flight.
func (c *Clock) beginRound() (ids []int32) {
	s := c.peers.Cluster.Snapshot()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range s.IDs() {
		if id == s.Self {
			continue
		}
		if c.attempts[id] == nil {
			c.attempts[id] = new(attempt)
		}
		if a := c.attempts[id]; !a.inFlight {
			a.inFlight = true
			ids = append(ids, id)
		}
	}
	return ids
}

func (c *Clock) ask(ctx context.Context, id int32) {
	c.mu.Lock()
	jumps := c.jumps
	c.mu.Unlock()
	r, hasTime, err := c.request(ctx, id)
	if err == nil && hasTime && r == nil { // the first request includes the login, and may wait for the broker's start
		r, hasTime, err = c.request(ctx, id)
	}
	c.mu.Lock()
	a := c.attempts[id]
	a.inFlight, a.ended = false, true
	a.jumps = jumps
	if err == nil {
		a.mute = !hasTime
	}
	if r != nil {
		c.tally.record(id, *r)
	}
	c.mu.Unlock()
	c.count()
}

// request returns no reading if the response took too long to tell when it was made.
func (c *Clock) request(ctx context.Context, id int32) (_ *reading, hasTime bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = protocol.SoftwareName, protocol.BrokerSoftwareVersion
	sent := time.Since(c.started)
	resp, err := c.peers.Client.Request(ctx, id, req)
	if err != nil {
		return nil, false, err
	}
	received := time.Since(c.started)
	millis, hasTime := told(resp.(*kmsg.ApiVersionsResponse))
	if !hasTime || received-sent > maxRoundTrip {
		return nil, hasTime, nil
	}
	return &reading{skew(millis - ((sent + received) / 2).Milliseconds()), received}, true, nil
}

// count publishes the votes.
func (c *Clock) count() {
	c.mu.Lock()
	alone := len(c.tally.peers) == 0
	c.mu.Unlock()
	others := awaited
	if alone { // otherwise it does not matter, and Members may be slow
		others = c.company()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_, own := c.read()
	v := c.tally.count(own, others)
	v.own = own.skew
	v.rereading = c.rereadAfterJump(own)
	c.votes.Store(&v)
	if len(c.tally.peers) > 0 {
		c.settled.Store(true)
	}
	close(c.counted)
	c.counted = make(chan struct{})
}

func (c *Clock) company() company {
	s := c.peers.Cluster.Snapshot()
	if s.Controller < 0 && len(s.Brokers) < 2 {
		return awaited // this broker has not been told who else there is
	}
	members := slices.Concat(s.IDs(), c.peers.Members())
	c.mu.Lock()
	defer c.mu.Unlock()
	found := nobody
	for _, id := range members {
		if id == s.Self {
			continue
		}
		if a := c.attempts[id]; a == nil || !a.mute {
			return awaited
		}
		found = mute
	}
	return found
}

// Await waits until one other clock has been read, or every registered broker has been asked. It is for whoever is
// about to store timestamps just after the start. It waits for a few seconds at most, once in the life of a Clock.
func (c *Clock) Await() {
	if c.votes.Load() == nil || c.settled.Load() {
		return
	}
	var limit <-chan time.Time
	for counted := c.pending(); counted != nil; counted = c.pending() {
		if limit == nil {
			limit = time.After(maxAwait)
		}
		select {
		case <-counted:
		case <-limit:
			c.settled.Store(true)
		}
	}
}

// pending returns a channel that is closed after the next count, or nil if there is nothing to wait for.
func (c *Clock) pending() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.settled.Load() || c.peers.Cluster == nil {
		return nil
	}
	s := c.peers.Cluster.Snapshot()
	for _, b := range s.Brokers {
		if a := c.attempts[b.ID]; b.ID != s.Self && (a == nil || !a.ended) {
			return c.counted
		}
	}
	if len(c.tally.peers) > 0 { // read, but not counted yet
		return c.counted
	}
	if time.Since(c.started) > patience {
		c.settled.Store(true)
	}
	return nil
}

// Offsets returns how far the clock of each broker that responds, and of this one, is ahead of the cluster's time.
// It returns nil outside a cluster.
func (c *Clock) Offsets() []Offset {
	v := c.votes.Load()
	c.mu.Lock()
	defer c.mu.Unlock()
	if v == nil || c.peers.Cluster == nil {
		return nil
	}
	s := c.peers.Cluster.Snapshot()
	_, own := c.read()
	clocks := maps.Clone(c.tally.peers)
	maps.DeleteFunc(clocks, func(id int32, r reading) bool { return !s.IsLive(id) || own.at-r.at > freshFor })
	return v.offsets(s.Self, own.skew, clocks)
}
