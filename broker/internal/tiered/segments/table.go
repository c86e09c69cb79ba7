package segments

import (
	"iter"
	"slices"
	"time"

	"github.com/zeebo/xxh3"
)

// Header is what is recorded about a partition as a whole.
type Header struct {
	// Version grows with every change. It is the offset after the partition's last record.
	Version int64 `json:"version"`
	// LeaderEpoch is the highest under which a record was written. Older leaders can change nothing.
	LeaderEpoch int32 `json:"leader_epoch"`
	// LogStart is the log start offset of the leader that wrote last. Segments below it may have been deleted.
	LogStart int64 `json:"log_start"`
	// Purging says that the leader that wrote last was told to delete all segments.
	Purging bool `json:"purging,omitempty"`
	// Deleted says that the topic is deleted, and that all segments are to go.
	Deleted bool `json:"deleted,omitempty"`
}

// Set is the remote segments of a partition at one moment. It is immutable.
type Set struct {
	Partition Partition
	Header
	Finished   []Segment // in the order of their ends
	Unfinished []Segment // being copied or deleted
	Bytes      int64     // of Finished

	digest uint64 // of the ids in Finished
	widest int64  // no finished segment has a larger End-Start
}

// Known is what a replica has learnt from its coordinator.
type Known struct {
	Set *Set      // nil until it has been loaded
	At  time.Time // when the coordinator last confirmed it
	Err error     // of the last attempt
}

// Table is the changing state of a partition. It is not safe for concurrent use, but the Sets that it returns are.
//
// They share their memory with it. That costs no copy for the usual changes, which add at the end and remove at the front.
type Table struct {
	set Set
	// These say that a Set has the same array, whose elements must therefore stay as they are.
	finishedShared, unfinishedShared bool
	dropped                          int // elements of the array that lie before set.Finished
}

// NewTable returns the table of a partition without segments.
func NewTable(p Partition) *Table { return &Table{set: Set{Partition: p}} }

// Set returns the current state.
func (t *Table) Set() *Set {
	t.finishedShared, t.unfinishedShared = true, true
	s := t.set
	s.Finished = slices.Clip(s.Finished)
	return &s
}

// Apply applies a record and sets the version. It ignores a change that is repeated or not legal, so the records of
// Set.Records may follow any suffix of those that led to the Set.
func (t *Table) Apply(r Record, version int64) {
	t.set.Version = version
	if r.Leader != nil {
		t.set.LeaderEpoch, t.set.LogStart, t.set.Purging = r.Leader.Epoch, r.Leader.LogStart, r.Leader.Purges
	}
	switch r.Kind {
	case KindSegment:
		t.add(r.Segment)
	case KindUpdate:
		t.update(r.Segment)
	case KindPartition:
		t.set.Deleted = true
	}
}

func indexOf(all []Segment, id [16]byte) int {
	return slices.IndexFunc(all, func(s Segment) bool { return s.ID == id })
}

// add also replaces a copy in progress, whose checksum and largest timestamp are known only at its end.
func (t *Table) add(s Segment) {
	if t.set.IsFinished(s) {
		return
	}
	if i := indexOf(t.set.Unfinished, s.ID); i >= 0 {
		if t.set.Unfinished[i].State != CopyStarted {
			return
		}
		t.takeUnfinished(i)
	}
	t.put(s)
}

func (t *Table) update(to Segment) {
	var s Segment
	switch i := indexOf(t.set.Unfinished, to.ID); {
	case i >= 0 && to.State > t.set.Unfinished[i].State:
		s = t.takeUnfinished(i)
	case i < 0 && to.State == DeleteStarted:
		if i = indexOf(t.set.Finished, to.ID); i < 0 {
			return
		}
		s = t.takeFinished(i)
	default:
		return
	}
	if custom := to.CustomMetadata(); custom != nil {
		s.setRare(s.Epochs(), custom)
	}
	s.State, s.Abandoned = to.State, s.State == CopyStarted && to.State == DeleteStarted
	t.put(s)
}

func (t *Table) put(s Segment) {
	switch set := &t.set; s.State {
	case CopyStarted, DeleteStarted:
		set.Unfinished = append(set.Unfinished, s)
	case CopyFinished:
		i, _ := search(set.Finished, s.position())
		if i < len(set.Finished) {
			unshare(&set.Finished, &t.finishedShared)
		}
		set.Finished = slices.Insert(set.Finished, i, s)
		set.Bytes += int64(s.Size)
		set.digest += xxh3.Hash(s.ID[:])
		set.widest = max(set.widest, s.End-s.Start)
	}
}

func (t *Table) takeUnfinished(i int) Segment {
	s := t.set.Unfinished[i]
	unshare(&t.set.Unfinished, &t.unfinishedShared)
	t.set.Unfinished = slices.Delete(t.set.Unfinished, i, i+1)
	return s
}

func (t *Table) takeFinished(i int) Segment {
	set, s := &t.set, t.set.Finished[i]
	set.Bytes -= int64(s.Size)
	set.digest -= xxh3.Hash(s.ID[:])
	if i > 0 {
		unshare(&set.Finished, &t.finishedShared)
		set.Finished = slices.Delete(set.Finished, i, i+1)
		return s
	}
	set.Finished = set.Finished[1:]
	if t.dropped++; t.dropped > len(set.Finished)/4 {
		set.Finished, t.finishedShared, t.dropped = append([]Segment(nil), set.Finished...), false, 0
	}
	return s
}

func unshare(list *[]Segment, shared *bool) {
	if *shared {
		*list, *shared = slices.Clone(*list), false
	}
}

// Len returns the number of segments in any state.
func (s *Set) Len() int { return len(s.Finished) + len(s.Unfinished) }

// IsFinished reports whether a segment is among the finished ones.
func (s *Set) IsFinished(segment Segment) bool {
	_, found := search(s.Finished, segment.position())
	return found
}

// Copying reports whether the copy of a segment has started, and is neither finished nor abandoned.
func (s *Set) Copying(id [16]byte) bool {
	i := indexOf(s.Unfinished, id)
	return i >= 0 && s.Unfinished[i].State == CopyStarted
}

// Records yields records from which a Table arrives at the same state. Each group must be stored whole or not at all:
// the first half of a history would bring a deleted segment back.
func (s *Set) Records() iter.Seq[[]Record] {
	return func(yield func([]Record) bool) {
		for _, list := range [][]Segment{s.Finished, s.Unfinished} {
			for _, segment := range list {
				if !yield(s.Partition.History(segment)) {
					return
				}
			}
		}
		header := []Record{s.Partition.Claim(Leader{s.LeaderEpoch, s.LogStart, s.Purging})}
		if s.Deleted {
			header = append(header, s.Partition.Deleting(DeletionStarted))
		}
		yield(header)
	}
}
