package broker

import (
	"math"
	"time"
)

// slowTick is how often logs look after what is due by time when no topic has a flush.ms: idle producers, snapshots of producer state.
const slowTick = time.Minute

// quickestTick bounds the work that a small flush.ms can ask for.
const quickestTick = 10 * time.Millisecond

// runTicks gives every log its Tick until the broker stops.
func (b *Broker) runTicks() {
	defer b.ticks.Done()
	timer := time.NewTimer(b.tickEvery())
	defer timer.Stop()
	last := time.Now()
	for {
		select {
		case <-b.stopping:
			return
		case <-b.retick:
		case <-timer.C:
			b.tick()
			last = time.Now()
		}
		// Counting from the last tick keeps frequent changes of topics from postponing the next for ever.
		timer.Reset(b.tickEvery() - time.Since(last))
	}
}

// tickEvery is half the smallest flush.ms of the topics that have one that matters: a log sees unsynced bytes at one tick and syncs them at a later.
// It is at most producer.id.expiration.check.interval.ms, because a tick also removes expired producers.
func (b *Broker) tickEvery() time.Duration {
	every := min(slowTick, b.conf.ProducerIDExpirationCheckInterval)
	for _, t := range b.catalog.All() {
		c := t.Config()
		if c.FlushMessages > 1 && c.FlushMs < math.MaxInt64/int64(time.Millisecond) {
			every = min(every, time.Duration(c.FlushMs)*time.Millisecond/2)
		}
	}
	return max(every, quickestTick)
}

func (b *Broker) tick() {
	for _, t := range b.catalog.All() {
		for _, p := range t.Partitions() {
			if p.Log != nil {
				_ = p.Log.Tick() // an offline log has said so
			}
		}
	}
}

// configChanged makes the ticker look at flush.ms again.
func (b *Broker) configChanged() {
	select {
	case b.retick <- struct{}{}:
	default:
	}
}
