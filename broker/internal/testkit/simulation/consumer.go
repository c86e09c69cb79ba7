package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/log/skipped"
)

const (
	// catchUpTime is how long a consumer may need on a whole cluster. A group may first wait for the session of a
	// member, and a queue for the locks of its records.
	catchUpTime = 2 * time.Minute
	// groupSession is the session timeout of a classic group.
	groupSession = 10 * time.Second
	// fetchWait is how long a fetch of franz-go waits for records.
	fetchWait = 5 * time.Second
	// maxReaderPause limits the pauses of a reader that falls behind.
	maxReaderPause = 40 * time.Second
)

var (
	// ErrStuck is the violation of a consumer that gets no new record on a whole cluster.
	ErrStuck = errors.New("a consumer is stuck")
	// ErrSkipped is the violation of a record that is in the log, and that a consumer has not got.
	ErrSkipped = errors.New("a consumer has skipped a record")
)

// consumer is a client of franz-go that reads a drawn topic from its start.
type consumer struct {
	run    *run
	topic  *drawnTopic
	kind   workload
	name   string // also of its group
	random *rand.Rand
	// slow says that it pauses now and then, and fetches little at a time.
	slow    bool
	reset   resetPolicy
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	received map[*entry]bool
	newest   map[*history]time.Time // when the newest record that it has received was sent
	lastErr  error
	// positions has an offset that the client has reached in each partition. It may since have passed a gap.
	positions    map[int32]int64
	jumps        map[*history][]jump
	outOfRangeAt time.Time
	// delivered has the records that a reader of a target has received.
	delivered map[*entry]delivery
}

func consumerKinds() []workload {
	return []workload{rackReaders, slowReaders, classicGroup, consumerGroup, queue, transactionalWriters, delays}
}

func (r *run) newConsumer(t *drawnTopic, kind workload) *consumer {
	c := &consumer{
		run: r, topic: t, kind: kind, random: r.fork(),
		name:     fmt.Sprint(t.identity, ".", slices.Index(consumerKinds(), kind)),
		received: map[*entry]bool{}, newest: map[*history]time.Time{}, delivered: map[*entry]delivery{},
		positions: map[int32]int64{}, jumps: map[*history][]jump{},
	}
	c.slow = c.random.IntN(2) == 0 || kind == slowReaders
	if kind != queue && kind != delays {
		c.reset = oneOf(c.random, byClient, toEnd, noReset)
	}
	r.consumersByID.Store(c.name, c)
	return c
}

func (c *consumer) String() string { return fmt.Sprintf("%s (%s)", c.name, c.kind) }

