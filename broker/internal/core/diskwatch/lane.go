package diskwatch

import "sync/atomic"

// lane measures the age of the oldest unfinished operation, without a list of them. Operations join the current one of
// two generations. A tick swaps the two if the other one is empty, and otherwise counts its age.
type lane struct {
	current atomic.Uint32
	running [2]atomic.Int32
	age     int // belongs to the watcher
}

// begin returns the counter that the caller decrements when its operation has ended.
func (l *lane) begin() *atomic.Int32 {
	running := &l.running[l.current.Load()]
	running.Add(1)
	return running
}

// tick returns a number of ticks for which some operation has been running.
func (l *lane) tick() int {
	older := 1 - l.current.Load()
	if l.running[older].Load() > 0 {
		l.age++
	} else {
		l.age = 0
		l.current.Store(older)
	}
	return l.age
}

func (l *lane) idle() bool { return l.running[0].Load() == 0 && l.running[1].Load() == 0 }
