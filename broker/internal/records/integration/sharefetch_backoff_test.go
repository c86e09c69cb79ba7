package integration_test

import (
	"testing"
	"time"
)

func TestEndOfABackoffWakesAWaiter(t *testing.T) {
	j, holder := startLoaded(t)
	j.configure("gregor.share.backoff.ms", "100")
	released := time.Now()
	holder.wantAck(nil, acks(0, 0, release))
	j.worker("b").wantFetch("0-0/2")
	if waited := time.Since(released); waited < 100*time.Millisecond {
		t.Errorf("the record came back after %v", waited)
	}
}

func TestBackoffOutlastsTheLastSession(t *testing.T) {
	j, holder := startLoaded(t)
	j.configure("gregor.share.backoff.ms", "3600000")
	holder.close(acks(0, 0, release))
	j.write("second")
	next := j.worker("b")
	next.wantFetch("1-1/1")
	j.configure("gregor.share.backoff.ms", "0")
	next.wantFetch("0-0/2")
}
