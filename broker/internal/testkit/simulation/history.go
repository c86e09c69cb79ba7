package simulation

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/log/batch"
)

// nameHeader is the header in which a record has the name of its history and its number there. A tombstone has no
// value that could tell them.
const nameHeader = "name"

var (
	// ErrUndeleted is the violation of a record that is served after its deletion was acknowledged.
	ErrUndeleted = errors.New("a deleted record is back")
	// ErrReusedOffset is the violation of an acknowledged offset that is given to another record. No loss excuses it.
	ErrReusedOffset = errors.New("an offset has a second record")
)

// history is all records that were sent to a partition of a drawn topic. It cannot predict the bytes of the log,
// because the draw may let the broker compress, stamp, repeat, delete or lose records.
type history struct {
	*partition // has the name, and how long the writer has waited
	// name differs from that of the same partition in an earlier topic of that name.
	name    string
	allowed *allowances
	// epochWithTrims is the latest leader epoch that is known to keep to the trims, or nil before the first.
	epochWithTrims atomic.Pointer[int32]

	mu        sync.Mutex
	entries   []*entry
	lastOfKey map[string]int
	byOffset  map[int64]*entry // has the acknowledged records
	// ambiguous has the keys whose last record in the log may not be the last that was sent.
	ambiguous map[string]bool
	// bytes is an upper limit of what has been appended, and repeatedBytes what retries and markers may have added.
	bytes, repeatedBytes int64
	trimRequested        int64 // the highest offset of any DeleteRecords
	trimConfirmed        int64 // the highest offset of an acknowledged one
	// trimmedWithoutStore is what trimRequested was when the store last failed.
	trimmedWithoutStore int64
	// sentBatches has the checksum of each batch. It is nil unless the log must keep them as they were sent.
	sentBatches map[uint32]bool
	// backedUp is the time before which a restore must keep what was acknowledged.
	backedUp time.Time
	// start and end are those of the log at the last audit.
	start, end int64
	// openTrims has the offsets of the trims of this round that have not been acknowledged.
	openTrims []int64
	setbacks  setbacks
}

// entry is a record that was sent.
type entry struct {
	number      int
	key         string
	sum         uint32 // of the value
	tombstone   bool
	sent, acked time.Time
	bytesBefore int64 // history.bytes before its batch
	offset      int64 // with which it was acknowledged, or -1
	epoch       int32 // of its batch at the last audit, or -1
	visibility  visibility
	// repeatable says that it was sent again in a way that the broker cannot recognize.
	repeatable bool
	// trimmed says that a trim beyond it was acknowledged.
	trimmed bool
	// gone says that an audit has missed it for an allowed reason, and lost that this was a loss.
	gone, lost bool
}

func (e *entry) String() string {
	return fmt.Sprintf("record %d with offset %d, sent %v ago", e.number, e.offset, time.Since(e.sent).Round(time.Second))
}

func (e *entry) ackedBefore(t time.Time) bool { return e.offset >= 0 && e.acked.Before(t) }

// add notes a record that is about to be sent, and returns its name.
func (h *history) add(key string, value []byte, v visibility) (*entry, batch.RecordHeader) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := &entry{
		number: len(h.entries), key: key, sum: crc32.ChecksumIEEE(value), tombstone: value == nil, sent: time.Now(),
		bytesBefore: h.bytes, offset: -1, epoch: -1, visibility: v,
	}
	h.entries = append(h.entries, e)
	if v == visible {
		h.lastOfKey[key] = e.number
	}
	return e, batch.RecordHeader{Key: nameHeader, Value: fmt.Append(nil, h.name, " ", e.number)}
}

// sending notes a batch before it is sent, either first or in a way that the broker cannot recognize as a repetition.
func (h *history) sending(entries []*entry, size int, again bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	stored := int64(size + size/50 + 64) // compression makes random bytes longer
	h.bytes += stored
	if !again {
		return
	}
	h.repeatedBytes += stored
	for _, e := range entries {
		e.repeatable = true
		h.ambiguous[e.key] = true
	}
}

