package sharestate

import (
	"math"
)

// NothingLost is the end of a log whose share-partitions Rewind keeps as they are.
const NothingLost = math.MaxInt64

// Rewind returns a snapshot of each share-partition for logs that have lost their newest records. end returns where
// such a log ends now, or false if it is gone. Only the start offsets are kept, so entries may lack all updates of a key
// but the last.
func Rewind(entries []*Entry, end func(Key) (int64, bool)) (snapshots []Record) {
	for key, v := range valuesAfter(entries) {
		if end, ok := end(key); ok && v.exists {
			if end != NothingLost {
				v.StartOffset, v.Batches, v.DeliveryCompleteCount = min(v.StartOffset, end), nil, 0
			}
			snapshots = append(snapshots, (&Entry{Key: key, recordType: snapshotType, value: v}).encode())
		}
	}
	return snapshots
}

// StatesAfter returns the states that the entries of a log result in.
func StatesAfter(entries []*Entry) map[Key]State {
	states := map[Key]State{}
	for key, v := range valuesAfter(entries) {
		if v.exists {
			states[key] = v.State
		}
	}
	return states
}

func valuesAfter(entries []*Entry) map[Key]value {
	values := map[Key]value{}
	for _, e := range entries {
		if v := values[e.Key]; v.exists || e.recordType == snapshotType { // an update outlasts the tombstone of its snapshot
			values[e.Key] = v.after(e)
		}
	}
	return values
}
