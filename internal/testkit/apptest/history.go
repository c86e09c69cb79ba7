package apptest

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// sale is the number of a sale, from 1 on. It is the key of its records, and decides what becomes of them.
type sale int64

// saleOf returns 0 for a record that the application has not written.
func saleOf(r *kgo.Record) sale {
	n, _ := strconv.ParseInt(string(r.Key), 10, 64)
	return sale(n)
}

func (s sale) partition() int32 { return int32(s % partitions) }

func (s sale) record(topic string, value []byte) *kgo.Record {
	return &kgo.Record{Topic: topic, Partition: s.partition(), Key: fmt.Append(nil, s), Value: value}
}

// step is something that happens to a sale in a topic or a group.
type step struct{ verb, where string }

// written means that the cluster has acknowledged or served the record.
func written(topic string) step { return step{"written", topic} }

// received means that a member of the group has had the record.
func received(group string) step { return step{"received", group} }

// finished means that the cluster has confirmed a commit or an acknowledgement of the record.
func finished(group string) step { return step{"finished", group} }

// inDoubt means that a move may have lost the progress of whoever writes the sale to the topic.
func inDoubt(topic string) step { return step{"in doubt", topic} }

// history has the time of each step of each sale. It is safe for concurrent use.
type history struct {
	mu    sync.Mutex
	sales sale
	times map[step]map[sale]time.Time
	// settled is a time at which no client held records. During a rebalance, a member may well get a record that
	// another has just finished.
	settled  time.Time
	repeated error // the first record that was finished by then, and came again
}

func (h *history) next() sale {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sales++
	return h.sales
}

func (h *history) last() sale {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sales
}

// note keeps the first time of a step.
func (h *history) note(what step, s sale) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.times[what] == nil {
		h.times[what] = map[sale]time.Time{}
	}
	if h.times[what][s].IsZero() {
		h.times[what][s] = time.Now()
	}
}

func (h *history) noteAll(what step, records []*kgo.Record) {
	for _, r := range records {
		h.note(what, saleOf(r))
	}
}

func (h *history) has(what step, s sale) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.times[what][s].IsZero()
}

// all returns the sales that have taken a step, in their order.
func (h *history) all(what step) []sale {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.times[what]))
}

func (h *history) forget(what step, after time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.times[what], func(_ sale, at time.Time) bool { return at.After(after) })
}

func (h *history) settle() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.settled = time.Now()
}

// receive notes the records that a member of a group has got.
func (h *history) receive(group string, records []*kgo.Record) {
	h.noteAll(received(group), records)
	h.noteRepeated(h.findRepeated(group, records))
}

// findRepeated returns an error for the first of the records that the group had finished when the history was settled.
func (h *history) findRepeated(group string, records []*kgo.Record) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range records {
		if at, done := h.times[finished(group)][saleOf(r)]; done && !at.After(h.settled) {
			return wrongf("%s has got %s again, %v after it had finished it", group, place(r), time.Since(at))
		}
	}
	return nil
}

// noteRepeated keeps the first result of findRepeated that is not nil.
func (h *history) noteRepeated(repeated error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.repeated == nil {
		h.repeated = repeated
	}
}

func (h *history) firstRepeated() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.repeated
}

func place(r *kgo.Record) string {
	return fmt.Sprintf("sale %d at offset %d of %s-%d", saleOf(r), r.Offset, r.Topic, r.Partition)
}
