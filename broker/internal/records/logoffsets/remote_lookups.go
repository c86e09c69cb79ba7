package logoffsets

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/syncbarrier"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/config"
	"gregor/wire"
)

// parallelLookups is how many partitions of one request wait for tiered storage at a time.
const parallelLookups = 8

// mayNeedStore reports whether the lookup may have to wait for tiered storage.
func (l offsetLookup) mayNeedStore() bool {
	at := l.in.Timestamp
	if at == timeEarliest || at == timeEarliestLocal || at == timeLatest && (l.version > 0 || l.in.MaxNumOffsets <= 1) {
		return false
	}
	p, err := l.partition()
	return err == nil && (l.topic.Config().RemoteStorageEnable || wholelog.ForConsumer(p).HasRemote())
}

// remoteTimeout returns how long a request waits for tiered storage. From version 10 the client can say (KIP-1075).
func (h *Handler) remoteTimeout(r *kmsg.ListOffsetsRequest) time.Duration {
	if r.Version >= 10 && r.TimeoutMillis > 0 {
		return time.Duration(r.TimeoutMillis) * time.Millisecond
	}
	return config.RemoteListOffsetsTimeout.Of(h.Settings())
}

// pendingLookups is a ListOffsets response that waits for syncs, and then for tiered storage.
type pendingLookups struct {
	ctx      context.Context
	cancel   context.CancelFunc
	wake     func()
	barrier  *syncbarrier.Barrier // nil once it is passed
	response kmsg.Response
	lookups  []func(context.Context) // each fills in its own part of the response

	running        sync.WaitGroup
	started, ended atomic.Int64
}

// Poll implements wire.Pending.
func (p *pendingLookups) Poll(now time.Time) (wire.Reply, bool) {
	if p.barrier != nil {
		if !p.barrier.Passed(now) {
			return wire.Reply{}, false
		}
		p.barrier = nil
		for range min(len(p.lookups), parallelLookups) {
			p.running.Go(p.work)
		}
	}
	if int(p.ended.Load()) < len(p.lookups) && p.ctx.Err() == nil {
		return wire.Reply{}, false
	}
	p.Cancel()
	return wire.Reply{Body: wire.Message(p.response)}, true
}

func (p *pendingLookups) work() {
	for n := p.started.Add(1); int(n) <= len(p.lookups); n = p.started.Add(1) {
		p.lookups[n-1](p.ctx)
		if int(p.ended.Add(1)) == len(p.lookups) {
			p.wake()
		}
	}
}

// Deadline implements wire.Pending. The lookups end by themselves.
func (p *pendingLookups) Deadline() time.Time {
	if p.barrier != nil {
		return p.barrier.Deadline()
	}
	return time.Time{}
}

// Cancel implements wire.Pending. It waits for the lookups, which use the request.
func (p *pendingLookups) Cancel() {
	if p.barrier != nil {
		p.barrier.Cancel()
	}
	p.cancel()
	p.running.Wait()
}
