package maintenance

import (
	"math"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
)

// KeepUndelivered is the verdict on a segment that is kept for delayed delivery.
const KeepUndelivered log.Verdict = "undelivered"

// KeepForSource is the verdict on a segment of a mirror topic. Only the source's log start deletes there: the source may
// have raised its retention while it could not be reached, and what is deleted here is never copied again.
const KeepForSource log.Verdict = "mirrored"

// A Keeper saves segments of p from deletion by returning r.Keeping, and otherwise returns r. It is asked on leaders
// and followers, for every deletion except that by DeleteRecords, and for forecasts. It must not block.
type Keeper func(p *replica.Partition, conf *config.Topic, r log.Retention) log.Retention

// AddKeeper adds a keeper. It must be called before Start, and before the first forecast.
func (m *Manager) AddKeeper(k Keeper) { m.keepers = append(m.keepers, k) }

// protect limits r to the segments that no other part of the broker needs.
func (m *Manager) protect(p *replica.Partition, conf *config.Topic, r log.Retention) log.Retention {
	if conf.Mirror != "" {
		return r.Keeping(0, KeepForSource)
	}
	if from := p.FirstUndelivered(); from < math.MaxInt64 {
		r = r.Keeping(from, KeepUndelivered)
	}
	r = m.keepUnfinished(p, conf, r)
	for _, keep := range m.keepers {
		r = keep(p, conf, r)
	}
	return r
}

// markKept takes the time of expiry from the segments that are kept for a reason from an offset on. A log's own
// forecast names what keeps a segment only once retention has tried to delete it.
func markKept(segments []log.SegmentForecast, from int64, reason log.Verdict) {
	for i := range segments {
		s := &segments[i]
		switch s.Verdict {
		case log.DeleteBelowStart, log.KeepEmpty, log.KeepUnlimited, log.KeepUncommitted:
		default:
			if s.Next > from || s.Verdict == reason {
				s.Verdict, s.DueMs = reason, math.MaxInt64
			}
		}
	}
}
