package terminal

import (
	"time"

	"github.com/schollz/progressbar/v3"
)

// ProgressUnit is what a bar counts.
type ProgressUnit int

// The units.
const (
	Bytes ProgressUnit = iota
	Records
	Partitions
	Share // only the percentage is shown, and every change at once
)

// ProgressBar is a progress bar for one goroutine at a time. It ignores write errors, which must not stop the work.
type ProgressBar struct {
	streams Streams
	label   string
	unit    ProgressUnit
	bar     *progressbar.ProgressBar // nil until the total is known
}

// NewProgressBar returns a bar that appears with the first call of Set.
func NewProgressBar(s Streams, label string, unit ProgressUnit) *ProgressBar {
	return &ProgressBar{streams: s, label: label, unit: unit}
}

// Set shows how much of the total is done. The total must not change.
func (b *ProgressBar) Set(done, total int64) {
	if !b.streams.ErrIsTerminal || total <= 0 {
		return
	}
	if b.bar == nil {
		count, throttle := progressbar.OptionShowCount(), 100*time.Millisecond
		if b.unit == Share {
			count, throttle = progressbar.OptionSetPredictTime(false), 0
		}
		b.bar = progressbar.NewOptions64(total,
			progressbar.OptionSetWriter(b.streams.Err),
			progressbar.OptionSetDescription(b.label),
			progressbar.OptionShowBytes(b.unit == Bytes),
			progressbar.OptionUseIECUnits(true),
			count,
			progressbar.OptionSetWidth(16), // the whole line fits into 80 columns
			progressbar.OptionThrottle(throttle),
			progressbar.OptionSetRenderBlankState(true),
			progressbar.OptionClearOnFinish(),
		)
	}
	_ = b.bar.Set64(min(done, total))
}

// Close erases the bar, so that the result or an error starts on a clean line.
func (b *ProgressBar) Close() {
	if b.bar != nil {
		_ = b.bar.Finish()
	}
}
