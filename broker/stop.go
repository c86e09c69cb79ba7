package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/integrity/repair"
	"gregor/broker/internal/replication/lostend"
	"gregor/internal/invariants"
	"gregor/log/logdir"
)

// lifecycle lets a broker start once and stop once.
type lifecycle struct {
	started    atomic.Bool
	startEnded chan struct{}   // closed when Start has returned, or can no longer be called
	stopping   context.Context // ends when Shutdown is called
	beginStop  context.CancelFunc

	stops    []func()              // see onStop
	handOver func(context.Context) // the controlled shutdown; nil outside a cluster
	backups  *backup.Service       // flushed by a clean stop; may be nil
	lostEnds *lostend.Keeper       // told of an orderly stop; nil until the logs are open
	stop     sync.Once             // closes everything but the health checks
	end      sync.Once             // closes the health checks and done
	done     chan struct{}

	salvages repair.Salvages // what a clean stop does after it has closed the logs
	// budgets bound the memory of requests, and must be unused after the stop.
	budgets []interface{ AssertUnused() }
}

func newLifecycle() *lifecycle {
	l := &lifecycle{startEnded: make(chan struct{}), done: make(chan struct{})}
	l.stopping, l.beginStop = context.WithCancel(context.Background())
	return l
}

// onStop adds functions that are called when the broker stops or fails to start. They are called in reverse order,
// after the last request of a client and before the logs are closed.
func (b *instance) onStop(stops ...func()) { b.life.stops = append(b.life.stops, stops...) }

func (b *instance) Done() <-chan struct{} { return b.life.done }

func (b *instance) Shutdown(ctx context.Context) error {
	return b.shutdown(ctx, func(dirs *logdir.Set) error {
		if err := b.closeLogs(dirs); err != nil {
			return err
		}
		b.life.salvages.Apply(b.fs, b.logger)
		return nil
	})
}

// closeLogs syncs and closes the logs, as every stop but kill does.
func (b *instance) closeLogs(dirs *logdir.Set) error {
	defer b.life.lostEnds.LogsClosed()
	return dirs.Close()
}

// kill implements testhook.Kill.
func (b *instance) kill() error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if b.quorum != nil {
		b.quorum.Abandon()
	}
	err := b.shutdown(ctx, func(dir *logdir.Set) error {
		dir.Abandon()
		return nil
	})
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func (b *instance) shutdown(ctx context.Context, closeLogs func(*logdir.Set) error) error {
	b.life.beginStop()
	if b.life.started.CompareAndSwap(false, true) { // no Start after this
		close(b.life.startEnded)
	}
	<-b.life.startEnded
	defer b.finish()
	return b.stopServing(ctx, closeLogs)
}

// stopWithQuorum ends the broker's service with its node, because it would serve metadata that no longer changes.
func (b *instance) stopWithQuorum() {
	switch broken, cause := b.quorum.AwaitEnd(); {
	case broken:
		b.halt(cause)
	case cause != nil:
		b.logger.Error("stopping, because this node has left the quorum", "error", cause)
		b.stopNow()
		b.finish()
	}
}

// halt closes everything but the health checks, which report the cause until Shutdown.
func (b *instance) halt(cause error) {
	b.logger.Error("this node serves nothing, because its copy of the metadata has failed; "+
		"repair the cause and restart it, or start it on an empty directory", "dir", b.DataDir(), "error", cause)
	b.notReady.Store(new(func() string { return "failed: " + cause.Error() }))
	if b.monitor != nil {
		b.monitor.Fail(cause.Error())
	}
	b.stopNow()
}

// stopNow skips the controlled shutdown, which needs the metadata. The others move the leaders once the port is closed.
func (b *instance) stopNow() {
	now, cancel := context.WithCancel(context.Background())
	cancel()
	if err := b.stopServing(now, b.closeLogs); err != nil && !errors.Is(err, context.Canceled) {
		b.logger.Error("the stop was not clean", "error", err)
	}
}

// stopServing closes everything but the listener for metrics and health checks.
func (b *instance) stopServing(ctx context.Context, closeLogs func(*logdir.Set) error) (err error) {
	b.life.stop.Do(func() {
		if b.monitor != nil {
			b.monitor.Detach() // not ready from here on
		}
		if b.life.handOver != nil {
			// This does nothing once ctx has ended, as it has for kill.
			err = b.life.backups.Leave(ctx, b.life.handOver)
		}
		b.maintenance.Stop()
		err = errors.Join(err, b.closeAll(ctx, closeLogs))
	})
	return err
}

func (b *instance) finish() {
	b.life.end.Do(func() {
		b.closeMonitor()
		close(b.life.done)
	})
}

func (b *instance) closeMonitor() {
	if b.monitor != nil {
		b.monitor.Close()
	}
}

// closeAll closes whatever is open, from the connections down to the disk, and returns the first error.
func (b *instance) closeAll(ctx context.Context, closeLogs func(*logdir.Set) error) (first error) {
	keep := func(what string, err error) {
		if err != nil && first == nil {
			first = fmt.Errorf("%s: %w", what, err)
		}
	}
	if b.monitor != nil {
		b.monitor.Detach()
	}
	b.http.Shutdown(ctx)
	if b.quorum != nil && b.server != nil { // the node needs its listener until it has left
		keep("closing connections", b.server.Restrict(ctx))
		b.stopServices()
		keep("leaving the quorum", b.quorum.Close())
	}
	b.listeners.Close()
	if b.server != nil {
		keep("closing connections", b.server.Shutdown(ctx))
	}
	if b.options.Listener != nil {
		_ = b.options.Listener.Close() // the server has closed it, unless it was never used
	}
	if !b.conf.InCluster() {
		keep("storing the last moment", b.life.backups.Flush(ctx)) // after the last response
	}
	b.stopServices()
	if b.store.Dirs != nil {
		keep("closing "+b.conf.LogDir, closeLogs(b.store.Dirs))
	}
	if b.store.Tree != nil && b.quorum == nil {
		keep("closing the metadata tree", b.store.Tree.Close())
	}
	b.listeners.StopDialing()
	b.jobs.Stop()
	if invariants.Enabled {
		for _, budget := range b.life.budgets {
			budget.AssertUnused()
		}
	}
	if err := b.tempDir.Remove(); err != nil {
		b.logger.Warn("the temporary directory cannot be removed; delete it", "dir", b.conf.LogDir, "error", err)
	}
	return first
}

func (b *instance) stopServices() {
	for _, stop := range slices.Backward(b.life.stops) {
		stop()
	}
	b.life.stops = nil
}
