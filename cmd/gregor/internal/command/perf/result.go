package perf

import (
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"gregor/cmd/gregor/internal/term/terminal"
)

type result struct {
	Records          int64    `json:"records"`
	Bytes            int64    `json:"bytes"` // of keys and values, before compression
	Seconds          float64  `json:"seconds"`
	RecordsPerSecond int64    `json:"records_per_second"`
	BytesPerSecond   int64    `json:"bytes_per_second"`
	Latency          *latency `json:"latency_ms,omitempty"`
	Linger           *float64 `json:"linger_ms,omitempty"`
}

type latency struct {
	P50  float64 `json:"p50"`
	P95  float64 `json:"p95"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p999"`
	Max  float64 `json:"max"`
}

func newResult(records, bytes int64, elapsed time.Duration) *result {
	seconds := max(elapsed, time.Microsecond).Seconds()
	return &result{
		Records: records, Bytes: bytes, Seconds: seconds,
		RecordsPerSecond: int64(float64(records) / seconds), BytesPerSecond: int64(float64(bytes) / seconds),
	}
}

// percentiles sorts the samples and picks by nearest rank. It returns nil if there are none.
func percentiles(samples []time.Duration) *latency {
	if len(samples) == 0 {
		return nil
	}
	slices.Sort(samples)
	at := func(perMille int) float64 {
		return milliseconds(samples[(len(samples)*perMille-1)/1000])
	}
	return &latency{P50: at(500), P95: at(950), P99: at(990), P999: at(999), Max: at(1000)}
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func (r *result) print(p *terminal.Page) {
	p.Linef("%s (%s) in %.2f s: %d records/s, %s/s", terminal.Count(r.Records, "record"),
		humanize.IBytes(uint64(r.Bytes)), r.Seconds, r.RecordsPerSecond, humanize.IBytes(uint64(r.BytesPerSecond)))
	if l := r.Latency; l != nil {
		p.Linef("Latency in ms: p50 %.1f, p95 %.1f, p99 %.1f, p99.9 %.1f, max %.1f", l.P50, l.P95, l.P99, l.P999, l.Max)
	}
	if r.Linger != nil {
		p.Linef("Linger: %g ms, which is part of the latency; set it with --linger", *r.Linger)
	}
}
