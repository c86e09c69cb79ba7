package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/testhook"
	"gregor/log/logdir"
)

// ErrStarted is returned by a second Start, and by a Start after Shutdown.
var ErrStarted = errors.New("broker was started or shut down before; make a new one")

// Start opens the data directories, recovers the logs and listens. When it returns, clients are being served. After
// an error, nothing is left open. Cancelling ctx ends the start, but not a broker that has started.
//
// A node of a cluster waits for a majority of its quorum, or for all listed nodes if the cluster is new. Nodes in one
// process must therefore be started concurrently.
func (b *Broker) Start(ctx context.Context) (err error) {
	if !b.started.CompareAndSwap(false, true) {
		return ErrStarted
	}
	defer close(b.startEnded)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.stopping, cancel)()
	defer func() {
		if err != nil {
			b.closeAll(ctx, (*logdir.Set).Close)
			b.closeMonitor()
		}
	}()
	if b.monitor != nil { // first, so that health checks are answered during recovery
		if err := b.monitor.Listen(); err != nil {
			return err
		}
	}
	if b.server, err = b.newServer(); err != nil {
		return err
	}
	if err := b.store.Open(ctx, b.joinQuorum); err != nil {
		return err
	}
	testhook.Visit(ctx, &b.levels, &b.settings, &b.listeners, &b.quotas, &b.router, &b.cluster, &b.replicas,
		&b.maintenance, &b.server, &b.store.Tree, &b.store.Controller, &b.store.Dirs, new(b.replicas.Catalog()), new(testhook.Kill(b.kill)),
		new(testhook.Halt(b.halt)), &b.clock, new(&b.checks))
	if err := b.startServices(ctx, b.store.Topics, b.store.Events); err != nil {
		return err
	}
	b.server.Serve()
	if b.console.server != nil {
		b.console.server.Serve()
	}
	b.maintenance.Start(b.store.Dirs)
	if b.quorum != nil {
		go b.stopWithQuorum()
	}
	return nil
}

// starting tells health checks and Config.Progress which step the start is at.
func (b *Broker) starting(step string) {
	if b.monitor != nil {
		b.monitor.Starting(step)
	}
	if b.progress != nil {
		b.progress(step)
	}
}

// Done is closed when the broker has stopped. A node stops by itself if it is removed from its cluster.
func (b *Broker) Done() <-chan struct{} { return b.done }

// Shutdown stops the broker cleanly. In a cluster it first has its partitions moved to other leaders, waiting a few
// seconds at most. It then stops accepting connections, answers waiting requests, closes the connections, syncs the
// logs and marks them clean. ctx bounds the waits for the cluster and the connections; the logs are closed in any case.
// A Start that has not returned yet is cancelled first.
func (b *Broker) Shutdown(ctx context.Context) error { return b.shutdown(ctx, (*logdir.Set).Close) }

// kill implements testhook.Kill.
func (b *Broker) kill() error {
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

func (b *Broker) shutdown(ctx context.Context, closeLogs func(*logdir.Set) error) error {
	if b.beginStop(); b.started.CompareAndSwap(false, true) { // no Start after this
		close(b.startEnded)
	}
	<-b.startEnded
	defer b.finish()
	return b.stopServing(ctx, closeLogs)
}

// stopServing closes everything but the listener for metrics and health checks.
func (b *Broker) stopServing(ctx context.Context, closeLogs func(*logdir.Set) error) (err error) {
	b.stop.Do(func() {
		if b.monitor != nil {
			b.monitor.Detach() // not ready from here on
		}
		if b.handOver != nil {
			b.handOver(ctx) // does nothing once ctx has ended, as it has for kill
		}
		b.maintenance.Stop()
		err = b.closeAll(ctx, closeLogs)
	})
	return err
}

func (b *Broker) finish() {
	b.end.Do(func() {
		b.closeMonitor()
		close(b.done)
	})
}

func (b *Broker) closeMonitor() {
	if b.monitor != nil {
		b.monitor.Close()
	}
}

// closeAll closes whatever is open, from the connections down to the disk, and returns the first error.
func (b *Broker) closeAll(ctx context.Context, closeLogs func(*logdir.Set) error) (first error) {
	keep := func(what string, err error) {
		if err != nil && first == nil {
			first = fmt.Errorf("%s: %w", what, err)
		}
	}
	if b.monitor != nil {
		b.monitor.Detach()
	}
	if b.console.server != nil {
		b.console.server.Shutdown(ctx)
	}
	if b.quorum != nil && b.server != nil { // the node needs its listener until it has left
		keep("closing connections", b.server.Restrict(ctx))
		b.stopServices()
		keep("leaving the quorum", b.quorum.Close())
	}
	b.listeners.Close()
	if b.server != nil {
		keep("closing connections", b.server.Shutdown(ctx))
	}
	if b.listener != nil {
		_ = b.listener.Close() // the server has closed it, unless it was never used
	}
	b.stopServices()
	if b.store.Dirs != nil {
		keep("closing "+b.conf.LogDir, closeLogs(b.store.Dirs))
	}
	if b.store.Tree != nil && b.quorum == nil {
		keep("closing the metadata tree", b.store.Tree.Close())
	}
	return first
}

func (b *Broker) stopServices() {
	for _, stop := range slices.Backward(b.stops) {
		stop()
	}
	b.stops = nil
}
