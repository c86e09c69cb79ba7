package produce

import (
	"errors"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
	"gregor/log/batch"
)

// Clients from 0.8 to 0.10 send message sets, with Produce versions 0 to 2.
//
//   - A set has messages of magic 0 or 1, compressed ones inside a wrapper. As in Kafka up to 3.9, the magic is not
//     checked against the version, and a batch of magic 2 is accepted too. A truncated last message is dropped.
//   - A set becomes one batch, or several if one would exceed max.message.bytes, because the old formats applied that
//     limit to each message. Kafka responds with MESSAGE_TOO_LARGE in that case.
//   - A set without a complete message is not an error: nothing is appended, and the base offset is -1.

func nothingAppended() log.Appended {
	return log.Appended{BaseOffset: -1, LastOffset: -1, Timestamp: -1}
}

// appendSet checks a message set and appends it in the topic's format. It may modify records in place.
func (h *Handler) appendSet(p *replica.Partition, records []byte, t *transaction) (log.Appended, error) {
	if len(records) > batch.MagicPos && records[batch.MagicPos] == 2 {
		return h.appendBatch(p, records, true, t, appendMode{})
	}
	conf := p.Topic.Config()
	if err := h.checkSetSchemas(p.Topic.Name, conf, records, t); err != nil {
		return nothingAppended(), err
	}
	need := workspace.ToDecompress(records)
	if need > 0 || conf.Compression.Codec != config.CodecProducer {
		need += workspace.ToCompress
	}
	lease, err := h.config.Workspace.Reserve(need)
	if err != nil {
		return nothingAppended(), err
	}
	defer lease.Release() // and before each append, so that a slow disk holds up no other
	c := h.converters.Get().(*batch.Converter)
	defer func() {
		c.Release()
		h.converters.Put(c)
	}()
	rules := batchRules(conf, true, h.config.Now())
	if storesMessageSets(p, conf) {
		out, codec, err := c.Collect(nil, records, rules)
		if err != nil || len(out) == 0 {
			return nothingAppended(), err
		}
		lease.Release()
		return h.storeSet(p, out, setOptions(conf, codec))
	}
	codec := batch.Codec(-1)
	if conf.Compression.Codec != config.CodecProducer {
		codec = batch.Codec(conf.Compression.Codec)
	}
	out, header, err := c.Legacy(nil, records, rules, codec)
	if errors.Is(err, batch.ErrTooLarge) {
		if out, err := c.Split(nil, records, rules, codec); err == nil {
			if err := h.checkDeliverable(conf, out, rules.Now); err != nil {
				return nothingAppended(), err
			}
			lease.Release()
			return h.storeBatches(p, out)
		}
	}
	if err == nil {
		err = h.checkDeliverable(conf, out, rules.Now)
	}
	if err != nil || header.Count == 0 {
		return nothingAppended(), err
	}
	lease.Release()
	appended, err := p.Log.Append(out, header, log.AppendOptions{LeaderEpoch: p.LeaderEpoch()})
	h.config.DiskAlarm.NoteAppend(err)
	return appended, err
}

// storeBatches appends several batches, all or none.
func (h *Handler) storeBatches(p *replica.Partition, batches []byte) (log.Appended, error) {
	appended, err := p.Log.AppendSet(p.LeaderEpoch(), func(base int64) ([]byte, error) {
		err := batch.ShiftSet(batches, base)
		return batches, err
	})
	h.config.DiskAlarm.NoteAppend(err)
	return appended, err
}

// storesMessageSets reports whether a partition is written with magic 0 or 1. A replicated one never is, even if it
// inherits such a format from the broker: without leader epochs, its replicas could diverge.
func storesMessageSets(p *replica.Partition, conf *config.Topic) bool {
	return conf.Magic < 2 && len(p.Leadership().Replicas) <= 1
}

// setOptions returns how a topic with message.format.version below 0.11 stores records that arrived with codec.
func setOptions(t *config.Topic, codec batch.Codec) batch.SetOptions {
	if t.Compression.Codec != config.CodecProducer {
		codec = batch.Codec(t.Compression.Codec)
	}
	return batch.SetOptions{Magic: t.Magic, Codec: codec, MaxBytes: int(t.MaxMessageBytes)}
}

// storeSet appends a checked batch of magic 2 as messages of magic 0 or 1.
func (h *Handler) storeSet(p *replica.Partition, records []byte, o batch.SetOptions) (log.Appended, error) {
	w := h.setBuilders.Get().(*setBuilder)
	defer h.putSetBuilder(w)
	// Offsets inside compressed data must be absolute in magic 0: such sets are built when the offset is known.
	late := o.Magic == 0 && o.Codec != batch.None
	if !late {
		if err := w.build(records, 0, o); err != nil {
			return log.Appended{}, err
		}
	}
	appended, err := p.Log.AppendSet(p.LeaderEpoch(), func(base int64) ([]byte, error) {
		if late {
			err := w.build(records, base, o)
			return w.out, err
		}
		err := batch.ShiftSet(w.out, base)
		return w.out, err
	})
	h.config.DiskAlarm.NoteAppend(err)
	return appended, err
}

// noteConverted counts records that arrived in another format than the topic stores.
func (h *Handler) noteConverted(req api.Request, t *replica.Topic, records []byte, a log.Appended) {
	if a.LastOffset < 0 || a.Duplicate || len(records) <= batch.MagicPos ||
		int8(records[batch.MagicPos]) == t.Config().Magic {
		return
	}
	h.config.Conversions.Produced(conversion.ClientOf(req), a.LastOffset-a.BaseOffset+1, int64(len(records)))
}

// setBuilder is scratch memory for converting a batch to a message set.
type setBuilder struct {
	down batch.Downgrader
	out  []byte
}

// maxPooledSet is the size of the largest buffer that is kept for reuse.
const maxPooledSet = 1 << 20

// build converts a batch of magic 2 to a set in w.out that starts at offset base.
func (w *setBuilder) build(records []byte, base int64, o batch.SetOptions) (err error) {
	batch.Stamp(records, base, -1)
	w.out, err = w.down.Set(w.out[:0], records, o)
	return err
}

func (h *Handler) putSetBuilder(w *setBuilder) {
	w.down.Release()
	if cap(w.out) > maxPooledSet {
		w.out = nil
	}
	h.setBuilders.Put(w)
}