func (c *consumer) options(ctx context.Context) []kgo.Opt {
	topic := c.topic.name
	if c.kind == delays {
		topic = targetOf(topic)
	}
	options := []kgo.Opt{
		kgo.WithContext(ctx), kgo.ClientID(c.name), kgo.SeedBrokers(c.run.addresses().OperatorServers...),
		kgo.Dialer(c.run.dial), kgo.DisableClientMetrics(), kgo.ConsumeTopics(topic),
		// franz-go finds new partitions, and a new leader after a share fetch has timed out, only in this way.
		kgo.MetadataMaxAge(20 * time.Second), kgo.MetadataMinAge(2 * time.Second),
		// By default it waits five seconds once it has been out of range six times. A retention that is shorter than
		// that has then moved the log start again, every time.
		kgo.RetryBackoffFn(func(failures int) time.Duration { return min(time.Duration(failures)*retryBackoff, time.Second) }),
	}
	if c.slow {
		options = append(options, kgo.FetchMaxPartitionBytes(oneOf[int32](c.random, 1, 4<<10, 256<<10)))
	}
	if c.run.draw.has(transactionalWriters) && c.kind != queue { // a queue has it as a setting of its group
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if c.reset != byClient {
		options = append(options, kgo.ConsumeResetOffset(kgo.NoResetOffset().AtStart()))
	}
	if c.kind == classicGroup || c.kind == consumerGroup {
		options = append(options, kgo.AdjustFetchOffsetsFn(c.noteCommitted))
	}
	switch c.kind {
	case rackReaders:
		rack := pick(c.random, []byte(c.run.racks))
		options = append(options, kgo.Rack(string(rack)))
	case classicGroup:
		options = append(options, kgo.ConsumerGroup(c.name), kgo.SessionTimeout(groupSession), kgo.RebalanceTimeout(groupSession))
	case consumerGroup:
		options = append(options, kgo.ConsumerGroup(c.name), kgo.ServerSideBalancer())
	case queue:
		options = append(options, kgo.ShareGroup(c.name))
	}
	return options
}

func (c *consumer) start() {
	ctx, stop := context.WithCancel(c.run.ctx)
	c.stop = stop
	c.mu.Lock()
	clear(c.positions)
	c.mu.Unlock()
	client, err := kgo.NewClient(c.options(ctx)...)
	if !c.run.check(err) {
		return
	}
	c.running.Go(func() {
		defer client.Close()
		for ctx.Err() == nil {
			c.poll(ctx, client)
		}
	})
}

// kill ends the client, which does not commit or leave its group first.
func (c *consumer) kill() {
	c.stop()
	c.running.Wait()
}

func (c *consumer) poll(ctx context.Context, client *kgo.Client) {
	fetches := client.PollFetches(ctx)
	fetches.EachRecord(c.receive)
	fetches.EachError(c.noteError)
	c.handleOutOfRange(ctx, client, fetches)
	if c.kind == queue {
		fetches.EachRecord(func(record *kgo.Record) { record.Ack(kgo.AckAccept) })
		_ = client.FlushAcks(ctx) // the records come again
	}
	if fetches.NumRecords() == 0 {
		c.run.sleep(retryBackoff) // an error that repeats at once would stop virtual time
	}
	if !c.slow || c.random.IntN(8) > 0 {
		return
	}
	limit := maxReaderPause
	if c.kind == queue {
		limit = 5 * time.Second // locks that expire would use up the deliveries of the records that the client holds
	}
	until := time.Now().Add(time.Duration(c.random.Int64N(int64(limit))))
	for time.Now().Before(until) && ctx.Err() == nil && !c.run.checking.Load() {
		c.run.sleep(time.Second)
	}
}

func (c *consumer) noteError(_ string, index int32, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastErr = err
	if _, goesBack := errors.AsType[*kgo.ErrDataLoss](err); goesBack {
		delete(c.positions, index)
	}
}

func (c *consumer) receive(record *kgo.Record) {
	var name []byte
	if len(record.Headers) > 0 {
		name = record.Headers[0].Value
	}
	h := c.topic.history(record.Partition)
	if c.kind == delays {
		if h = c.topic.originOf(name); h == nil {
			return
		}
	}
	if h == nil {
		c.run.failf("%w: %s gets the record %q from a partition without a writer", ErrRecords, c, name)
		return
	}
	c.run.check(c.accept(h, name, record))
}

// accept checks a record of a history, and notes it.
func (c *consumer) accept(h *history, name []byte, record *kgo.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	e, err := h.identify(name, record.Key, record.Value)
	if err != nil {
		return err
	}
	if e.visibility == withheld {
		return fmt.Errorf("%w: %s gets %s of %s", ErrUncommitted, c, e, h.name)
	}
	c.received[e] = true
	if e.sent.After(c.newest[h]) {
		c.newest[h] = e.sent
	}
	if c.kind == delays {
		return c.checkDelivery(h, e, record)
	}
	c.advance(h, record.Offset)
	return nil
}

// forget has the consumer owe all records of a partition again.
func (c *consumer) forget(h *history) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.entries {
		delete(c.received, e)
	}
	delete(c.jumps, h)
}

// checkProgress requires a record from each partition that was sent after a time.
func (c *consumer) checkProgress(since time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range c.topic.histories() {
		if c.newest[h].Before(since) {
			return fmt.Errorf("%s has no new record of %s; its last error is %v", c, h.name, c.lastErr)
		}
	}
	return nil
}

// checkComplete requires the records of a partition that were acknowledged before a time, and that the last audit has
// found.
func (c *consumer) checkComplete(h *history, before time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.entries {
		excused := e.gone || h.mayBeCompacted(e)
		if c.kind == delays {
			excused = h.mayBeUndelivered(e)
		}
		due := e.ackedBefore(before) && e.visibility == visible && !excused
		if due && !c.received[e] && !c.hasJumped(h, e) && !c.mayHavePassedInGap(h, e) {
			return fmt.Errorf("%s lacks %s of %s; its last error is %v", c, e, h.name, c.lastErr)
		}
	}
	return nil
}

// mayHavePassedInGap reports whether a record may have been lost while the consumer passed its offset. A second unclean
// election can bring back the tail that the first has replaced with a gap. c.mu and h.mu must be held.
func (c *consumer) mayHavePassedInGap(h *history, missing *entry) bool {
	if h.setbacks.elections < 2 || !missing.sent.Before(h.setbacks.lastElection) {
		return false
	}
	if c.kind == delays {
		// The cursor of the delivery has passed it, as docs/reference/queues.md says.
		return c.run.journal.excuses(passedInGap, true)
	}
	isBeyondGap := false
	for _, e := range h.entries[missing.number:] {
		if !c.received[e] || e.offset < 0 {
			continue
		}
		if e.offset < missing.offset+skipped.MinOffsets/2 {
			return false // it has left out a record in the middle
		}
		isBeyondGap = true
	}
	return c.run.journal.excuses(passedInGap, isBeyondGap)
}
