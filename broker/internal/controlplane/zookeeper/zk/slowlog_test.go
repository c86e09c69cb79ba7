package zk

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"gregor/internal/meta"
)

// slowLog is a log that takes no line about a lost connection before it is told to, as a pipe whose reader stands still.
type slowLog struct {
	slog.Handler
	free chan struct{}
}

func (l *slowLog) Enabled(context.Context, slog.Level) bool { return true }

func (l *slowLog) Handle(_ context.Context, r slog.Record) error {
	if strings.Contains(r.Message, "is lost") {
		<-l.free
	}
	return nil
}

// TestExpiredBehindSlowLog: the end of a session is told, however many events came meanwhile.
func TestExpiredBehindSlowLog(t *testing.T) {
	p, chroot := startProxy(t, server(t)), below(t, "")
	l := &slowLog{free: make(chan struct{})}
	tree, err := Open(t.Context(), Options{Connect: p.addr + chroot, SessionTimeout: 4 * time.Second, ConnectTimeout: 20 * time.Second, Logger: slog.New(l)})
	if err != nil {
		t.Fatal(err)
	}
	defer tree.Close()
	expired := p.endSession(t, tree, open(t, p.target+chroot))
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	gave := time.AfterFunc(7*time.Second, func() { t.Error("a call waits for the log, beyond its context"); close(l.free) })
	_, _, err = tree.Get(ctx, "/e")
	if gave.Stop() {
		close(l.free)
	}
	if !errors.Is(err, meta.ErrNoNode) {
		t.Fatalf("the session lives: %v", err)
	}
	select {
	case <-expired:
	case <-time.After(5 * time.Second):
		t.Error("the end of the session is not told")
	}
}
