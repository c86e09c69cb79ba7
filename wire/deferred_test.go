package wire

import (
	"slices"
	"testing"
)

type fakeLog struct{ commits []bool }

func (l *fakeLog) Commit(here bool) { l.commits = append(l.commits, here) }

func TestDeferredCommitsEveryLogThatItTook(t *testing.T) {
	s := new(Deferred)
	var first, second, elsewhere fakeLog
	if !s.Offer("a", &first) || !s.Offer("a", &second) || !s.Offer("a", &first) {
		t.Fatal("a log of the same directory was refused")
	}
	if s.Offer("b", &elsewhere) {
		t.Fatal("a log of another directory was taken")
	}
	s.take().commit(true)
	if !slices.Equal(first.commits, []bool{true}) || !slices.Equal(second.commits, []bool{false}) || elsewhere.commits != nil {
		t.Errorf("commits: first %v, second %v, elsewhere %v", first.commits, second.commits, elsewhere.commits)
	}
	if s.Filled() || !s.Offer("b", &elsewhere) {
		t.Error("the slot is not empty after take")
	}
}

func TestNothingIsDeferredWithoutAConnection(t *testing.T) {
	if s := (*Deferred)(nil); s.Offer("a", new(fakeLog)) || s.Filled() {
		t.Error("a nil slot took a log")
	}
}
