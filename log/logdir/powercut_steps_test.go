package logdir_test

import (
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"time"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/logdir"
	"gregor/log/producer"
	"gregor/log/vfs/crashfs"
)

// Sizes of values. Batches of one size have the same length, so a stale one fits exactly where it must not return.
const (
	small  = 100
	medium = 9 << 10   // takes several blocks of the commit log
	large  = 253 << 10 // bypasses it
)

// abortsAll is the remainder of the ids, divided by two, of the producers that abort their transactions.
const abortsAll = 1

// build returns a batch that differs from all others.
func (h *history) build(r *replica, offset int64, size int, o batch.Options) *stored {
	h.serial++
	s := &stored{offset: offset, key: h.serial % 2}
	value := slices.Repeat(fmt.Appendf(nil, "%9d ", h.serial), size/10)
	o.BaseOffset, o.LeaderEpoch = offset, r.epoch
	var w batch.Builder
	w.Reset(o)
	w.Append(time.Now().UnixMilli(), []byte{byte(s.key)}, value)
	var err error
	s.bytes, err = w.Finish(nil)
	h.must(err)
	return s
}

// buildMany returns n small batches whose offsets are stride apart, and all their bytes.
func (h *history) buildMany(r *replica, offset, n, stride int64) (batches []*stored, records []byte) {
	for i := range n {
		batches = append(batches, h.build(r, offset+i*stride, small, batch.Options{}))
		records = append(records, batches[i].bytes...)
	}
	return batches, records
}

// write promises batches, and has do append them.
func (h *history) write(r *replica, do func() error, batches ...*stored) {
	h.t.Helper()
	before := r.kept
	h.locked(func() { r.kept = slices.Concat(before, batches) })
	if h.failed(do()) {
		h.locked(func() { r.kept, r.optional = before, slices.Concat(r.optional, batches) })
	}
}

// produce appends a batch, and does not wait.
func (h *history) produce(r *replica, size int, o batch.Options) {
	h.t.Helper()
	if !h.usable(r) {
		return
	}
	s := h.build(r, r.log.EndOffset(), size, o)
	header, err := batch.ReadHeader(s.bytes)
	h.must(err)
	h.write(r, func() error {
		b := slices.Clone(s.bytes)
		defer clear(b) // a broker reuses the buffer
		_, err := r.log.Append(b, header, log.AppendOptions{LeaderEpoch: r.epoch, Deferred: h.deferring})
		return err
	}, s)
}

// appendStep is a step after which everything must have been acknowledged.
func (h *history) appendStep(name string, do func()) {
	h.t.Helper()
	h.step(name, do)
	for _, r := range h.all {
		if !h.hurried && r.log != nil && r.log.Err() == nil && r.log.DurableEnd() != r.log.EndOffset() {
			h.must(fmt.Errorf("%s ends at %d, but only %d is acknowledged", r.tp, r.log.EndOffset(), r.log.DurableEnd()))
		}
	}
}

func (h *history) append(r *replica, sizes ...int) {
	h.t.Helper()
	h.appendStep(fmt.Sprint("append ", r.tp, sizes), func() {
		for _, size := range sizes {
			h.produce(r, size, batch.Options{})
		}
	})
}

// appendTogether appends as a connection does, with one commit for all batches.
func (h *history) appendTogether(replicas []*replica, sizes ...int) {
	h.t.Helper()
	h.appendStep(fmt.Sprint("append together ", sizes), func() {
		h.deferring = true
		for _, r := range replicas {
			for _, size := range sizes {
				h.produce(r, size, batch.Options{})
			}
		}
		h.deferring = false
		for _, r := range replicas {
			if r.log != nil {
				r.log.Commit(false)
			}
		}
	})
}

// appendApart appends with pauses, so that on a slow disk each batch is a frame that overlaps with the earlier ones.
func (h *history) appendApart(replicas []*replica, sizes ...int) {
	h.t.Helper()
	h.appendStep(fmt.Sprint("append apart ", sizes), func() { h.produceApart(replicas, sizes...) })
}

