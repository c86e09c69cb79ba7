package fetcher

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/link"
	"gregor/internal/limits/backoff"
	"gregor/internal/limits/pacing"
)

const (
	// refreshInterval is how often the leaders of all partitions are looked up. One that is cut off from its cluster
	// goes on responding without an error.
	refreshInterval = 15 * time.Second
	// lookupInterval is the least time between two lookups, so that partitions share them.
	lookupInterval = 20 * time.Millisecond
)

// router hands the partitions of a link to the fetchers of their leaders at the source.
type router struct {
	manager    *Manager
	link       string
	cancel     context.CancelFunc
	partitions int // belongs to the manager
	inbox      *queue[*partition]
	pacer      pacing.Pacer
	// withdrawals changes when a partition has ended or moved, so that fetchers need not look at each in every round.
	withdrawals atomic.Int64

	// The rest belongs to the goroutine of run.
	source    *link.Source
	conn      *peers.Conn // for metadata
	addresses []string    // to ask for it, in turn
	turn      int
	waiting   []*partition
	assigned  map[*partition]*cursor
	fetchers  map[string]*fetcher // by address
	running   sync.WaitGroup
}

func (r *router) run(ctx context.Context) {
	r.assigned = map[*partition]*cursor{}
	for ctx.Err() == nil {
		var err error
		if r.source, err = r.manager.config.Source(ctx, r.link); err == nil {
			r.serve(ctx)
			continue
		}
		r.postponeAll(r.takeDue(time.Now()), err)
		_ = backoff.Sleep(ctx, maxBackoff)
	}
}

// serve routes until the link's settings change. All partitions are then back with the router.
func (r *router) serve(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.running.Go(func() {
		select {
		case <-r.source.Outdated:
			cancel()
		case <-ctx.Done():
		}
	})
	r.addresses, r.fetchers = r.source.Servers, map[string]*fetcher{}
	refresh := time.NewTicker(refreshInterval)
	defer refresh.Stop()
	for ctx.Err() == nil {
		r.assign(ctx, r.takeDue(time.Now()))
		_ = backoff.Sleep(ctx, lookupInterval)
		var due <-chan time.Time
		if len(r.waiting) > 0 {
			first := slices.MinFunc(r.waiting, func(a, b *partition) int { return a.due.Compare(b.due) })
			due = time.After(time.Until(first.due))
		}
		select {
		case <-r.inbox.ready:
		case <-due:
		case <-refresh.C:
			r.refresh(ctx)
		case <-ctx.Done():
		}
	}
	r.disconnect()
	r.running.Wait()
	r.takeReturned()
	r.postponeAll(slices.Collect(maps.Keys(r.assigned)), context.Canceled)
	clear(r.assigned)
}

func (r *router) takeReturned() {
	for _, p := range r.inbox.take() {
		delete(r.assigned, p)
		r.waiting = append(r.waiting, p)
	}
}

// takeDue returns the waiting partitions that can be fetched now, and forgets those that never will.
func (r *router) takeDue(now time.Time) (due []*partition) {
	r.takeReturned()
	r.waiting = slices.DeleteFunc(r.waiting, func(p *partition) bool {
		if p.ended.Load() || p.currentStatus().failure != "" {
			return true
		}
		if p.due.After(now) {
			return false
		}
		if err := r.manager.admit(p, 0); err != nil {
			r.postpone(p, err, now)
			return false
		}
		due = append(due, p)
		return true
	})
	return due
}

func (r *router) assign(ctx context.Context, partitions []*partition) {
	if len(partitions) == 0 {
		return
	}
	m, err := r.lookUp(ctx, topicNames(slices.Values(partitions)))
	if err != nil {
		r.postponeAll(partitions, err)
		return
	}
	byAddress := map[string][]*cursor{}
	for i, p := range partitions {
		if l, err := m.locate(p); err != nil {
			r.postponeAll(partitions[i:i+1], err)
		} else {
			r.assigned[p] = newCursor(p, m.topics[p.Topic.Name].id, l)
			byAddress[l.address] = append(byAddress[l.address], r.assigned[p])
		}
	}
	for address, cursors := range byAddress {
		if r.fetchers[address] == nil {
			f := newFetcher(r, address)
			r.fetchers[address] = f
			r.running.Go(func() { f.run(ctx) })
		}
		r.fetchers[address].inbox.put(cursors...)
	}
}

// refresh withdraws the partitions that have a new leader. It asks another broker each time.
func (r *router) refresh(ctx context.Context) {
	r.disconnect()
	m, err := r.lookUp(ctx, topicNames(maps.Keys(r.assigned)))
	if err != nil {
		return // the fetchers find out for themselves whether they are affected
	}
	for p, c := range r.assigned {
		if l, err := m.locate(p); err == nil && l != c.leader && l.epoch >= c.leader.epoch {
			c.moved.Store(true)
			r.withdrawals.Add(1)
		}
	}
}

func (r *router) lookUp(ctx context.Context, topics []string) (m *metadata, err error) {
	if r.conn == nil {
		r.conn, err = r.manager.config.Dial(r.source, ctx, r.addresses[r.turn%len(r.addresses)])
		r.turn++
	}
	if err == nil {
		m, err = askMetadata(ctx, r.conn, r.source, topics)
	}
	if err != nil {
		r.disconnect()
		return nil, fmt.Errorf("cannot reach the source: %w", err)
	}
	r.addresses = slices.Concat(r.source.Servers, slices.Collect(maps.Values(m.brokers)))
	slices.Sort(r.addresses)
	r.addresses = slices.Compact(r.addresses)
	return m, nil
}

func (r *router) disconnect() {
	if r.conn != nil {
		_ = r.conn.Close() // nothing of it is needed any more
		r.conn = nil
	}
}

func (r *router) postponeAll(partitions []*partition, err error) {
	now := time.Now()
	for _, p := range partitions {
		r.postpone(p, err, now)
	}
	r.waiting = append(r.waiting, partitions...)
}

// postpone notes why p is not being copied, and when to try again. The goroutine that has p calls it.
func (r *router) postpone(p *partition, err error, now time.Time) {
	fatal, failed := errors.AsType[failure](err)
	planned := errors.Is(err, context.Canceled) || p.ended.Load()
	p.due = now.Add(p.retry.Next(now, maxBackoff))
	p.update(func(s *status) {
		s.detach()
		if s.verified = false; failed {
			s.failure, s.reason = fatal.Error(), ""
		} else if !planned {
			s.reason = err.Error()
		}
	})
	if !failed && !planned && p.retry.Persistent(now) && r.manager.warnings.Allow() {
		r.manager.config.Logger.Warn("cannot copy a mirror partition, retrying",
			"link", r.link, "partition", p.ID(), "error", err)
	}
}
