package connect

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"gregor/cmd/gregor/internal/clitest"
)

func TestSilentBroker(t *testing.T) {
	o := Options{Servers: []string{clitest.Listen(t).Addr().String()}, Timeout: 50 * time.Millisecond}
	if _, err := o.Client(t.Context()); !errors.Is(err, ErrNoBroker) || !strings.Contains(err.Error(), "timed out") {
		t.Errorf("got %v, want a timeout", err)
	}
	for !o.dials.hasWritten.Load() && o.Timeout < 10*time.Second { // a slow machine has not connected in time
		o.Timeout *= 2
		_, _ = o.Client(t.Context())
	}
	if got := o.explainConnect(context.DeadlineExceeded).Error(); !strings.Contains(got, "waits for the rest of its cluster") {
		t.Errorf("with an open port: %s", got)
	}
}
