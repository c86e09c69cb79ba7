package simulation

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/vfs"
)

const (
	// workTime is what the manual gives retention and compaction once a record is due.
	workTime = 10 * time.Minute
	// workPause keeps the searches few, since each reads whole replicas.
	workPause = 5 * time.Second
	// rollTime is log.roll.ms of all brokers.
	rollTime = time.Minute
	// recordOverhead is a lower limit of what a record takes besides its value, even in a compressed batch.
	recordOverhead = 10
	// never is a limit that is not set.
	never = math.MaxInt64
)

// ErrWorkUndone is the violation of a record that retention or compaction must have removed.
var ErrWorkUndone = errors.New("retention or compaction does not happen")

// policy has the settings of a topic that say when its records must go, and whether they are synced.
type policy struct {
	deletes, compacts, syncs    bool
	retentionMs, retentionBytes int64
	minLagMs, maxLagMs          int64
	dirtyRatio                  float64
}

// policyOf asks for the settings of a topic, because a request that has failed may still have changed them.
func (r *run) policyOf(topic string) (policy, error) {
	req := kafkatest.DescribeConfigsRequest(kmsg.ConfigResourceTypeTopic, topic)
	node := r.admin.anyNode()
	resp, err := ask[*kmsg.DescribeConfigsResponse](r.ctx, r.admin, node, operatorTimeout, req)
	if err != nil {
		return policy{}, err
	}
	values := map[string]string{}
	for _, c := range resp.Resources[0].Configs {
		values[c.Name] = kafkatest.Text(c.Value)
	}
	limit := func(key string) int64 { return limitIn(values, key) }
	p := policy{
		deletes: strings.Contains(values[cleanupPolicy], "delete"), compacts: strings.Contains(values[cleanupPolicy], "compact"),
		retentionMs: limit(retentionMs), retentionBytes: limit(retentionBytes),
		syncs:    limit(flushMessages) == 1,
		minLagMs: limit("min.compaction.lag.ms"), maxLagMs: limit("max.compaction.lag.ms"),
	}
	p.dirtyRatio, err = strconv.ParseFloat(values["min.cleanable.dirty.ratio"], 64)
	return p, errors.Join(refusal(node, resp.Resources[0].ErrorCode), err)
}

// limitIn returns the number that a key has in some settings, or never if it is missing or negative.
func limitIn(settings map[string]string, key string) int64 {
	if n, err := strconv.ParseInt(settings[key], 10, 64); err == nil && n >= 0 {
		return n
	}
	return never
}

func (r *run) awaitPolicy(topic string) (p policy) {
	r.await(ErrUnavailable, "describing "+topic, promisedWait, func() (err error) {
		p, err = r.policyOf(topic)
		return err
	})
	return p
}

// storedSegment is a segment as the simulation reads it from a disk.
type storedSegment struct {
	bytes   int64
	ageMs   int64 // of its newest timestamp
	records []storedRecord
}

type storedRecord struct {
	*entry
	valueBytes int64
}

// readSegments returns the segments of a replica, each as far as it is valid.
func (h *history) readSegments(n *node, latestWrongTime int64) (segments []storedSegment) {
	names, _ := n.segments(h.partition) // a node without the replica has none
	var reader batch.Reader
	defer reader.Release()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range names {
		content, _ := vfs.ReadFile(n.disk.stored, name, math.MaxInt32) // it may just have been deleted
		s := storedSegment{ageMs: math.MaxInt64}
		for header, b := range wholeBatches(content) {
			if reader.Reset(b, 0) != nil {
				break
			}
			s.bytes += int64(len(b))
			s.ageMs = min(s.ageMs, time.Now().UnixMilli()-header.MaxTimestamp)
			for record := (batch.Record{}); reader.Next(&record); {
				name, _ := record.Headers.Lookup(nameHeader)
				if e, err := h.identify(name, record.Key, record.Value); err == nil && e.offset == record.Offset {
					s.records = append(s.records, storedRecord{e, int64(len(record.Value))})
				}
			}
		}
		if now := time.Now().UnixMilli(); s.ageMs > now {
			s.ageMs = now - latestWrongTime // it has no timestamp, like that of a gap, so its node has dated it
		}
		segments = append(segments, s)
	}
	return segments
}

