package refusal

import (
	"context"
	"log/slog"
	"time"

	"gregor/internal/protocol/traits"
)

const (
	// maxPause is the longest pause within a series. Kubernetes restarts a container that keeps failing every five
	// minutes, and librdkafka refreshes its metadata as often.
	maxPause = 6 * time.Minute
	// attemptLength is how long the refusals of a series count as one attempt. A client that is refused has often sent
	// several requests.
	attemptLength = 10 * time.Second
)

// patience is how long a series must be to be a problem.
type patience struct {
	attempts int
	span     time.Duration
}

// patienceWith returns the patience for the refusals with a key.
func patienceWith(reason Reason, p traits.Purpose) patience {
	switch {
	case reason == TooFewBrokers: // some producers give up after half a minute
		return patience{attempts: 1}
	case p == traits.Changing, p == traits.Inquiring, reason == NoTopic, reason == NotMember, reason == NoListener:
		// A person may be trying things out, or a deployment may be under way.
		return patience{attempts: 6, span: 10 * time.Minute}
	}
	// A member that has crashed keeps its place and its instance id for its session, which is 45 s by default.
	return patience{attempts: repeatedly, span: 50 * time.Second}
}

// seriesKey is what the refusals of a series have in common. It leaves out the host and the client id, which change
// when a client restarts, and differ between members that fence each other.
type seriesKey struct {
	Key
	instance string
}

func (s *Summary) seriesKey() seriesKey {
	key := seriesKey{s.Key, s.instance}
	key.Host, key.ClientID = "", ""
	return key
}

// series is a run of refusals without a success or a long pause.
type series struct {
	began, last, lastAttempt time.Time
	attempts                 int
	pause                    time.Duration // the longest
	long                     bool          // it has exhausted the patience
}

func (s *series) add(now time.Time, p patience) {
	if now.Sub(s.last).Abs() > maxPause {
		*s = series{began: now, last: now}
	}
	s.pause = max(s.pause, now.Sub(s.last))
	s.last = now
	if now.Sub(s.lastAttempt) >= attemptLength {
		s.attempts++
		s.lastAttempt = now
	}
	s.long = s.attempts >= p.attempts && now.Sub(s.began) >= p.span
}

// lasts reports whether the series is a problem now. Its clients have gone once they have missed two of their attempts.
func (s *series) lasts(now time.Time) bool {
	return s.long && now.Sub(s.last) < min(time.Minute+2*s.pause, maxPause)
}

// extendSeries adds the last refusal of a summary to its series, and writes a line once that lasts.
func (l *Log) extendSeries(source string, s *Summary, p traits.Purpose) {
	unwritten, write := l.series.Update(source, s.seriesKey(), s.Last, func(run *series) bool {
		run.add(s.Last, patienceWith(s.Reason, p))
		return run.long
	})
	if !write {
		return
	}
	level := slog.LevelWarn
	if s.Stake == Probe {
		level = slog.LevelInfo
	}
	attrs := s.Key.attrs()
	if s.Asked != "" {
		attrs = append(attrs, "asked_for", s.Asked)
	}
	attrs = append(attrs, "cause", s.Reason.Cause(), "error", s.Error, "fix", s.Key.advice(s.Size))
	l.logger.Log(context.Background(), level, "client keeps being refused", unwritten.AppendTo(attrs)...)
}

// judge sets Lasting, and reports whether the summary is still of interest.
func (l *Log) judge(s *Summary, now time.Time) bool {
	l.series.Visit(s.seriesKey(), func(run *series) { s.Lasting = run.lasts(now) && !s.Last.Before(run.began) })
	if s.stopsWriter() && now.Sub(s.Last) < Lasts {
		s.Lasting = true
	}
	if s.stopsWriter() || (s.Request == "" && s.Reason != OutOfOrder) {
		return now.Sub(s.Last) <= Kept
	}
	return s.Lasting || (s.Reason.rule().occasions == once && now.Sub(s.Last) < maxPause)
}

// succeed ends the refusal with a key, unless it was one of a partition that is not among those that have worked.
func (l *Log) succeed(key Key, worked func(partition int32) bool) {
	var ended Summary
	l.events.Visit(key, func(s *Summary) {
		// Members that fence each other succeed in turn.
		if s.Count > 0 && s.Reason != InstanceFenced && worked(s.partition) {
			ended, *s = *s, Summary{}
		}
	})
	if ended.Count > 0 {
		l.endSeries(&ended)
	}
}

func (l *Log) endSeries(ended *Summary) {
	var wasNamed bool
	l.series.Visit(ended.seriesKey(), func(run *series) {
		wasNamed = run.long
		*run = series{}
	})
	if wasNamed {
		l.logger.Info("client is no longer refused", ended.Key.attrs()...)
	}
}