func (h *history) produceApart(replicas []*replica, sizes ...int) {
	h.t.Helper()
	for _, size := range sizes {
		for _, r := range replicas {
			h.produce(r, size, batch.Options{})
		}
		h.pause(overlapPause)
	}
}

func (h *history) appendToAll(size int) {
	h.t.Helper()
	h.appendStep(fmt.Sprint("append to all ", size), func() {
		for _, r := range h.all {
			h.produce(r, size, batch.Options{})
		}
	})
}

// churn uses up blocks of the commit log with one append for each, and cuts the power only afterwards.
func (h *history) churn(r *replica, blocks int) {
	h.t.Helper()
	h.appendStep(fmt.Sprint("churn ", r.tp, " ", blocks), func() {
		everyCall := h.everyCall
		h.locked(func() { h.everyCall = false })
		for range blocks {
			h.produce(r, small, batch.Options{})
			h.settle()
		}
		h.locked(func() { h.everyCall = everyCall })
	})
}

// transact appends two batches of a new idempotent producer, and then a transaction of another.
func (h *history) transact(r *replica) {
	h.t.Helper()
	id := int64(h.serial)
	h.appendStep("transaction "+r.tp.String(), func() {
		for sequence := range int32(2) {
			h.produce(r, small, batch.Options{Producer: &batch.Producer{ID: id, Sequence: sequence}})
		}
		h.produce(r, small, batch.Options{Producer: &batch.Producer{ID: id + 1}, Transactional: true})
	})
	h.appendStep("marker", func() {
		s := &stored{offset: r.log.EndOffset()}
		h.write(r, func() error {
			_, err := r.log.AppendMarker(producer.Marker{ProducerID: id + 1, Commit: (id+1)%2 != abortsAll}, r.epoch)
			return errors.Join(err, eachBatch(r.log, s.offset, func(_ batch.Header, b []byte) error {
				s.bytes = slices.Clone(b)
				return nil
			}))
		}, s)
	})
}

// asFollower calls do in a follower's role.
func (h *history) asFollower(r *replica, do func(*log.Follower) error) error {
	return errors.Join(do(r.log.Follow(r.epoch)), r.log.Lead(r.epoch, log.NoLimit))
}

// replicate appends n batches as a follower, in one call. Those of a compacted log have gaps, and so do those of
// the replicated one, whose topic was compacted once.
func (h *history) replicate(r *replica, n int64) {
	h.t.Helper()
	h.appendStep("replicate "+r.tp.String(), func() {
		gap := int64(0)
		if r == h.compacted || r == h.replicated {
			gap = 2
		}
		batches, records := h.buildMany(r, r.log.EndOffset()+gap, n, 1+gap)
		h.write(r, func() error {
			return h.asFollower(r, func(f *log.Follower) error {
				defer clear(records)
				_, err := f.Append(records, log.CopyOptions{})
				return err
			})
		}, batches...)
	})
}

// roll appends a batch that begins a segment, and one more.
func (h *history) roll(r *replica) {
	h.t.Helper()
	h.appendStep("roll "+r.tp.String(), func() {
		if !h.usable(r) {
			return
		}
		c := r.config()
		c.SegmentBytes = 2 * small
		r.log.SetConfig(c)
		h.produce(r, small, batch.Options{})
		r.log.SetConfig(r.config())
		h.produce(r, small, batch.Options{})
	})
}

func (h *history) newEpoch(r *replica) {
	h.t.Helper()
	r.epoch++
	h.must(r.log.Lead(r.epoch, log.NoLimit))
	h.append(r, small, small)
}

// setLazy changes flush.messages.
func (h *history) setLazy(r *replica, lazy bool) {
	h.t.Helper()
	h.step(fmt.Sprint("lazy ", r.tp, " ", lazy), func() {
		h.locked(func() { r.lazy, r.lazyEnd = lazy, r.log.EndOffset() })
		r.log.SetConfig(r.config())
	})
}

