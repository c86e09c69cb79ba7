package broker

import (
	"time"

	"gregor/broker/config"
	"gregor/broker/internal/replica"
	"gregor/log"
	"gregor/log/batch"
)

// appendBatch checks one batch from a client and writes it, as part of e's transaction if it is of one. Records are changed in place. A duplicate of an idempotent producer is no error.
func (b *Broker) appendBatch(p *replica.Partition, records []byte, noZstd bool, e *enlisted) (log.Appended, error) {
	if err := p.CheckLeader(); err != nil {
		return log.Appended{}, err
	}
	conf := p.Topic.Config()
	checker := b.checkers.Get().(*batch.Checker)
	h, err := checker.Check(records, produceRules(conf, noZstd, b.now()))
	b.checkers.Put(checker)
	if err != nil {
		return log.Appended{}, err
	}
	if h.Transactional() {
		leave, err := e.admit(p, &h)
		if err != nil {
			return log.Appended{}, err
		}
		defer leave()
	}
	if conf.Magic < 2 {
		return b.storeSet(p, records, setOptions(conf, h.Codec()))
	}
	if want := conf.Compression.Codec; want != config.CodecProducer && batch.Codec(want) != h.Codec() {
		if records, h, err = b.recompress(records, batch.Codec(want), int(conf.MaxMessageBytes)); err != nil {
			return log.Appended{}, err
		}
	}
	write := p.Log.Append
	if h.Transactional() && e.addsPartitions() {
		write = p.Log.AppendFromZero
	}
	appended, err := write(records, h, p.LeaderEpoch())
	b.diskAlarm.NoteAppend(err)
	return appended, err
}

// recompress makes the batch one with the codec of the topic (compression.type), in memory of its own: the only batches that are not
// stored as they came.
func (b *Broker) recompress(records []byte, codec batch.Codec, maxBytes int) ([]byte, batch.Header, error) {
	c := b.converters.Get().(*batch.Converter)
	defer b.converters.Put(c)
	out, err := c.Recompress(nil, records, codec, maxBytes, 0)
	if err != nil {
		return nil, batch.Header{}, err
	}
	h, err := batch.ReadHeader(out)
	return out, h, err
}

// produceRules is what a topic asks of a batch.
func produceRules(t *config.Topic, noZstd bool, now time.Time) batch.Rules {
	return batch.Rules{
		RequireKey:    t.CleanupPolicy.Compact,
		LogAppendTime: t.TimestampType == config.LogAppendTime,
		Now:           now.UnixMilli(),
		BeforeMax:     t.TimestampBeforeMaxMs,
		AfterMax:      t.TimestampAfterMaxMs,
		MaxBytes:      int(t.MaxMessageBytes),
		// Kafka's default, 2 GiB, is no bound.
		MaxDecompressed: min(int64(t.MaxDecompressedBytes), batch.DefaultMaxDecompressed),
		NoZstd:          noZstd,
	}
}
