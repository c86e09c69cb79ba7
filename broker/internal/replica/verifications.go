package replica

import "sync"

// Writes to partitions led here of transactions that another broker coordinates (KIP-890).
//
//   - A batch passes when the partition's log has an open transaction of its producer and epoch. The first one of a transaction does not: the
//     coordinator is asked by AddPartitionsToTxn if the partition is in the transaction, or told to put it in for clients of transaction version 2.
//   - A marker may overtake the answer. So there is a verification for the producer in the partition from before the question until the batch is
//     written; a marker ends it, and a batch whose verification has ended is one that the client must send again.
//   - Offsets of a group are such a write, to the group's partition.

// Verifications are those of a partition.
type Verifications struct {
	Mu         sync.Mutex // held over the append of a marker, and of what needs a verification
	ByProducer map[int64]*Verification
}

// Verification is of one producer.
type Verification struct{ users int }

// Begin is to be called before the coordinator is asked.
func (v *Verifications) Begin(producer int64) *Verification {
	v.Mu.Lock()
	defer v.Mu.Unlock()
	one := v.ByProducer[producer]
	if one == nil {
		one = new(Verification)
		if v.ByProducer == nil {
			v.ByProducer = make(map[int64]*Verification)
		}
		v.ByProducer[producer] = one
	}
	one.users++
	return one
}

// End is to be called once for each begin.
func (v *Verifications) End(producer int64, one *Verification) {
	v.Mu.Lock()
	defer v.Mu.Unlock()
	if one.users--; one.users == 0 && v.ByProducer[producer] == one {
		delete(v.ByProducer, producer)
	}
}
