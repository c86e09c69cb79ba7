package produce

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/registry/validation"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log/batch"
)

// checkNotRegistry keeps the registry the only writer of its topic.
func (h *Handler) checkNotRegistry(t *replica.Topic) error {
	if h.config.Schemas == nil || t.Name != replica.SchemasTopic {
		return nil
	}
	return kafkaerr.New(kerr.InvalidTopicException, "only the schema registry writes to %s; use its REST API, or "+
		"restart the brokers without gregor.registry.listener", t.Name)
}

// checkWithSchemas is check, and also validates the schema ids if the topic asks for that.
func (h *Handler) checkWithSchemas(
	topic string, conf *config.Topic, records []byte, rules batch.Rules, t *transaction,
) (header batch.Header, err error) {
	if !validation.Required(conf) {
		return h.check(conf, records, rules, nil)
	}
	err = h.config.Schemas.Validate(topic, conf, t.guard.Unlocked, func(i *batch.Inspector) (err error) {
		header, err = h.check(conf, records, rules, i)
		return err
	})
	return header, err
}

// checkSetSchemas validates the schema ids in a message set. Few clients send those, so it is read twice.
func (h *Handler) checkSetSchemas(topic string, conf *config.Topic, set []byte, t *transaction) error {
	if !validation.Required(conf) {
		return nil
	}
	return h.config.Schemas.Validate(topic, conf, t.guard.Unlocked, func(i *batch.Inspector) error {
		lease, err := h.config.Workspace.Reserve(workspace.ToDecompress(set))
		if err != nil {
			return err
		}
		defer lease.Release()
		reader := h.readers.Get().(*batch.Reader)
		defer h.readers.Put(reader)
		defer reader.Release()
		return inspectSet(reader, set, batchRules(conf, true, h.config.Now()).MaxDecompressed, i)
	})
}

// inspectSet stops at the first record that is rejected, since the old versions of Produce cannot list records.
func inspectSet(reader *batch.Reader, set []byte, limit int64, i *batch.Inspector) error {
	i.HasHeaders = false
	var r batch.Record
	for len(set) > batch.MagicPos {
		size, err := batch.EntrySize(set)
		if err != nil || size > len(set) { // a truncated last message is dropped
			return err
		}
		if err := reader.Reset(set[:size], limit); err != nil {
			return err
		}
		for reader.Next(&r) {
			if why := i.Inspect(r.Key, r.Value); why != nil {
				return fmt.Errorf("%w: %v", batch.ErrInvalid, why)
			}
			if limit -= int64(len(r.Key) + len(r.Value) + batch.OverheadSize); limit <= 0 {
				return fmt.Errorf("%w: the set exceeds max.decompressed.message.bytes", batch.ErrTooLarge)
			}
		}
		if err := reader.Err(); err != nil {
			return err
		}
		set = set[size:]
	}
	return nil
}
