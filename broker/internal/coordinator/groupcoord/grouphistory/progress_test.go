package grouphistory

import (
	"testing"
	"time"
)

func TestTracker(t *testing.T) {
	window := Window.Milliseconds()
	last := Point{0, 1e12}
	first, tracker := last, NewTracker(last)
	commit := func(records int64) {
		next := Point{last.Offset + records, last.At + 5000}
		tracker.Commit(last.Offset, next, false)
		last = next
	}
	for range 100 {
		commit(50)
		span := last.At - tracker.Base.At
		if span > 2*window || span < min(window, last.At-first.At) || last.Offset-tracker.Base.Offset != span/100 {
			t.Fatalf("at %+v: %+v", last, tracker)
		}
	}
	moved := last.At
	if commit(0); tracker.Moved != moved {
		t.Errorf("a commit of the same offset counts as a move: %+v", tracker)
	}
	if commit(-10); tracker.Base != last || !tracker.WasReset || !tracker.Rhythm.Known() {
		t.Errorf("a rewind must end the rate and keep the rhythm: %+v", tracker)
	}
}

func TestResetsTeachNoRhythm(t *testing.T) {
	last := Point{0, 1e12}
	tracker := NewTracker(last)
	commit := func(times int, after time.Duration, foreign bool) {
		for range times {
			next := Point{last.Offset + 1, last.At + after.Milliseconds()}
			tracker.Commit(last.Offset, next, foreign)
			last = next
		}
	}
	commit(10, 5*time.Second, false)
	commit(2, 4*time.Minute, true)
	commit(1, 10*time.Minute, false)
	if got := tracker.Rhythm.Pause(); got != 5*time.Second || tracker.WasReset {
		t.Errorf("after two resets and a late start, the usual pause is %v: %+v", got, tracker)
	}
	commit(maxResets+2, 30*time.Minute, true)
	if got := tracker.Rhythm.Pause(); got != 30*time.Minute || tracker.WasReset {
		t.Errorf("a job that has taken over the group has the usual pause %v: %+v", got, tracker)
	}
}

func TestRhythmTellsAnOutageFromAHabit(t *testing.T) {
	var r Rhythm
	for _, step := range []struct {
		times       int
		pause, want time.Duration
	}{
		{1000, 5 * time.Second, MinPatience},
		{1, time.Hour, MinPatience},
		{1, time.Hour, 2 * time.Hour},
		{100, 5 * time.Second, 2 * time.Hour},
		{10_000, 5 * time.Second, MinPatience},
	} {
		for range step.times {
			r.add(0, step.pause.Milliseconds())
		}
		if got := r.Patience(); got != step.want {
			t.Fatalf("after %d pauses of %v: got %v, want %v", step.times, step.pause, got, step.want)
		}
	}
}
