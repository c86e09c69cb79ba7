package monitoring

import (
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"gregor/broker/internal/records/delivery"
)

const deliveryLateness = "gregor_delivery_lateness_seconds"

// LatenessObserver returns delivery.Config.ObserveLateness. The histogram appears with the first delivered record.
func (s *Server) LatenessObserver() func(time.Duration) {
	histogram := sync.OnceValue(func() *metrics.PrometheusHistogram {
		buckets := []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10, 60, 600, 3600}
		return s.lateness.NewPrometheusHistogramExt(deliveryLateness, buckets)
	})
	return func(late time.Duration) { histogram().Update(late.Seconds()) }
}

func writeDelivery(p *page, stats []delivery.Stats, lateness *metrics.Set) {
	var topics []labeled[delivery.Stats]
	for _, s := range admit(p, stats, 4) {
		topics = append(topics, labeled[delivery.Stats]{labels("topic", s.Topic), s})
	}
	addEach(p.gauge("gregor_delivery_waiting_records", "Records that are not delivered yet."),
		topics, func(s delivery.Stats) int64 { return s.Waiting })
	addEach(p.counter("gregor_delivery_delivered_records_total", "Records delivered to the topic's target."),
		topics, func(s delivery.Stats) int64 { return s.Delivered })
	addEach(p.counter("gregor_delivery_failures_total", "Failed attempts to deliver records."),
		topics, func(s delivery.Stats) int64 { return s.Failures })
	overdue := p.gauge("gregor_delivery_overdue_seconds", "How long ago the earliest waiting record was due, or 0.")
	for _, s := range topics {
		overdue.addFloat(s.labels, s.item.Overdue.Seconds())
	}
	p.histograms(deliveryLateness, "Time from when a record was due until the target had committed it.", lateness)
}
