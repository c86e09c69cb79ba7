package groupview

import (
	"context"
	"time"

	"gregor/broker/internal/groups"
	"gregor/broker/internal/inspect/history"
)

// samplePatience is the time for reading batch headers in one sample. What a sample has read, a list need not read.
const samplePatience = 200 * time.Millisecond

// Lags measures all groups that this broker coordinates, whoever may see them. It is history.Config.Lags.
func (s *Source) Lags(ctx context.Context) []history.Lag {
	v := s.surveyOf(func(string) bool { return true })
	spans := v.expectAll()
	lags := make([]history.Lag, 0, cap(spans))
	s.config.Groups.ViewAll(func(g groups.View) {
		lags, spans = append(lags, history.Lag{Group: g.ID()}), append(spans, v.add(g))
	})
	s.groupCount.Store(int64(len(spans)))
	s.offsetCount.Store(int64(len(v.readings)))
	v.measure(ctx, samplePatience)
	for i, readings := range spans {
		if t := v.total(readings); t.records >= 0 && t.unmeasured == 0 {
			lags[i].Records, lags[i].Known, lags[i].Topics = t.records, true, v.topicNames(readings)
		}
	}
	return lags
}
