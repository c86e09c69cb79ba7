package maintenance

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestThrottler(t *testing.T) {
	var p throttler
	now := time.Unix(1000, 0)
	p.set(1000)
	if d := p.delay(1, now); d != 0 {
		t.Errorf("one byte waits %v", d)
	}
	if d := p.delay(499, now); d != 500*time.Millisecond {
		t.Errorf("500 bytes of 1000 a second wait %v", d)
	}
	if d := p.delay(500, now.Add(time.Second)); d != 500*time.Millisecond {
		t.Errorf("after a pause 500 bytes wait %v", d)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.wait(ctx, 1_000_000); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled wait: %v", err)
	}
	p.set(1e300)
	if d := p.delay(1<<40, now); d != 0 {
		t.Errorf("without a limit a terabyte waits %v", d)
	}
}
