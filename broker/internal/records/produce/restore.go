package produce

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/batch"
)

// While a topic has gregor.restoring, `gregor data archive restore` writes records at their original offsets.
//
//   - A request has any number of batches without a producer id. They carry their offsets, and the first must begin at
//     the log end. A request that is repeated is therefore refused, and cannot write twice.
//   - A batch may have offsets but no records, like those that compaction leaves. It stands for what is not restored:
//     the offsets before the archive, aborted records and transaction markers.

// checkNotHidden makes the producers of a deleted topic retry until its restore is complete. The broker that restores it
// relays its writes. sender is nil for the broker's own batches.
func checkNotHidden(t *replica.Topic, sender *api.Request) error {
	if !t.Hidden() || sender != nil && relay.IsRelayed(*sender) {
		return nil
	}
	return replica.ClosedError(fmt.Sprintf("topic %s is being restored, and takes records when that is complete", t.Name))
}

// appendRestored checks such a request for one partition, and appends all of it or nothing.
func (h *Handler) appendRestored(p *replica.Partition, records []byte, noZstd bool) (log.Appended, error) {
	checker := h.checkers.Get().(*batch.Checker)
	first, err := checkRestored(checker, records, batchRules(p.Topic.Config(), noZstd, h.config.Now()))
	h.checkers.Put(checker)
	if err != nil {
		return log.Appended{}, err
	}
	appended, err := p.Log.AppendSet(p.LeaderEpoch(), func(end int64) ([]byte, error) {
		if first != end {
			return nil, refuseRestored(fmt.Sprintf("the log ends at offset %d, not %d", end, first))
		}
		return records, nil
	})
	h.config.DiskAlarm.NoteAppend(err)
	return appended, err
}

// checkRestored returns the first offset. The log checks that those of the other batches follow it.
func checkRestored(checker *batch.Checker, records []byte, rules batch.Rules) (first int64, err error) {
	for rest := records; ; {
		h, err := batch.ReadHeader(rest)
		if err != nil || h.Size() > len(rest) || h.ProducerID >= 0 || h.BaseOffset > maxRestoredOffset {
			return 0, refuseRestored("these records are not from it")
		}
		if len(rest) == len(records) {
			first = h.BaseOffset
		}
		one := rest[:h.Size()]
		if len(one) > batch.HeaderSize || h.Count != 0 || h.Attributes != 0 || h.MaxTimestamp != -1 {
			batch.Stamp(one, 0, h.LeaderEpoch) // as a client's batch has it
			if _, err := checker.Check(one, rules); err != nil {
				return 0, err
			}
			batch.Stamp(one, h.BaseOffset, h.LeaderEpoch)
		}
		if rest = rest[len(one):]; len(rest) == 0 {
			return first, nil
		}
	}
}

// countRestored returns the number of records in restored batches, which may span many more offsets.
func countRestored(records []byte) (count int64) {
	for {
		h, err := batch.ReadHeader(records)
		if err != nil || h.Size() > len(records) {
			return count
		}
		count += int64(h.Count)
		records = records[h.Size():]
	}
}

// maxRestoredOffset leaves room for more records than can ever be written.
const maxRestoredOffset = 1 << 62

func refuseRestored(reason string) error {
	return kafkaerr.New(kerr.InvalidRecord,
		"the topic has gregor.restoring=true and takes writes only from gregor data archive restore: %s", reason)
}
