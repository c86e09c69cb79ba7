package formation

import (
	"context"
	"log/slog"
	"time"

	"gregor/internal/limits/backoff"
)

const (
	// A node asks often at first, and again whenever something has changed, because the next step is then near.
	minInterval, maxInterval = 2 * time.Millisecond, 250 * time.Millisecond
	// Waiting is logged once it has lasted for quietPeriod, and then repeatedly.
	quietPeriod, repeatPeriod = time.Second, 5 * time.Second
)

// progress paces the attempts of a node that waits, and tells the operator why it does.
type progress struct {
	logger  *slog.Logger
	waiting func(reason string) // may be nil

	reason   string
	interval time.Duration
	logAt    time.Time
	warned   bool // of a mistake, in the last line
}

func newProgress(logger *slog.Logger, waiting func(string)) *progress {
	return &progress{logger: logger, waiting: waiting, interval: minInterval, logAt: time.Now().Add(quietPeriod)}
}

func (p *progress) report(d decision) {
	changed, now := d.reason != p.reason, time.Now()
	due := now.After(p.logAt) || d.mistake && !p.warned
	if changed {
		p.reason, p.interval = d.reason, max(p.interval/8, minInterval)
	}
	if p.waiting != nil && (changed || due) {
		p.waiting(d.reason)
	}
	if !due {
		return
	}
	p.logAt, p.warned = now.Add(repeatPeriod), d.mistake
	if d.mistake {
		p.logger.Warn("cannot start until this is corrected", "reason", d.reason)
	} else {
		p.logger.Info("waiting for other nodes", "reason", d.reason)
	}
}

// pause waits until the next attempt is due.
func (p *progress) pause(ctx context.Context) error {
	err := backoff.Sleep(ctx, backoff.Jitter(p.interval))
	p.interval = min(p.interval*5/4, maxInterval)
	return err
}