// removal is a step in which do may remove the batches for which goes is true. What it has removed must never return.
func (h *history) removal(name string, r *replica, goes func(*stored) bool, do func() error) {
	h.t.Helper()
	h.step(name+" "+r.tp.String(), func() {
		if !h.usable(r) {
			return
		}
		h.locked(func() { r.remove(goes) })
		if h.failed(do()) {
			h.adopt(r)
			return
		}
		found, err := r.match(r.log)
		if h.failed(err) {
			return
		}
		h.locked(func() {
			for _, s := range r.kept {
				if !slices.Contains(found, s) {
					h.t.Errorf("%s has removed offset %d", name, s.offset)
				}
			}
			for _, s := range r.optional {
				if s.offset < r.log.StartOffset() {
					r.belowStart = append(r.belowStart, s)
				}
			}
			end := r.log.EndOffset()
			r.kept, r.optional, r.acked, r.lazyEnd = found, nil, min(r.acked, end), min(r.lazyEnd, end)
		})
	})
}

func everything(*stored) bool { return true }

// truncate removes the last n offsets. The epoch stays, so that nothing but the truncation cancels the old batches.
func (h *history) truncate(r *replica, n int64) {
	h.t.Helper()
	if !h.usable(r) {
		return
	}
	end := max(r.log.EndOffset()-n, r.log.StartOffset())
	h.removal(fmt.Sprint("truncate to ", end), r, func(s *stored) bool { return s.offset >= end }, func() error {
		return h.asFollower(r, func(f *log.Follower) error { return h.set.Truncate(r.tp, f, end) })
	})
}

func (h *history) startOver(r *replica, offset int64) {
	h.t.Helper()
	h.removal(fmt.Sprint("start over at ", offset), r, everything, func() error {
		// The checkpoint of the log start is lowered first, which uncovers what lies below it in the first segment.
		h.locked(func() { r.optional = slices.Concat(r.optional, r.belowStart) })
		return h.asFollower(r, func(f *log.Follower) error { return h.set.StartOver(r.tp, f, offset) })
	})
}

// rebuild replaces the log with a copy that has other batches at the same offsets, and a gap around the old end.
func (h *history) rebuild(r *replica) {
	h.t.Helper()
	start := r.log.StartOffset()
	batches, records := h.buildMany(r, start, r.log.EndOffset()-start-1, 1)
	last := h.build(r, r.log.EndOffset()+1, small, batch.Options{})
	batches, records = append(batches, last), append(records, last.bytes...)
	h.removal("rebuild", r, everything, func() error {
		h.locked(func() { r.optional = slices.Concat(r.optional, batches) })
		return h.asFollower(r, func(f *log.Follower) error {
			fresh, err := f.Rebuild(start)
			if err != nil {
				return err
			}
			defer fresh.Discard()
			_, err = fresh.Follower.Append(records, log.CopyOptions{})
			if err := errors.Join(err, h.set.Checkpoint(), fresh.Install(), h.set.Checkpoint()); err != nil {
				return err
			}
			return f.SetNeedsRebuild(false)
		})
	})
}

// compact does what the broker's cleaner does.
func (h *history) compact(r *replica) {
	h.t.Helper()
	all := r.kept
	superseded := func(s *stored) bool {
		return slices.ContainsFunc(all, func(n *stored) bool { return n.key == s.key && n.offset > s.offset })
	}
	h.removal("compact", r, superseded, func() error {
		if err := errors.Join(r.log.Flush(), h.set.Checkpoint()); err != nil {
			return err
		}
		_, err := r.log.Clean(h.t.Context(), log.CleanOptions{Index: compact.Limits{Bytes: 1 << 12}, BufferBytes: 1 << 16,
			Bound: min(r.log.RecoveryPoint(), h.set.CheckpointedRecoveryPoint(r.tp))})
		return err
	})
}

// deleteRecords deletes all but the last n offsets.
func (h *history) deleteRecords(r *replica, n int64) {
	h.t.Helper()
	start := max(r.log.HighWatermark()-n, r.log.StartOffset())
	h.removal(fmt.Sprint("delete below ", start), r, func(s *stored) bool { return s.offset < start }, func() error {
		return errors.Join(r.log.MoveStart(start), h.set.CheckpointStartsOf(r.tp), r.log.DeleteBelowStart())
	})
}

