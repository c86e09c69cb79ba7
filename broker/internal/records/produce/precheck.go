package produce

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/registry/validation"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log/batch"
	"gregor/wire"
)

// precheck checks the compressed batches of a request while its connection appends those of the previous one. The
// check of an uncompressed batch costs too little to be worth another core.
type precheck struct {
	handler *Handler
	noZstd  bool
	batches []precheckedBatch // in the order of the request
}

type precheckedBatch struct {
	in     *kmsg.ProduceRequestTopicPartition
	conf   *config.Topic // whose rules were applied
	header batch.Header
	err    error
}

// precheck implements api.Route.Precheck.
func (h *Handler) precheck(req api.Request) wire.Precheck {
	r := req.Body.(*kmsg.ProduceRequest)
	// A transactional request can hold back the next one, and one with acks=0 can end the connection.
	if r.Version < batchVersion || r.TransactionID != nil || r.Acks == 0 {
		return nil
	}
	var batches []precheckedBatch
	for i := range r.Topics {
		t, _ := h.lookup(r.Version, r.Topics[i].Topic, r.Topics[i].TopicID)
		if t == nil || !req.May(api.Write, api.Topic(t.Name)) {
			continue
		}
		for j := range r.Topics[i].Partitions {
			in, conf := &r.Topics[i].Partitions[j], t.Config()
			if mayPrecheck(t.Partition(in.Partition), conf, in.Records) {
				batches = append(batches, precheckedBatch{in: in, conf: conf})
			}
		}
	}
	if len(batches) == 0 {
		return nil
	}
	return &precheck{handler: h, noZstd: r.Version < zstdVersion, batches: batches}
}

// mayPrecheck leaves out the checks that wait for the schema registry, and those that put the time into the batch.
func mayPrecheck(p *replica.Partition, conf *config.Topic, records []byte) bool {
	return p != nil && p.Leadership().IsLeader && workspace.ToDecompress(records) > 0 &&
		!conf.Restoring && !validation.Required(conf) && conf.TimestampType != config.LogAppendTime
}

// Run implements wire.Precheck.
func (c *precheck) Run() {
	h := c.handler
	for i := range c.batches {
		b := &c.batches[i]
		b.header, b.err = h.check(b.conf, b.in.Records, batchRules(b.conf, c.noZstd, h.config.Now()), nil)
	}
}

// take returns the result for an entry of the request, or nil if it has none. It is called for each entry in order, and
// c may be nil.
func (c *precheck) take(in *kmsg.ProduceRequestTopicPartition) *precheckedBatch {
	if c == nil || len(c.batches) == 0 || c.batches[0].in != in {
		return nil
	}
	b := &c.batches[0]
	c.batches = c.batches[1:]
	return b
}