// expired returns a record of the newest segment that retention must delete, or nil. isWritten says that the
// active segment may get further records.
func (p policy) expired(segments []storedSegment, isWritten bool) (witness *entry) {
	var rest int64
	for _, s := range segments {
		rest += s.bytes
	}
	for i, s := range segments {
		rest -= s.bytes
		if (isWritten && i == len(segments)-1) || (s.ageMs <= p.retentionMs && rest < p.retentionBytes) {
			break
		}
		if len(s.records) > 0 {
			witness = s.records[0].entry
		}
	}
	return witness
}

// replaced returns a record that compaction must remove, or nil. It requires that each copy fits in that much room.
// The lock of their history must be held.
func (p policy) replaced(segments []storedSegment, room int64) (witness *entry) {
	if len(segments) == 0 {
		return nil
	}
	hasDeadline := p.maxLagMs < never
	if !hasDeadline {
		segments = segments[:len(segments)-1] // nothing has to close the active one
	}
	// A log that is compacted has one value for each key. So whatever it has beyond the largest is not compacted yet.
	last, largest := map[string]*entry{}, map[string]int64{}
	var total, dirty int64
	for _, s := range segments {
		total += s.bytes
		for _, record := range s.records {
			if record.visibility != visible || (s.ageMs <= p.minLagMs && !hasDeadline) {
				continue
			}
			dirty += min(largest[record.key], record.valueBytes)
			largest[record.key] = max(largest[record.key], record.valueBytes)
			last[record.key] = record.entry
		}
	}
	isDirty := float64(dirty) > p.dirtyRatio*float64(total)
	for _, s := range segments {
		kept := s.bytes
		for _, record := range s.records {
			later := last[record.key]
			if later == nil || later.offset <= record.offset || record.visibility != visible {
				continue
			}
			kept -= record.valueBytes + recordOverhead
			if !record.tombstone && (isDirty || time.Since(later.acked).Milliseconds() > p.maxLagMs) {
				witness = record.entry
			}
		}
		if kept < s.bytes && !fits(kept, s.bytes, room) {
			return nil // the manual gives no time for a log that lacks room
		}
	}
	return witness
}

// owedWork is a record that must leave a replica.
type owedWork struct {
	job     string
	node    *node
	history *history
	witness *entry
	policy  policy
}

// findOwedWork returns what the settings require of the replicas, judging by their disks. Either a disk is full, or
// the writers have ended.
func (r *run) findOwedWork(isFull bool) (owed []owedWork) {
	for _, t := range r.live {
		p := r.awaitPolicy(t.name)
		// Retention waits for deliveries, which wait like producers.
		delivers := t.settings[deliverTo] != ""
		if isFull && delivers {
			continue
		}
		// Only the leader can apply the limit then, and the segments of its followers begin elsewhere.
		if t.allowed.tiered || delivers {
			p.retentionBytes = never
		}
		for _, h := range t.histories() {
			for _, n := range r.nodes {
				segments := h.readSegments(n, r.latestWrongTime(n.name()))
				if e := p.expired(segments, isFull); e != nil && p.deletes {
					owed = append(owed, owedWork{"retention", n, h, e, p})
				}
				room := r.roomBeside(n, h)
				h.mu.Lock()
				if e := p.replaced(segments, room); e != nil && p.compacts {
					owed = append(owed, owedWork{"compaction", n, h, e, p})
				}
				h.mu.Unlock()
			}
		}
	}
	return owed
}

// roomBeside returns how large a copy fits on the disk of a replica.
func (r *run) roomBeside(n *node, h *history) int64 {
	if !r.draw.isTight() {
		return math.MaxInt64
	}
	used, passing := n.disk.stored.Size(n.logDirs[n.disk.logDirOf(n.partitionDir(h.partition))], isPassing)
	size := r.space.size.Load()
	room := size - used + passing - size/150 // indexes and the writes meanwhile need room too
	if aside := room - r.watermarks.reserve(); max(aside, -aside) < size/200 {
		return 0 // a copy leaves producers their reserve and a margin, until live data has reached that margin
	}
	return room
}

// isOwed reports whether the record is still there, and its job still has work in that replica. A copy may no longer
// fit, and compaction can shrink a log or merge a segment that retention was about to delete with newer ones.
func (r *run) isOwed(w owedWork) bool {
	segments, room := w.history.readSegments(w.node, r.latestWrongTime(w.node.name())), r.roomBeside(w.node, w.history)
	isThere := slices.ContainsFunc(segments, func(s storedSegment) bool {
		return slices.ContainsFunc(s.records, func(record storedRecord) bool { return record.entry == w.witness })
	})
	w.history.mu.Lock()
	defer w.history.mu.Unlock()
	if w.job == "compaction" {
		return isThere && w.policy.replaced(segments, room) != nil
	}
	return isThere && (!w.policy.compacts || w.policy.expired(segments, false) != nil)
}

