package bucket

import (
	"runtime"
	"time"
)

// yielder lets requests run between the steps of an upload. Go preempts a goroutine only after 10 ms, and while one
// computes, the network may go unpolled although a core is idle. A yield also wakes that core.
type yielder struct{ next time.Time }

// yield gives away at most half of the time, so that uploads keep up on a broker without an idle core.
func (y *yielder) yield() {
	began := time.Now()
	if began.Before(y.next) {
		return
	}
	runtime.Gosched()
	y.next = began.Add(2 * time.Since(began))
}
