package logdir

import (
	"sync"
	"sync/atomic"

	"gregor/log/commit"
)

// gate stands between logs and their committer. Logs that are opened or made together have one, which holds back what
// they report until all are there: else the first would start a sync, and a thousand logs would take dozens of syncs
// instead of one or two. It also counts new bytes as a reason for a checkpoint.
type gate struct {
	dir  *Dir
	open atomic.Bool

	mu   sync.Mutex // orders what is held before the opening; below a log's lock
	held []commit.Source
}

func (g *gate) dirty(s commit.Source) {
	g.dir.Touch()
	if !g.open.Load() && g.hold(s) {
		return
	}
	g.dir.committer.Dirty(s)
}

// hurry opens the gate early, because the logs behind it have used up the files that may be open with unsynced writes.
func (g *gate) hurry() {
	if !g.open.Load() {
		g.release()
	}
}

// hold keeps s for release; false if that was already.
func (g *gate) hold(s commit.Source) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open.Load() {
		return false
	}
	g.held = append(g.held, s)
	return true
}

// release lets everything through, from now on at once.
func (g *gate) release() {
	g.mu.Lock()
	g.open.Store(true)
	held := g.held
	g.held = nil
	g.mu.Unlock()
	for _, s := range held {
		g.dir.committer.Dirty(s)
	}
}