// awaitWork requires that the work which is due now gets done. It gives up a partition only if one of its disks is
// full and has stopped a replica or a node, which then needs the operator.
func (r *run) awaitWork(owed []owedWork, situation string) {
	for began := time.Now(); len(owed) > 0 && r.sleep(workPause); {
		owed = slices.DeleteFunc(owed, func(w owedWork) bool { return !r.isOwed(w) })
		isOnFullDisk := func(w owedWork) bool { return r.wasFull(w.history.partition.String()) }
		if r.journal.excuses(workOnFullDisk, r.draw.isTight() && slices.ContainsFunc(owed, isOnFullDisk) && !r.isWhole()) {
			owed = slices.DeleteFunc(owed, isOnFullDisk)
		}
		if len(owed) > 0 && time.Since(began) > workTime {
			w := owed[0]
			r.failf("%w: %s, %s has not removed %s of %s from %s within %v",
				ErrWorkUndone, situation, w.job, w.witness, w.history.name, w.node.name(), workTime)
		}
	}
}

// checkWaitForRoom requires that a compaction which says that it waits has a segment whose copy may not fit.
func (r *run) checkWaitForRoom(w warning) error {
	h := r.historyOf(w.partition())
	n := r.machine(w["on"])
	if h == nil || n == nil || r.hasHadFaultLately() {
		return nil // a fault, or a replica that catches up after it, may have taken the room
	}
	segments, room := h.readSegments(n, r.latestWrongTime(n.name())), r.roomBeside(n, h)
	if len(segments) < 2 || n.hasOtherCopies() {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	// It may have planned to merge the closed segments, or only some of them may be due.
	closed := segments[:len(segments)-1]
	isTooLarge := func(s storedSegment) bool { return !fitsAlone(room, s) }
	if !fitsAlone(room, closed...) || slices.ContainsFunc(closed, isTooLarge) {
		return nil
	}
	return fmt.Errorf("%w: compaction of %s waits on %s, although all its copies fit", ErrWorkUndone, h.name, n.name())
}

// fitsAlone reports whether segments can be compacted in that much room, if no later record replaces one of theirs.
func fitsAlone(room int64, segments ...storedSegment) bool {
	var total, replaced int64
	sizes := map[string]int64{}
	for _, s := range segments {
		total += s.bytes
		for _, record := range s.records {
			if record.visibility == visible {
				replaced += sizes[record.key]
				sizes[record.key] = record.valueBytes + recordOverhead
			}
		}
	}
	return fits(total-replaced, total, room)
}

// fits reports whether a segment can be copied in that much room, which includes the reserve of the disk. A copy may
// use the reserve if it frees as much as it takes.
func fits(copied, original, room int64) bool {
	return copied <= room && (2*copied <= original || copied <= room/8)
}

// hasOtherCopies reports whether a job is writing a copy on the node, for which it has been promised room.
func (n *node) hasOtherCopies() bool {
	isCopy := func(name string) bool {
		return isPassing(name) && !strings.HasSuffix(name, ".deleted") && !strings.HasSuffix(name, "-delete")
	}
	for _, logDir := range n.logDirs {
		for _, dir := range n.directories() {
			entries, _ := n.disk.stored.List(filepath.Join(logDir, dir)) // it may be a file, or in the other log directory
			if isCopy(dir) || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return isCopy(e.Name()) }) {
				return true
			}
		}
	}
	return false
}

func (r *run) isWhole() bool {
	return !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.process == nil || r.checkNode(n) != nil })
}

// isStillFull is isFull for an operator who first lets the brokers do the work that would free their disks.
func (r *run) isStillFull() bool {
	if !r.isFull() {
		return false
	}
	// What has filled the disks is still in active segments, which compaction does not touch.
	if r.repairedAt.IsZero() && r.draw.has(compaction) {
		r.sleep(rollTime + 2*maxPause)
	}
	if r.isWhole() {
		r.awaitWork(r.findOwedWork(true), "on a full disk")
	}
	return r.isFull()
}
