package overviewweb

import (
	"time"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/inspect/history"
)

// minChartSteps keeps the first few samples of a broker from being stretched over the whole width.
const minChartSteps = 30

// axis is the period that all charts of a page share, so that they can be compared.
type axis struct {
	start time.Time
	step  time.Duration
	steps int
}

func axisOf(all ...history.Series) (a axis) {
	var end time.Time
	for _, s := range all {
		if len(s.Values) == 0 {
			continue
		}
		if a.start.IsZero() || s.Start.Before(a.start) {
			a.start, a.step = s.Start, s.Step
		}
		if s.End().After(end) {
			end = s.End()
		}
	}
	if !a.start.IsZero() {
		a.steps = max(int(end.Sub(a.start)/a.step), minChartSteps) + 1
		a.start = end.Add(-time.Duration(a.steps-1) * a.step)
	}
	return a
}

func (a axis) line(label string, s history.Series) ui.Line {
	line := ui.Line{Label: label, Values: make([]float64, a.steps)}
	for i := range line.Values {
		line.Values[i] = s.At(a.start.Add(time.Duration(i) * a.step))
	}
	return line
}

func chartsOf(h history.Cluster) []ui.Chart {
	a := axisOf(h.BytesIn, h.LogBytes, h.Lag)
	charts := []ui.Chart{
		{Title: "Bytes in", Format: ui.ByteRate, Binary: true, Lines: []ui.Line{a.line("Produced", h.BytesIn)}},
		{Title: "Bytes out", Format: ui.ByteRate, Binary: true, Lines: []ui.Line{a.line("Fetched", h.BytesOut)}},
		{Title: "Records in", Format: ui.Rate, Lines: []ui.Line{a.line("Produced", h.RecordsIn)}},
		{Title: "Consumer lag", Lines: []ui.Line{a.line("Records", h.Lag)}},
		{Title: "Sync latency", Format: ui.Millis, Lines: []ui.Line{a.line("Mean", h.SyncLatency)}},
		{Title: "Stored data", Format: ui.Bytes, Binary: true, Lines: []ui.Line{a.line("All replicas", h.LogBytes)}},
	}
	for i := range charts {
		charts[i].Start, charts[i].Step = a.start, a.step
	}
	return charts
}
