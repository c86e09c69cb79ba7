package commit

import (
	"runtime"
	"sync/atomic"
	"testing"
)

// sharingSource has state in common with others, and no lock for it.
type sharingSource struct {
	bytes           int64
	inside, crossed *atomic.Int32
}

func (s *sharingSource) call() {
	if s.inside.Add(1) > 1 {
		s.crossed.Add(1)
	}
	runtime.Gosched()
	s.inside.Add(-1)
}

func (s *sharingSource) BeginSync() (Target, bool) {
	s.call()
	return Target{Files: []Syncer{&fakeFile{}}, Bytes: s.bytes}, true
}

func (s *sharingSource) EndSync(Target, error) { s.call() }

func TestSourcesAreCalledOneAtATime(t *testing.T) {
	c := New("d", nil)
	defer c.Close()
	var inside, crossed atomic.Int32
	for i := range int64(200) {
		c.Dirty(&sharingSource{bytes: i % 2 * largeBytes, inside: &inside, crossed: &crossed})
	}
	flush(t, c)
	if n := crossed.Load(); n > 0 {
		t.Errorf("%d calls overlapped another", n)
	}
}
