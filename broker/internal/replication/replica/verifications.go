package replica

import "sync"

// Verifications protects a partition from late writes of transactions that another broker coordinates (KIP-890).
//
// Before the first write of such a transaction, this broker asks the coordinator whether the partition belongs to it.
// The transaction's marker may overtake the response, and a write after the marker would open a transaction that
// nobody ends. So a Verification lasts from before the question until the write, and a marker invalidates it.
//
// The zero value is ready to use.
type Verifications struct {
	mu         sync.Mutex // held over the append of a marker or of a verified write
	byProducer map[int64]*Verification
}

// Verification is shared by the writes of one producer that wait for the coordinator.
type Verification struct {
	producer int64
	users    int
}

// Begin starts a verification. Call it before asking the coordinator, and End afterwards.
func (v *Verifications) Begin(producer int64) *Verification {
	v.mu.Lock()
	defer v.mu.Unlock()
	one := v.byProducer[producer]
	if one == nil {
		one = &Verification{producer: producer}
		if v.byProducer == nil {
			v.byProducer = make(map[int64]*Verification)
		}
		v.byProducer[producer] = one
	}
	one.users++
	return one
}

// End releases the result of Begin.
func (v *Verifications) End(one *Verification) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if one.users--; one.users == 0 && v.byProducer[one.producer] == one {
		delete(v.byProducer, one.producer)
	}
}

// BlockMarkers holds off markers until UnblockMarkers. It reports whether one, which may be nil, is still valid.
func (v *Verifications) BlockMarkers(one *Verification) (valid bool) {
	v.mu.Lock()
	return one != nil && v.byProducer[one.producer] == one
}

// UnblockMarkers must follow each BlockMarkers, whatever that reported.
func (v *Verifications) UnblockMarkers() { v.mu.Unlock() }

// WriteMarker calls write while no verified write is in progress. Success invalidates the producer's verification.
func (v *Verifications) WriteMarker(producer int64, write func() error) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	err := write()
	if err == nil {
		delete(v.byProducer, producer)
	}
	return err
}

// Len returns the number of producers with a valid verification.
func (v *Verifications) Len() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.byProducer)
}
