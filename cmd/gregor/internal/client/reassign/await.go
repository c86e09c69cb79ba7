package reassign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/limits/backoff"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/placement"
)

// Small moves finish at once, and large ones should not load the controller.
const (
	firstPoll   = 20 * time.Millisecond
	slowestPoll = time.Second
)

// poll calls done until it returns true or an error, or ctx ends.
func poll(ctx context.Context, done func() (bool, error)) error {
	var pause backoff.Backoff
	for {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause.Next(firstPoll, slowestPoll)):
		}
	}
}

// watcher follows a set of moves.
type watcher struct {
	*admin.Session
	moves map[placement.ID]bool

	bar     *terminal.ProgressBar
	bytes   int64  // what there was to copy at first; if it is 0, the bar counts partitions
	warning string // the latest, which is not repeated
}

// await returns when none of the moves is in progress any more. It outlasts a change of controller.
func await(ctx context.Context, s *admin.Session, moves []placement.Move) error {
	if len(moves) == 0 {
		return nil
	}
	w := &watcher{Session: s, moves: make(map[placement.ID]bool, len(moves))}
	for _, m := range moves {
		w.moves[m.ID] = true
	}
	defer w.closeBar()
	if !s.ErrIsTerminal {
		fmt.Fprintln(s.Err, s.Advicef("waiting for %s; %s shows the progress",
			terminal.Count(len(moves), "move"), advice.Command("cluster status")))
	}
	return poll(ctx, func() (bool, error) {
		done, err := admin.Within(ctx, s, w.check)
		if err == nil || ctx.Err() != nil || errors.Is(err, kerr.ClusterAuthorizationFailed) {
			return done, err
		}
		w.warn(s.Advicef("still waiting: %v", s.Connection.Explain(err)))
		return false, nil
	})
}

func (w *watcher) check(ctx context.Context) (done bool, err error) {
	running, err := changes.MovesInProgress(ctx, w.Transport())
	if err != nil {
		return false, err
	}
	if running = slices.DeleteFunc(running, func(m placement.Move) bool { return !w.moves[m.ID] }); len(running) == 0 {
		return true, nil
	}
	c, err := topology.Load(ctx, w.Session)
	if err != nil {
		return false, err
	}
	w.warn(w.obstacle(c, running))
	if w.ErrIsTerminal {
		copied, total := c.Usage(ctx, w.Session, running).Sizes.Progress(running...)
		w.draw(len(running), total-copied, total)
	}
	return false, nil
}

// obstacle says why a move cannot finish, or returns "".
func (w *watcher) obstacle(c *topology.Cluster, running []placement.Move) string {
	for _, m := range running {
		if i := slices.IndexFunc(m.To, func(id int32) bool { return !c.IsUp(id) }); i >= 0 {
			return w.Advicef("moves wait for broker %d, which is down; start it, or run %s",
				m.To[i], advice.Command("cluster cancel"))
		}
	}
	return ""
}

func (w *watcher) draw(running int, remaining, total int64) {
	if w.bar == nil {
		unit := terminal.Bytes
		if w.bytes = total; total == 0 {
			unit = terminal.Partitions
		}
		w.bar = terminal.NewProgressBar(w.Streams, "moving", unit)
	}
	if w.bytes == 0 {
		w.bar.Set(int64(len(w.moves)-running), int64(len(w.moves)))
		return
	}
	// Producers add to what remains, and a full bar would erase itself before the moves have finished.
	w.bar.Set(min(max(w.bytes-remaining, 0), w.bytes-1), w.bytes)
}

func (w *watcher) warn(warning string) {
	if warning != "" && warning != w.warning {
		w.closeBar()
		w.Warnf("%s", warning)
	}
	w.warning = warning
}

func (w *watcher) closeBar() {
	if w.bar != nil {
		w.bar.Close()
		w.bar = nil
	}
}

// verify checks that the moves have ended by finishing, not by a cancellation. Brokers learn of the result a moment
// after the controller, so it tries until --timeout.
func verify(ctx context.Context, s *admin.Session, moves []placement.Move) error {
	ctx, cancel := s.Connection.WithTimeout(ctx)
	defer cancel()
	var mismatch error
	err := poll(ctx, func() (bool, error) {
		c, err := topology.Load(ctx, s)
		if err != nil {
			return false, err
		}
		now := c.ByID()
		for _, m := range moves {
			if p, exists := now[m.ID]; exists && !slices.Equal(p.Replicas, m.To) {
				mismatch = fmt.Errorf("%v has the replicas %v instead of %v, so its move was cancelled or replaced",
					m.ID, p.Replicas, m.To)
				return false, nil
			}
		}
		return true, nil
	})
	if err != nil && mismatch != nil {
		return mismatch
	}
	return err
}