// retain deletes segments by size.
func (h *history) retain(r *replica, bytes int64) {
	h.t.Helper()
	h.removal(fmt.Sprint("retain ", bytes), r, everything, func() error {
		_, err := r.log.Retain(h.t.Context(), log.Retention{Ms: -1, Bytes: bytes})
		return errors.Join(err, h.set.CheckpointStartsOf(r.tp), r.log.DeleteBelowStart())
	})
}

func (h *history) create(r *replica, topicID byte) {
	h.t.Helper()
	h.step(fmt.Sprint("create ", r.tp, " with id ", topicID), func() {
		if r.mayExist {
			return
		}
		h.locked(func() { r.promise, r.lazy = promise{mayExist: true, topicID: [16]byte{topicID}}, false })
		if _, err := h.set.Create(logdir.Spec{TopicPartition: r.tp, TopicID: r.topicID}); !h.failed(err) {
			h.adopt(r)
		}
	})
}

func (h *history) delete(r *replica) {
	h.t.Helper()
	h.step("delete "+r.tp.String(), func() {
		h.locked(func() { r.mustExist, r.log = false, nil })
		if !h.failed(h.set.Delete(r.tp)) {
			h.locked(func() { r.promise = promise{} })
		}
	})
}

func (h *history) dirOf(r *replica) string {
	part, _ := h.set.Get(r.tp)
	return filepath.ToSlash(filepath.Dir(part.Dir()))
}

// move takes the partition to the other directory.
func (h *history) move(r *replica) {
	h.t.Helper()
	h.step("move "+r.tp.String(), func() {
		if !h.usable(r) {
			return
		}
		to := map[string]string{"/d1": "/d2", "/d2": "/d1"}[h.dirOf(r)]
		h.failed(h.set.Move(r.tp, to))
		h.settle()
		if h.dirOf(r) != to {
			h.failed(io.ErrNoProgress)
		}
	})
}

// kill restarts without a power cut, so what was not synced is still in danger.
func (h *history) kill() {
	h.t.Helper()
	h.step("kill", func() {
		h.set.Abandon()
		h.open()
	})
}

func (h *history) stopAndStart() {
	h.t.Helper()
	h.step("stop", func() {
		if h.failed(h.set.Close()) || h.faulty {
			return
		}
		h.locked(func() {
			for _, r := range h.all {
				r.acked = math.MaxInt64
			}
		})
		c := h.cut(crashfs.LoseAll())
		for _, dir := range h.options.Dirs {
			if _, err := c.disk.Stat(dir + "/" + commitLogName); err == nil {
				h.t.Errorf("a clean stop has left the commit log in %s", dir)
			}
		}
	})
	h.step("start", h.open)
}

// goOnAfter continues the history on the disk of a power cut.
func (h *history) goOnAfter(c powerCut) {
	h.t.Helper()
	h.step("go on after a power cut "+c.when, func() {
		h.set.Abandon()
		h.locked(func() {
			for i, r := range h.all {
				r.promise, r.log = c.promises[i], nil
			}
		})
		h.useDisk(c.disk)
		h.open()
	})
}

// cutWhileAppending continues the history from a power cut at a random call of a round of appends.
func (h *history) cutWhileAppending() {
	h.t.Helper()
	h.verify(h.takeCuts()...)
	h.produceApart(h.all, medium, small, small, small)
	h.settle()
	cuts := append(h.takeCuts(), h.cut(crashfs.Random()))
	h.goOnAfter(cuts[h.random.IntN(len(cuts))])
}

func (h *history) copyBacklog(r *replica) {
	h.t.Helper()
	h.appendStep("copy a backlog to "+r.tp.String(), func() {
		b := h.build(r, r.log.EndOffset(), large*2/3, batch.Options{})
		h.write(r, func() error {
			return h.asFollower(r, func(f *log.Follower) error {
				_, err := f.Append(b.bytes, log.CopyOptions{Backlog: true})
				return err
			})
		}, b)
	})
}
