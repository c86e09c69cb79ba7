package fetch

import (
	"hash/maphash"
	"sync/atomic"
	"time"

	"gregor/log"
)

const (
	refetchSlots = 4096
	// refetchTick separates two fetches that count. Consumers at the end of a partition all get the same records at once.
	refetchTick = 100 * time.Millisecond
	// refetchKeep is for how many ticks a slot that has counted a repetition is safe from other fetches.
	refetchKeep = 600
	// Records are reported when they are sent for the third time, and again with every refetchEvery further times.
	refetchEvery = 16
)

// refetches notices records that consumers fetch again and again, as those do that find them damaged. It does not tell
// consumers apart, because one that crashes comes back on another connection. It takes no lock: a count that is lost
// to a race or a collision only delays a check.
type refetches struct {
	seed  maphash.Seed
	slots [refetchSlots]atomic.Uint64 // from the top: 32 bits of the hash, 24 of the tick, 8 of the count
}

// note counts that the records of l from offset on are sent, and reports whether they should be checked.
func (r *refetches) note(l *log.Log, offset int64, now time.Time) bool {
	const tickMask = 1<<24 - 1
	hash := maphash.Comparable(r.seed, struct {
		log    *log.Log
		offset int64
	}{l, offset})
	slot, tick := &r.slots[hash%refetchSlots], uint64(now.UnixNano()/int64(refetchTick))&tickMask
	old := slot.Load()
	same, age, count := old>>32 == hash>>32, (tick-old>>8)&tickMask, uint8(old)
	switch {
	case same && age == 0, !same && count > 1 && age < refetchKeep:
		return false
	case !same:
		count = 0
	}
	count++
	slot.Store(hash>>32<<32 | tick<<8 | uint64(count))
	return count%refetchEvery == suspiciousRepeats
}
