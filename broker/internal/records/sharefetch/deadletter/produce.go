package deadletter

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/produce"
	"gregor/broker/internal/replication/replica"
	"gregor/log/batch"
)

// commitTimeout is how long another broker waits for its followers. It is long because each retry is a duplicate.
const commitTimeout = 30 * time.Second

// produceFitting writes as much of the plan as the target takes in one batch. Only the target knows that for sure,
// because it may store the batch with another compression.
func (w *Writer) produceFitting(ctx context.Context, target *replica.Partition, plan batchPlan) (built, error) {
	for {
		b, err := plan.build(ctx)
		if err != nil {
			return built{}, err
		}
		if err = w.produce(ctx, target, b.bytes); err == nil {
			return b, nil
		}
		code := kafkaerr.Of(err)
		switch tooLarge := code == kerr.MessageTooLarge || code == kerr.RecordListTooLarge; {
		case tooLarge && b.records > 1:
			plan.maxRecords = b.records / 2
		case tooLarge && b.sourceCodec != batch.None && plan.codec == batch.None:
			// The record may have fitted into its own topic only because it was compressed. The readers of the dead
			// letters may lack its codec, but every consumer reads gzip.
			plan.maxRecords = 1
			plan.codec = batch.Gzip
		case tooLarge && b.sourceCodec != batch.None && plan.codec != b.sourceCodec:
			// gzip misses repetitions over 32 KiB apart. Without a copy, the job is lost or holds up its queue.
			plan.codec = b.sourceCodec
		case tooLarge && plan.copy && !plan.mustCopy && b.uncopied == 0:
			plan.maxRecords = 1
			plan.codec = batch.None
			plan.whyUncopied = fmt.Sprintf(
				"the record is too large for the dead-letter topic, whose max.message.bytes is %d",
				target.Topic.Config().MaxMessageBytes)
		case code == kerr.InvalidRecord && target.Topic.Config().CleanupPolicy.Compact:
			return built{}, kafkaerr.New(code,
				"the topic %q is compacted, and a dead letter has no key; set cleanup.policy=delete on it",
				target.Topic.Name)
		default:
			return built{}, fmt.Errorf("writing to %s: %w", target.ID(), err)
		}
	}
}

// produce writes a batch and returns once it is committed.
func (w *Writer) produce(ctx context.Context, target *replica.Partition, records []byte) error {
	// A broker would close the connection on a request that is far too large, without saying why.
	if limit := int(target.Topic.Config().MaxMessageBytes); len(records) > limit {
		return kafkaerr.New(kerr.MessageTooLarge,
			"a dead letter of %d bytes does not fit; raise the topic's max.message.bytes from %d", len(records), limit)
	}
	if target.Leadership().IsLeader {
		return w.config.Append(ctx, target, records)
	}
	return produce.AppendRemote(ctx, w.config.Peers, target, records, commitTimeout)
}
