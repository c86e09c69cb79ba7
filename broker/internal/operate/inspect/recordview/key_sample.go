package recordview

import (
	"context"
	"sync"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/internal/keyhash"
	"gregor/internal/limits/lru"
)

const (
	sampleRecords  = 128
	sampleKeyBytes = 512
	// Unless those records show Java's hash, the sample also has the newest partitionRecords of some partitions.
	samplePartitions = 12
	partitionRecords = 32
	sampleScanBytes  = 4 << 20
	// A sample is kept for sampleAge, so that a write seldom costs a read.
	sampleAge  = 10 * time.Second
	maxSamples = 128
)

// keySamples has the latest sample of the topics to which this broker has lately written keys.
type keySamples struct {
	mu      sync.Mutex
	byTopic *lru.Cache[string, *keySample]
}

type keySample struct {
	topicID    [16]byte
	partitions int
	taken      time.Time

	// Whoever has made the sample sets the fields below, and then closes filled.
	filled chan struct{}
	keys   *keyhash.Sample
	// brief says that no record was read, so that the first one, which may show the topic's hash, is not missed.
	brief bool
}

// get reports whether the sample is new, in which case the caller has to fill it. It then has the keys of the last one.
func (k *keySamples) get(l layout) (_ *keySample, isNew bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	sample := &keySample{topicID: l.ID, partitions: len(l.Leaders), taken: time.Now(), filled: make(chan struct{})}
	if last, ok := k.byTopic.Get(l.Topic); ok && last.topicID == l.ID && last.partitions == len(l.Leaders) {
		select {
		case <-last.filled:
		default:
			return last, false
		}
		if !last.brief && time.Since(last.taken) < sampleAge {
			return last, false
		}
		sample.keys = last.keys
	}
	k.byTopic.Put(l.Topic, sample, 1)
	return sample, true
}

// sampleKeys answers produce.AskKeySample.
func (s *server) sampleKeys(ctx context.Context, _ api.Request, topic string) (*keyhash.Sample, error) {
	self := s.registry.Unrestricted()
	l, err := layoutOf(ctx, self, topic, toContinue)
	if err != nil {
		return nil, err
	}
	sample, isNew := s.samples.get(l)
	if !isNew {
		select {
		case <-sample.filled:
			return sample.keys, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	defer close(sample.filled)
	keys, records := readKeys(ctx, self, l)
	// An outage or a retention that has emptied the topic does not change the hash of its producers.
	keepLast := sample.keys != nil && sample.keys.Hash() != keyhash.Default &&
		(records == 0 || (keys.Partial && keys.Hash() == keyhash.Default))
	if !keepLast {
		sample.keys, sample.brief = keys, records == 0
	}
	return sample.keys, nil
}

func readKeys(ctx context.Context, c relay.Caller, l layout) (_ *keyhash.Sample, records int) {
	keys := &keyhash.Sample{Partitions: len(l.Leaders)}
	read := func(q Query, add func(key []byte, partition int32, offset int64, tombstone bool)) {
		q.Topic, q.Uncommitted, q.Cut = l.Topic, true, sampleKeyBytes
		in, err := q.request(l)
		var g gathered
		if err == nil {
			in.ScanBytes = sampleScanBytes * int64(q.Limit) / sampleRecords
			g, err = gather(ctx, c, l, in)
		}
		keys.Partial = keys.Partial || err != nil || len(g.Unavailable) > 0
		records += len(g.records)
		for _, r := range g.records {
			if !r.Key.Cut() {
				add(r.Key.Data, r.Partition, r.Offset, r.Value.Null())
			}
		}
	}
	read(Query{NewestFirst: true, Limit: sampleRecords}, keys.Add)
	// One busy key may have all of those. A leader that does not answer is not waited for again.
	for partition := range int32(min(len(l.Leaders), samplePartitions)) {
		if keys.NeedsOldest() && !keys.Partial {
			q := Query{NewestFirst: true, Limit: partitionRecords}
			q.Partition = &partition
			read(q, keys.Add)
		}
	}
	if keys.NeedsOldest() {
		read(Query{Limit: sampleRecords}, keys.AddOldest)
	}
	return keys, records
}