// sendingBatch notes the bytes of a batch.
func (h *history) sendingBatch(b []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if header, err := batch.ReadHeader(b); err == nil && h.sentBatches != nil {
		h.sentBatches[header.CRC] = true
	}
}

// checkBatch requires that a verified batch is one that was sent. h.mu must be held.
func (h *history) checkBatch(header batch.Header) error {
	if h.sentBatches != nil && !h.sentBatches[header.CRC] {
		return fmt.Errorf("%w: %s has a batch at offset %d that was not sent", ErrRecords, h.name, header.BaseOffset)
	}
	return nil
}

func (h *history) acknowledge(entries []*entry, offset int64) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, e := range entries {
		e.offset = offset + int64(i)
		e.acked = time.Now()
		if err := h.checkOffset(e, e.offset); err != nil {
			return err
		}
		h.byOffset[e.offset] = e
	}
	return nil
}

// checkOffset requires that the offset of a record was not acknowledged for another one. h.mu must be held.
func (h *history) checkOffset(e *entry, offset int64) error {
	if first := h.byOffset[offset]; first != nil && first != e {
		return fmt.Errorf("%w: %s has acknowledged %s, and gives that offset to record %d",
			ErrReusedOffset, h.name, first, e.number)
	}
	return nil
}

// identify returns the entry of a record that a broker has served or stored. h.mu must be held.
func (h *history) identify(name, key, value []byte) (*entry, error) {
	digits, ours := strings.CutPrefix(string(name), h.name+" ")
	number, err := strconv.Atoi(digits)
	if !ours || err != nil || number >= len(h.entries) {
		return nil, fmt.Errorf("%w: %s has the record %q, which was not sent to it", ErrRecords, h.name, name)
	}
	e := h.entries[number]
	if string(key) != e.key || crc32.ChecksumIEEE(value) != e.sum || (value == nil) != e.tombstone {
		return nil, fmt.Errorf("%w: %s has another key or value in %s", ErrRecords, h.name, e)
	}
	return e, nil
}

// requestTrim returns the offset that leaves a share of the acknowledged records behind, and allows their deletion.
func (h *history) requestTrim(percent int64) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	var end int64
	for _, e := range slices.Backward(h.entries) {
		if e.offset >= 0 {
			end = e.offset + 1
			break
		}
	}
	start := min(max(h.start, h.trimRequested), end)
	offset := start + (end-start)*percent/100
	h.trimRequested = max(h.trimRequested, offset)
	h.openTrims = append(h.openTrims, offset)
	return offset
}

// confirmTrim notes that a trim, which was requested at a time, has been acknowledged.
func (h *history) confirmTrim(offset int64, requested time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.entries {
		if e.ackedBefore(requested) && e.offset < offset {
			e.trimmed = true
		}
	}
	h.trimConfirmed = max(h.trimConfirmed, offset)
	h.openTrims = slices.DeleteFunc(h.openTrims, func(open int64) bool { return open <= offset })
}

// closeTrims is called when the consumers have reached the end of a whole cluster, where no log start goes back.
func (h *history) closeTrims() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.openTrims = nil
}

// mayBeDeleted reports whether the log start may have passed a record. h.mu must be held.
func (h *history) mayBeDeleted(e *entry) bool {
	return e.offset < h.trimRequested || h.mayExpire(e)
}

// mayExpire reports whether retention or a full disk may have deleted a record. h.mu must be held.
func (h *history) mayExpire(e *entry) bool {
	return h.allowed.deletes(h.partition.String(), e.sent, h.bytes-e.bytesBefore+h.repeatedBytes)
}

// mayBeCompacted reports whether compaction may have removed a record. h.mu must be held.
func (h *history) mayBeCompacted(e *entry) bool {
	replaced := h.lastOfKey[e.key] > e.number || h.ambiguous[e.key]
	return h.allowed.compacted && (e.tombstone || replaced || e.visibility != visible)
}
