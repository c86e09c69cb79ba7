package produce

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/rejection"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/keyhash"
)

// Upper bounds of what the encoding adds to a batch of one record, and to each header.
const (
	recordOverhead = 84
	headerOverhead = 8
)

// Sender writes records to one topic. It stops at the first failure. It is for one goroutine at a time.
type Sender struct {
	client   *kgo.Client
	settings Settings
	topic    topicInfo
	routing  atomic.Pointer[keyhash.Routing] // of keys; it may be replaced until the first key is sent

	ctx      context.Context // ends with the first failure
	fail     context.CancelCauseFunc
	watchdog sync.WaitGroup

	current      *chunk
	free         chan *chunk
	acknowledged atomic.Int64
	responses    responseCounter
	rejections   rejection.Log
}

// NewSender connects and waits for the topic. Only that wait depends on ctx, so that records are still delivered
// after an interrupt. The caller must call Close.
func NewSender(ctx context.Context, cluster *connect.Options, settings Settings) (*Sender, error) {
	s := &Sender{settings: settings, free: make(chan *chunk, chunkCount)}
	s.routing.Store(&keyhash.Routing{Hash: settings.partitioner})
	opts, err := settings.clientOptions(func(key []byte, n int) int { return int(s.routing.Load().Partition(key, n)) })
	if err != nil {
		return nil, err
	}
	if err := s.connect(ctx, cluster, opts); err != nil {
		return nil, err
	}

	s.ctx, s.fail = context.WithCancelCause(context.WithoutCancel(ctx))
	for range chunkCount {
		s.free <- s.newChunk()
	}
	s.current = <-s.free
	s.current.reset()
	s.watchdog.Go(func() { s.watch(cluster) })
	return s, nil
}

// connect creates the client, and describes the topic on the connections that the records need anyway.
func (s *Sender) connect(ctx context.Context, cluster *connect.Options, opts []kgo.Opt) (err error) {
	// The client checks the limit when it is created, and asks for it again after the first record.
	s.topic.batchBytes = defaultBatchBytes
	batchBytes := func(string) int32 { return int32(s.topic.batchBytes) }
	opts = append(opts, kgo.ProducerBatchMaxBytesFn(batchBytes), kgo.WithHooks(&s.responses))
	opts = append(opts, s.rejections.Dialer(cluster.Dialer()))
	if s.client, err = cluster.Client(ctx, opts...); err != nil {
		return err
	}
	if s.topic, err = describeTopic(ctx, cluster, s.client, s.settings.Topic); err != nil {
		s.client.Close()
		return err
	}
	if s.topic.oldFormat { // idempotence cannot be switched off in a client that exists
		s.client.Close()
		s.client, err = cluster.Client(ctx, append(opts, kgo.DisableIdempotentWrite())...)
	}
	return err
}

func (s *Sender) newChunk() *chunk {
	c := new(chunk)
	c.promise = func(r *kgo.Record, err error) {
		if err != nil {
			s.fail(fmt.Errorf("writing to topic %q: %w", s.settings.Topic, s.explain(err)))
			return
		}
		s.acknowledged.Add(1)
		r.Key, r.Value, r.Headers = nil, nil, nil // they may be large and outside the chunk
		if c.pending.Add(-1) == 0 {
			s.free <- c
		}
	}
	return c
}

// explain adds the broker's reason to an error, or what is known about it if the broker gives none.
func (s *Sender) explain(err error) error {
	switch reason := s.rejections.Reason(err); {
	case errors.Is(err, kerr.UnsupportedForMessageFormat):
		return fmt.Errorf("%w Formats before Kafka 0.11 have no headers, "+
			"and need --acks 1 if you may not read the topic's configuration", err)
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return fmt.Errorf("%w Without the right IdempotentWrite, use --acks 1", err)
	case errors.Is(err, kerr.InvalidTopicException):
		return fmt.Errorf("%w Only brokers can write to an internal topic", err)
	case reason != "":
		return admin.BrokerError(err, reason)
	case errors.Is(err, kerr.InvalidRecord): // brokers before Kafka 2.4 give no reason
		return fmt.Errorf("%w If the topic is compacted, give each record a key", err)
	}
	return err
}

