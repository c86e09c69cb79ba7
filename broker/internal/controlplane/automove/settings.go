package automove

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/config"
	"gregor/internal/meta"
)

const (
	replaceKey  = "gregor.auto.replace.after.ms"
	balanceKey  = "gregor.auto.balance.enable"
	intervalKey = "gregor.auto.balance.interval.ms"
	rateKey     = "gregor.auto.move.rate"
	maxMovesKey = "gregor.auto.move.max.partitions"

	defaultReplaceAfter = 30 * time.Minute
)

// settings are the values of the keys above.
type settings struct {
	replaceAfter time.Duration // 0 is off
	balance      bool
	interval     time.Duration
	rate         int64
	maxMoves     int
}

// DefaultReplaceAfter returns what is in force unless gregor.auto.replace.after.ms is set. 0 is off.
func DefaultReplaceAfter(ctx context.Context, conf *config.Server, tree meta.Tree) (time.Duration, error) {
	if !conf.InQuorum() {
		return 0, nil
	}
	switch _, _, err := tree.Get(ctx, metatree.FoundedPath); {
	case errors.Is(err, meta.ErrNoNode):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("reading %s: %w", metatree.FoundedPath, err)
	}
	return defaultReplaceAfter, nil
}

// settingsOf reads the keys, which package config has validated.
func settingsOf(conf *config.Server, foundedOnQuorum bool) (s settings) {
	if foundedOnQuorum && conf.InQuorum() {
		s.replaceAfter = defaultReplaceAfter
	}
	for _, e := range conf.DescribeBroker([]string{replaceKey, balanceKey, intervalKey, rateKey, maxMovesKey}) {
		if e.Value == nil {
			continue
		}
		n, _ := strconv.ParseInt(*e.Value, 10, 64)
		const century = 100 * 365 * 24 * 3600 * 1000 // a longer time would overflow
		duration := time.Duration(min(max(n, 0), century)) * time.Millisecond
		switch e.Name {
		case replaceKey:
			s.replaceAfter = duration
		case balanceKey:
			s.balance = *e.Value == "true"
		case intervalKey:
			s.interval = duration
		case rateKey:
			s.rate = n
		case maxMovesKey:
			s.maxMoves = int(n)
		}
	}
	return s
}

// gracePeriod is how long a fault must last before the planner acts on it.
func (s settings) gracePeriod() time.Duration {
	if s.replaceAfter > 0 {
		return min(time.Minute, s.replaceAfter/2)
	}
	return time.Minute
}

// idleInterval is how often the partitions are looked at while nothing moves and no broker changes.
func (s settings) idleInterval() time.Duration {
	interval := s.gracePeriod() / 6
	if s.balance {
		return min(interval, s.interval/2)
	}
	return interval
}
