package log

import (
	"cmp"
	"math"
	"slices"

	"gregor/internal/invariants"
	"gregor/log/batch"
	"gregor/log/producer"
)

// ProducerInfo is one producer in a DescribeProducers response.
type ProducerInfo struct {
	ProducerID       int64
	Epoch            int16
	LastSequence     int32 // -1: none
	LastTimestamp    int64 // milliseconds
	CoordinatorEpoch int32 // -1: none
	TxnFirstOffset   int64 // -1: no open transaction
}

func producerInfo(e producer.Entry) ProducerInfo {
	return ProducerInfo{ProducerID: e.ProducerID, Epoch: e.Epoch, LastSequence: e.LastSequence,
		LastTimestamp: e.Timestamp, CoordinatorEpoch: e.CoordinatorEpoch, TxnFirstOffset: e.TxnFirstOffset}
}

// Producers lists the producers whose state the log keeps, by id. Appends wait while they are copied, so prefer
// Producer, OpenTransactions and ProducerCount.
func (l *Log) Producers() []ProducerInfo {
	l.mu.Lock()
	state := l.localProducers()
	list := make([]ProducerInfo, 0, state.Len())
	for e := range state.All {
		if e.ProducerID != batch.ResetProducerID {
			list = append(list, producerInfo(e))
		}
	}
	l.mu.Unlock()
	slices.SortFunc(list, byProducerID)
	return list
}

func byProducerID(a, b ProducerInfo) int { return cmp.Compare(a.ProducerID, b.ProducerID) }

// Producer returns the state of one producer.
func (l *Log) Producer(id int64) (ProducerInfo, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, ok := l.localProducers().Entry(id)
	return producerInfo(e), ok && id != batch.ResetProducerID
}

// OpenTransactions lists the producers that have an open transaction, by id.
func (l *Log) OpenTransactions() (list []ProducerInfo) {
	l.mu.Lock()
	for e := range l.localProducers().Open {
		list = append(list, producerInfo(e))
	}
	l.mu.Unlock()
	slices.SortFunc(list, byProducerID)
	return list
}

// ProducerCount returns the number of producers in memory. It takes no lock.
func (l *Log) ProducerCount() int64 { return l.producerCount.Load() }

// ProducersExpiredBelow returns an offset below which every batch is older than producer.id.expiration.ms, for
// Follower.ExpireProducersBelow. It takes no lock.
func (l *Log) ProducersExpiredBelow() int64 { return l.expiredBelow.Load() }

// publishProducers must be called after each change of the producer state. Log.mu must be held.
func (l *Log) publishProducers() {
	if n := int64(l.producers.Len()); n != l.producerCount.Load() {
		l.producerCount.Store(n)
	}
	if below := l.producers.ExpiredBelow(); below != l.expiredBelow.Load() {
		l.expiredBelow.Store(below)
	}
}

// HasOpenTxn reports whether a producer has an open transaction under the given epoch.
func (l *Log) HasOpenTxn(id int64, epoch int16) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.HasOpenTxn(id, epoch)
}

// trackProducer updates the producer state with an appended batch. Log.mu must be held.
func (l *Log) trackProducer(h *batch.Header, now int64) {
	l.producers.Append(producerBatch(h), h.BaseOffset, l.producerTime(now))
	l.publishProducers()
	if h.Transactional() {
		l.moveFirstOpen()
	}
}

func (l *Log) publishFirstOpen() {
	first, ok := l.producers.FirstOpenOffset()
	if !ok {
		first = math.MaxInt64
	}
	l.firstOpen.Store(first)
}

// moveFirstOpen is publishFirstOpen where the last stable offset cannot go back. Log.mu must be held.
func (l *Log) moveFirstOpen() {
	if invariants.Enabled {
		defer l.assertStableMoves(l.firstOpen.Load())
	}
	l.publishFirstOpen()
}

// advanceLastStable completes the transactions whose markers the high watermark has passed.
func (l *Log) advanceLastStable() {
	if l.firstOpen.Load() == math.MaxInt64 {
		return
	}
	l.mu.Lock()
	l.producers.SetHighWatermark(l.HighWatermark())
	l.moveFirstOpen()
	l.mu.Unlock()
}
