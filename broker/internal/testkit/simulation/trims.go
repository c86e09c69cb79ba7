package simulation

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
)

// watchTrims reads the first records of a trimmed partition from each of its later leaders. The audit after a round
// would miss deleted records that are back only until the next trim or the next election.
func (r *run) watchTrims() {
	s := r.client.newSession(0)
	defer s.close()
	for r.sleep(time.Second) {
		var m *kmsg.MetadataResponse
		for _, h := range r.histories() {
			known := h.epochWithTrims.Load()
			if known == nil {
				continue
			}
			if m == nil {
				var err error
				if m, err = s.metadata(r.ctx, s.anyNode()); err != nil {
					break
				}
			}
			d := describe(m, h.partition)
			if d.Leader < 0 || d.LeaderEpoch <= *known {
				continue
			}
			if first, err := r.readFirst(s, h.partition, d); err == nil {
				r.check(h.checkTrimmed(first))
				h.epochWithTrims.CompareAndSwap(known, &d.LeaderEpoch)
			}
		}
	}
}

// readFirst returns the first batches that a leader serves in its epoch.
func (r *run) readFirst(s *session, p *partition, d kmsg.MetadataResponseTopicPartition) (reading, error) {
	start, err := s.logStart(r.ctx, d.Leader, d.LeaderEpoch, shortTimeout, p)
	if err != nil {
		return reading{}, err
	}
	fetch := kafkatest.FetchRequest(p.topic, p.index, start, 0)
	fetch.Topics[0].Partitions[0].CurrentLeaderEpoch = d.LeaderEpoch
	fetch.Topics[0].Partitions[0].PartitionMaxBytes = 1 // which gets one whole batch
	fetched, err := ask[*kmsg.FetchResponse](r.ctx, s, d.Leader, shortTimeout, fetch)
	if err != nil {
		return reading{}, err
	}
	got := fetched.Topics[0].Partitions[0]
	return reading{batches: got.RecordBatches, from: start}, refusal(d.Leader, got.ErrorCode)
}

// checkTrimmed requires that a reading has no record beyond which a trim was acknowledged.
func (h *history) checkTrimmed(r reading) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen, _ := h.decode(r) // the audit judges the content
	for e, places := range seen {
		if e.trimmed && places[0].offset == e.offset {
			return fmt.Errorf("%w: a new leader starts %s at %d, and has the trimmed %s",
				ErrUndeleted, h.name, r.from, e)
		}
	}
	return nil
}
