package recordview

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/records/produce"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/storage/committed"
	"gregor/broker/internal/storage/keyindex"
	"gregor/internal/limits/lru"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/internal/protocol/topickey"
)

const (
	// maxReads is the number of pages and steps of tails that a broker reads at once.
	maxReads = 8
	// maxCounts is the number of counts that it takes at once. They have their own turns, so that they displace nothing.
	maxCounts = 2
	// slotWait is how long a step waits for its turn, and syncWait how long for acknowledged records to become
	// readable. With stepTime, they stay below relay.GatherTimeout.
	slotWait = 500 * time.Millisecond
	syncWait = 250 * time.Millisecond
	// maxIdle is how long a tail waits for records before it checks rights and partitions again.
	maxIdle = time.Second
)

// Config is what the answers need. Audit may be nil.
type Config struct {
	Catalog    *replica.Catalog
	Cluster    *cluster.Cache
	Quotas     *quota.Manager
	Audit      *audit.Log
	KeyIndexes *keyindex.Indexer
	// SearchedBytes counts what searches read.
	SearchedBytes *atomic.Int64
}

// server answers the questions of this package.
type server struct {
	Config
	registry        *relay.Registry
	reads, searches chan struct{}
	counts          chan struct{}
	readers         sync.Pool // of *committed.Reader
	samples         keySamples
}

// Register makes this broker answer the questions about records.
func Register(registry *relay.Registry, c Config) {
	s := &server{
		Config: c, registry: registry,
		reads:    make(chan struct{}, maxReads),
		counts:   make(chan struct{}, maxCounts),
		searches: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)/4)),
		readers:  sync.Pool{New: func() any { return new(committed.Reader) }},
		samples:  keySamples{byTopic: lru.New[string, *keySample](maxSamples)},
	}
	relay.Answer(registry, askLayout, s.layout)
	relay.Answer(registry, askStep, s.step)
	relay.Answer(registry, askFilteredStep, s.step)
	relay.Answer(registry, askShownKeyStep, s.step)
	relay.Answer(registry, askRangeStep, s.step)
	relay.AnswerLocally(registry, produce.AskKeySample, s.sampleKeys)
	relay.AnswerWaiting(registry, askWait, s.wait)
	relay.AnswerWaiting(registry, protocol.Search, s.search)
	relay.AnswerWaiting(registry, protocol.SearchFiltered, s.search)
	relay.AnswerWaiting(registry, protocol.SearchEncodings, s.search)
	relay.AnswerWaiting(registry, protocol.SearchRange, s.search)
	relay.AnswerWaiting(registry, protocol.CountRecords,
		func(ctx context.Context, req api.Request, q protocol.CountQuery) (map[int32]int64, error) {
			return Count(ctx, registry.Caller(req), q)
		})
}

func (s *server) search(ctx context.Context, req api.Request, q protocol.SearchQuery) (protocol.Found, error) {
	return Search(ctx, s.registry.Caller(req), q)
}

// topic returns a topic on which the sender has the right op.
func (s *server) topic(req api.Request, op kmsg.ACLOperation, name string) (*replica.Topic, error) {
	if err := req.Check(op, api.Topic(name)); err != nil {
		return nil, err
	}
	t := s.Catalog.ByName(name)
	if t == nil || len(t.Announced()) == 0 {
		return nil, kafkaerr.New(kerr.UnknownTopicOrPartition,
			"topic %.255q does not exist; check the name, or create it first", name)
	}
	return t, nil
}

// readable returns a partition that consumers can read from this broker.
func readable(t *replica.Topic, number int32) (*replica.Partition, error) {
	p, err := replica.Leader(t, number, replica.NoEpoch)
	if err != nil {
		return nil, err
	}
	if err := p.CheckOpen(t.Config().Readable, topickey.ReadEnabled); err != nil {
		return nil, kafkaerr.New(kerr.NotLeaderForPartition, "%s", whyClosed(err))
	}
	// Until then, the end could be below records that the previous leader has shown (KIP-207).
	if p.Leadership().Replicated() && p.Log.HighWatermark() < p.EpochStart() {
		return nil, kafkaerr.New(kerr.OffsetNotAvailable,
			"the new leader of %s is waiting for its followers; try again", p.ID())
	}
	return p, nil
}

