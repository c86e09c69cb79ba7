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
	Base Point
	// Recent is a later one, which becomes Base when it is a Window old.
	Recent Point
	Rhythm Rhythm
	// WasReset says that the offset is where a reset has put it.
	WasReset bool

	resets uint8 // in a row, up to maxResets
}

// maxResets is how many resets in a row an operator is expected to make. More are the commits of a consumer that
// assigns partitions to itself, in a group that once had members.
const maxResets = 3

// NewTracker returns the Tracker for a first commit.
func NewTracker(commit Point) Tracker { return Tracker{Moved: commit.At, Base: commit, Recent: commit} }

// Commit takes the next commit, which replaces the offset previous. foreign says that it does not seem to be the
// consumer's. Such a commit is a reset, and so is one that goes back. A reset says nothing about the rate or the
// rhythm.
func (t *Tracker) Commit(previous int64, commit Point, foreign bool) {
	if commit.At < t.Recent.At {
		*t = NewTracker(commit) // the clock was set back
		return
	}
	if commit.Offset != previous {
		isReset := commit.Offset < previous || (foreign && t.resets < maxResets)
		if isReset || t.WasReset { // the time until the consumer is started again is no habit of it either
			t.Base, t.Recent = commit, commit
		} else {
			t.Rhythm.add(t.Moved, commit.At)
		}
		t.Moved, t.WasReset = commit.At, isReset
		t.resets = min(t.resets+1, maxResets)
		if !foreign {
			t.resets = 0
		}
	}
	if commit.At-t.Recent.At >= Window.Milliseconds() {
		// A rate is measured from move to move, or it would be wrong for a consumer that advances in large steps.
		t.Base, t.Recent = t.Recent, Point{commit.Offset, t.Moved}
	}
}