// Send queues r, and blocks while too much is unacknowledged. It copies the key and value, but not the headers.
// If acknowledged is not nil, it is called when the broker has acknowledged r; such calls never overlap.
func (s *Sender) Send(r *kgo.Record, acknowledged func()) error {
	if err := s.check(r); err != nil {
		return err
	}
	if !s.current.hasRoom(len(r.Key) + len(r.Value)) {
		s.nextChunk()
	}
	if s.ctx.Err() != nil {
		return context.Cause(s.ctx)
	}
	c := s.current
	promise := c.promise
	if acknowledged != nil {
		promise = func(r *kgo.Record, err error) {
			if err == nil {
				acknowledged()
			}
			c.promise(r, err)
		}
	}
	s.client.Produce(s.ctx, c.add(r), promise)
	return nil
}

// check rejects a record that the client would reject only after it has accepted later ones.
func (s *Sender) check(r *kgo.Record) error {
	if last := s.topic.partitions - 1; s.settings.manualPartitions && int(r.Partition) > last {
		return fmt.Errorf("topic %q has no partition %d; its last is %d", s.settings.Topic, r.Partition, last)
	}
	size := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	if limit := s.topic.batchBytes - recordOverhead; size > limit {
		return fmt.Errorf("the record has %d bytes and the limit is %d; %s", size, limit, s.sizeAdvice())
	}
	return nil
}

func (s *Sender) sizeAdvice() string {
	if s.topic.batchBytes == maxBatchBytes {
		return "split it"
	}
	if s.topic.withheld {
		return "split it, because the cluster does not tell max.message.bytes and the default is assumed"
	}
	return fmt.Sprintf("raise max.message.bytes of topic %q", s.settings.Topic)
}

// nextChunk waits for a free chunk, or for a failure.
func (s *Sender) nextChunk() {
	if s.current.pending.Add(int32(len(s.current.records))) != 0 {
		select {
		case s.current = <-s.free:
		case <-s.ctx.Done():
			return
		}
	}
	s.current.reset()
}

// watch fails the Sender if records wait for --timeout without any acknowledgement. kgo's own delivery timeout does
// not apply to records in flight. Counting ticks leaves out the time for which the process was suspended, and
// the count begins when a throttle has ended.
func (s *Sender) watch(cluster *connect.Options) {
	ticker := time.NewTicker(retryInterval)
	defer ticker.Stop()
	var before int64
	for stalled := time.Duration(0); stalled <= s.settings.Linger+cluster.Timeout; stalled += retryInterval {
		select {
		case <-ticker.C:
		case <-s.ctx.Done():
			return
		}
		if now := s.acknowledged.Load(); now != before || s.client.BufferedProduceRecords() == 0 {
			before, stalled = now, 0
			s.responses.Store(0)
		}
		if cluster.IsThrottled() {
			stalled = 0
		}
	}
	cause := cluster.Explain(context.DeadlineExceeded)
	if s.responses.Load() > 0 {
		cause = errors.New("the broker keeps rejecting the records: " + cmp.Or(
			terminal.Escape(s.rejections.Latest()),
			"look for a full or failed disk, a closed partition or too few in-sync replicas"))
	}
	s.fail(fmt.Errorf("no acknowledgement in %v: %w", cluster.Timeout, cause))
}

// responseCounter counts Produce responses. kgo does not report the errors that it retries, so responses without
// acknowledgements are the only sign of them.
type responseCounter struct{ atomic.Int64 }

// OnBrokerRead implements kgo.HookBrokerRead.
func (c *responseCounter) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.Produce.Int16() && err == nil {
		c.Add(1)
	}
}

// Acknowledged returns the number of records that the broker has acknowledged.
func (s *Sender) Acknowledged() int64 { return s.acknowledged.Load() }

// Close waits for the queued records and disconnects. It returns nil only if all of them were acknowledged.
func (s *Sender) Close() error {
	_ = s.client.Flush(s.ctx) // fails only when s.ctx ends
	err := context.Cause(s.ctx)
	s.fail(kgo.ErrClientClosed)
	s.watchdog.Wait()
	s.client.Close()
	return err
}
