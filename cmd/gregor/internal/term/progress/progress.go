package progress

import (
	"time"

	"github.com/schollz/progressbar/v3"

	"gregor/cmd/gregor/internal/term/terminal"
)

// Unit is what a bar counts.
type Unit int

// The units.
const (
	Bytes Unit = iota
	Records
	Partitions
	Share // only the percentage is shown, and every change at once
)

// Bar is a progress bar for one goroutine at a time. It ignores write errors, which must not stop the work.
type Bar struct {
	streams terminal.Streams
	label   string
	unit    Unit
	bar     *progressbar.ProgressBar // nil until the total is known
}

// New returns a bar that appears with the first call of Set.
func New(s terminal.Streams, label string, unit Unit) *Bar {
	return &Bar{streams: s, label: label, unit: unit}
}

// Set shows how much of the total is done. The total must not change.
func (b *Bar) Set(done, total int64) {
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
func (b *Bar) Close() {
	if b.bar != nil {
		_ = b.bar.Finish()
	}
}
