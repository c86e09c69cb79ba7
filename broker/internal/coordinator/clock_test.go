package coordinator

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimersOutlastAPause(t *testing.T) {
	const timeout = 45 * time.Second
	for _, pause := range []time.Duration{0, timeout - time.Second, 8 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			l := newLoop(time.Now)
			var fired time.Time
			l.schedule(&timer{tick: func() { fired = time.Now() }}, timeout)
			l.fire()
			time.Sleep(pause) // without the loop
			woken := time.Now()
			if seen := l.clock.now(); seen > timeout/2 {
				t.Errorf("a request after a pause of %v finds that %v have passed", pause, seen)
			}
			for wait := l.fire(); wait != never; wait = l.fire() {
				time.Sleep(wait)
			}
			if left := fired.Sub(woken); left < timeout/2 || left > timeout || pause == 0 && left != timeout {
				t.Errorf("the timer fired %v after a pause of %v", left, pause)
			}
		})
	}
}
