package history

import (
	"maps"
	"time"

	"gregor/broker/internal/replication/replica"
)

// Rates is the traffic of clients per second. Replication does not count. Fetch sends batches without looking into
// them, so the number of records that go out is not known.
type Rates struct {
	RecordsIn float64 `json:"records_in_per_second"`
	BytesIn   float64 `json:"bytes_in_per_second"`
	BytesOut  float64 `json:"bytes_out_per_second"`
}

// Plus returns the sum of two rates.
func (r Rates) Plus(o Rates) Rates {
	return Rates{r.RecordsIn + o.RecordsIn, r.BytesIn + o.BytesIn, r.BytesOut + o.BytesOut}
}

// Rates returns the traffic of a topic on this broker between the last two samples.
func (r *Recorder) Rates(t *replica.Topic) Rates {
	if r == nil {
		return Rates{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.traffic[t].rates
}

// topicTraffic is the last reading of a topic's counters.
type topicTraffic struct {
	recordsIn, bytesIn, bytesOut int64
	rates                        Rates
}

// readTraffic updates the rates of all topics and returns their sum. The sum of the counters would not do, because it
// falls when a topic is deleted.
func (r *Recorder) readTraffic(topics []*replica.Topic, perSecond float64) (total Rates) {
	var seen int
	for _, t := range topics {
		c := &t.Traffic
		now := topicTraffic{c.ProducedRecords.Load(), c.ProducedBytes.Load(), c.FetchedBytes.Load(), Rates{}}
		if now == (topicTraffic{}) {
			continue
		}
		before := r.traffic[t]
		now.rates = Rates{
			RecordsIn: float64(now.recordsIn-before.recordsIn) * perSecond,
			BytesIn:   float64(now.bytesIn-before.bytesIn) * perSecond,
			BytesOut:  float64(now.bytesOut-before.bytesOut) * perSecond,
		}
		r.traffic[t], total = now, total.Plus(now.rates)
		seen++
	}
	if seen < len(r.traffic) {
		exists := setOf(topics)
		maps.DeleteFunc(r.traffic, func(t *replica.Topic, _ topicTraffic) bool { return !exists[t] })
	}
	return total
}

func setOf(topics []*replica.Topic) map[*replica.Topic]bool {
	set := make(map[*replica.Topic]bool, len(topics))
	for _, t := range topics {
		set[t] = true
	}
	return set
}

// recordTopics adds the current rates to the topics that are followed.
func (r *Recorder) recordTopics(now time.Time) {
	var busy []ranked[*replica.Topic]
	for t, traffic := range r.traffic {
		if load := traffic.rates.BytesIn + traffic.rates.BytesOut; load > 0 {
			busy = append(busy, ranked[*replica.Topic]{t, load})
		}
	}
	r.topics.promote(busy)
	r.topics.update(func(t *replica.Topic, tracks *trafficTracks) bool {
		tracks.put(now, r.traffic[t].rates)
		return !t.Deleted()
	})
}

// Traffic is Rates over time.
type Traffic struct {
	RecordsIn Series `json:"records_in_per_second"`
	BytesIn   Series `json:"bytes_in_per_second"`
	BytesOut  Series `json:"bytes_out_per_second"`
}

type trafficTracks struct{ recordsIn, bytesIn, bytesOut track }

func (t *trafficTracks) put(at time.Time, r Rates) {
	t.recordsIn.put(at, r.RecordsIn)
	t.bytesIn.put(at, r.BytesIn)
	t.bytesOut.put(at, r.BytesOut)
}

func (t *trafficTracks) read(span Span, now time.Time) Traffic {
	return Traffic{t.recordsIn.read(span, now), t.bytesIn.read(span, now), t.bytesOut.read(span, now)}
}
