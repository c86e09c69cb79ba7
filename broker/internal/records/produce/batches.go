package produce

import (
	"runtime"
	"time"

	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
	"gregor/log/batch"
)

// appendMode is what an append depends on besides the batch.
type appendMode struct {
	deferred       bool // the caller sees to it that the log's Commit is called
	followsRefusal bool // see refusals
}

// appendBatch checks one record batch and appends it. It modifies records in place. A duplicate from an idempotent
// producer is not an error.
func (h *Handler) appendBatch(
	p *replica.Partition, records []byte, noZstd bool, t *transaction, mode appendMode,
) (log.Appended, error) {
	conf := p.Topic.Config()
	header, err := h.checkWithSchemas(p.Topic.Name, conf, records, batchRules(conf, noZstd, h.config.Now()), t)
	if err != nil {
		return log.Appended{}, err
	}
	return h.appendChecked(p, conf, records, header, t, mode)
}

// appendChecked is appendBatch for a batch that has passed the rules of conf.
func (h *Handler) appendChecked(
	p *replica.Partition, conf *config.Topic, records []byte, header batch.Header, t *transaction, mode appendMode,
) (_ log.Appended, err error) {
	if header.Transactional() {
		if err := t.enter(p, &header); err != nil {
			return log.Appended{}, err
		}
		defer t.leave(p)
	}
	if storesMessageSets(p, conf) {
		return h.storeSet(p, records, setOptions(conf, header.Codec()))
	}
	if want := conf.Compression.Codec; want != config.CodecProducer && batch.Codec(want) != header.Codec() {
		if records, header, err = h.recompress(records, batch.Codec(want), int(conf.MaxMessageBytes)); err != nil {
			return log.Appended{}, err
		}
	}
	o := log.AppendOptions{LeaderEpoch: p.LeaderEpoch()}
	if header.Transactional() && t.version >= addPartitionsVersion || mode.followsRefusal {
		o.Sequence = log.SequenceFromZero
	} else {
		o.Deferred = mode.deferred
	}
	appended, err := p.Log.Append(records, header, o)
	h.config.DiskAlarm.NoteAppend(err)
	if mode.followsRefusal {
		err = retryGap(err)
	}
	return appended, err
}

// maxSmallDecoder divides the two pools of checkers. A checker keeps its decoders, so with one pool there would soon be
// a large one for every request that runs at a time, and not only for those that the workspace lets in.
const maxSmallDecoder = 512 << 10

// check validates a batch against the rules of its topic. The inspector may be nil.
func (h *Handler) check(
	conf *config.Topic, records []byte, rules batch.Rules, inspector *batch.Inspector,
) (batch.Header, error) {
	need := workspace.ToDecompress(records)
	lease, err := h.config.Workspace.Reserve(need)
	if err != nil {
		return batch.Header{}, err
	}
	defer lease.Release()
	checkers := &h.checkers
	if need > maxSmallDecoder {
		checkers = &h.largeCheckers
	}
	checker := checkers.Get().(*batch.Checker)
	checker.Inspector = inspector
	header, err := checker.Check(records, rules)
	checker.Inspector = nil
	checkers.Put(checker)
	if err == nil {
		err = h.checkDeliverable(conf, records, rules.Now)
	}
	return header, err
}

// minYieldBytes is the size from which checking a compressed request takes far longer than a yield.
const minYieldBytes = 64 << 10

// yieldAfterDecompressing lets syncs begin and end between the large compressed requests of a connection. If as many
// connections as cores have several each, the disk would otherwise be idle until they have checked them all.
func (req *request) yieldAfterDecompressing() {
	if req.Size < minYieldBytes || req.Prechecked != nil {
		return
	}
	for i := range req.body.Topics {
		for _, in := range req.body.Topics[i].Partitions {
			if workspace.ToDecompress(in.Records) > 0 {
				runtime.Gosched()
				return
			}
		}
	}
}

// recompress returns a copy of a batch with the codec of the topic's compression.type.
func (h *Handler) recompress(records []byte, codec batch.Codec, maxBytes int) ([]byte, batch.Header, error) {
	lease, err := h.config.Workspace.Reserve(workspace.ToDecompress(records) + workspace.ToCompress)
	if err != nil {
		return nil, batch.Header{}, err
	}
	defer lease.Release()
	c := h.converters.Get().(*batch.Converter)
	defer h.converters.Put(c)
	out, err := c.Recompress(nil, records, codec, maxBytes, 0)
	if err != nil {
		return nil, batch.Header{}, err
	}
	header, err := batch.ReadHeader(out)
	return out, header, err
}

// batchRules returns what a topic requires of a batch.
func batchRules(t *config.Topic, noZstd bool, now time.Time) batch.Rules {
	return batch.Rules{
		RequireKey:    t.CleanupPolicy.Compact,
		LogAppendTime: t.TimestampType == config.LogAppendTime,
		Now:           now.UnixMilli(),
		BeforeMax:     t.TimestampBeforeMaxMs,
		AfterMax:      t.TimestampAfterMaxMs,
		MaxBytes:      int(t.MaxMessageBytes),
		// Kafka's default, 2 GiB, would not bound anything.
		MaxDecompressed: min(int64(t.MaxDecompressedBytes), batch.DefaultMaxDecompressed),
		NoZstd:          noZstd,
	}
}