// whyClosed leaves out the text of the error code, which only makes Kafka clients retry and would mislead a person.
func whyClosed(err error) string {
	if closed, ok := errors.AsType[replica.ClosedError](err); ok {
		return string(closed)
	}
	return err.Error()
}

// step reads the partitions of a request that this broker leads.
func (s *server) step(ctx context.Context, req api.Request, in stepRequest) (stepResult, error) {
	t, err := s.topic(req, api.Read, in.Topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		// The broker that asks knows the topic. This one may only have to hear of it, as after a restart.
		return stepResult{Partitions: failed(in.Partitions, err)}, nil
	}
	if err != nil {
		return stepResult{}, err
	}
	if err := in.check(); err != nil {
		return stepResult{}, err
	}
	matcher, err := compile(in.Filter)
	if err != nil {
		return stepResult{}, err
	}
	if !in.Live {
		awaitAcknowledged(ctx, t, in.Partitions)
	}
	slots, what := s.reads, "reads"
	switch {
	case in.Count:
		slots, what = s.counts, "counts"
	case in.isSearch():
		slots, what = s.searches, "searches"
	}
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-time.After(slotWait):
		return stepResult{}, kafkaerr.New(kerr.ThrottlingQuotaExceeded,
			"broker %d is busy with %d other %s of records; try again", s.Cluster.Snapshot().Self, cap(slots), what)
	}
	if !in.Count && s.Quotas.Any(quota.Consume) {
		window := s.Quotas.Window(quota.Consume, req.Principal.Name, req.ClientID)
		in.ScanBytes = int64(min(float64(in.ScanBytes), window))
	}

	decoder, opaque := s.newDecoder(ctx, req, in), new(opaqueKeys)
	if in.ShownKey != nil {
		matcher.RequireKey(in.ShownKey)
		matcher.DecodeKey, matcher.OpaqueKey = decoder.keyAsJSON, opaque.note
	}
	out := s.runStep(ctx, t, in, matcher, decoder)
	if in.EveryEncoding && opaque.passing != nil { // the client repeats the step
		err := kafkaerr.New(kerr.RequestTimedOut, "its keys could not be decoded: %v", opaque.passing)
		out.Records, out.Partitions, opaque.examples = nil, failed(in.Partitions, err), protocol.OpaqueKeys{}
	}
	if in.ShownKey != nil {
		out.Opaque = &opaque.examples
	}
	if in.isSearch() {
		s.SearchedBytes.Add(out.Bytes)
	}
	if !in.Count {
		s.registry.ChargeFetch(req, out.Bytes)
		req.Meter().Read(t.Name, out.Bytes, int64(len(out.Records)))
	}
	return out, nil // also if ctx has ended: a broker that stops is no reason to end a tail on another
}

// awaitAcknowledged lets a user find what was just written with acks=1, as package syncbarrier does for a Fetch.
func awaitAcknowledged(ctx context.Context, t *replica.Topic, partitions []position) {
	ctx, cancel := context.WithTimeout(ctx, syncWait)
	defer cancel()
	for _, at := range partitions {
		if p, err := readable(t, at.Partition); err == nil {
			if end, unsynced := p.AcknowledgedEnd(); unsynced {
				committed.Wait(ctx, committed.ReadUncommitted, committed.Position{Log: p.Log, Offset: end - 1})
			}
		}
	}
}

// askWait returns when one of the positions may have become readable, or after maxIdle.
const askWait = relay.Question[stepRequest, struct{}]("records.wait")

func (s *server) wait(ctx context.Context, req api.Request, in stepRequest) (struct{}, error) {
	t, err := s.topic(req, api.Read, in.Topic)
	if err != nil {
		return struct{}{}, err
	}
	var positions []committed.Position
	for _, at := range in.Partitions {
		if p, err := readable(t, at.Partition); err == nil && at.Offset < atEnd {
			positions = append(positions, committed.Position{Log: p.Log, Offset: at.Offset})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, maxIdle)
	defer cancel()
	committed.Wait(ctx, in.Isolation, positions...)
	return struct{}{}, nil
}
