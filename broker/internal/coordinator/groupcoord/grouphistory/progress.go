package grouphistory

import "time"

// Window is the shortest time over which a Tracker measures a rate, once it has seen that much.
const Window = time.Minute

// Point is a committed offset and the time of its commit in Unix milliseconds.
type Point struct{ Offset, At int64 }

// Tracker follows the commits of one partition.
type Tracker struct {
	// Moved is the time of the last commit that changed the offset. If the offset has not changed since the first
	// commit that the Tracker saw, it is the time of that one.
	Moved int64
	// Annotated is the time of the last commit that kept the offset and changed its metadata, or 0.
	Annotated int64
	// Base is an earlier commit to measure the rate from. While commits are frequent it is one to two Windows old.
	Base   Point
	Rhythm Rhythm

	next Point // becomes Base when it is a Window old
}

// NewTracker returns the Tracker for a first commit.
func NewTracker(commit Point) Tracker { return Tracker{Moved: commit.At, Base: commit, next: commit} }

// Commit takes the next commit, which replaces the offset previous.
func (t *Tracker) Commit(previous int64, commit Point) {
	if commit.Offset < previous || commit.At < t.next.At {
		*t = NewTracker(commit) // the offset or the clock was set back, so the past says nothing about the rate
		return
	}
	if commit.Offset != previous {
		t.Rhythm.add(t.Moved, commit.At)
		t.Moved = commit.At
	}
	if commit.At-t.next.At >= Window.Milliseconds() {
		t.Base, t.next = t.next, commit
	}
}
