package fetch

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
)

// A partition whose records are still on their way from tiered storage counts as having none. The fetch waits for the
// load as it does for an append, so other partitions are served meanwhile, and an outage looks like an idle partition.

// remoteState is the result of the last read of a partition below its local log start.
type remoteState struct {
	read      bool            // there was such a read
	loading   context.Context // ends when another read is worth it; nil unless the records were not there yet
	stopWatch func() bool
}

// settleRemote completes a read below the local log start. It looks up the aborted transactions at once, because they
// may have to be loaded too.
func (f *fetch) settleRemote(p *partitionFetch, l wholelog.Log, err error) error {
	p.remote.read = true
	if err == nil && p.limit == log.ToLastStable && p.slice.Size > 0 {
		// After offsets without records, the slice can be local although the fetch offset is not.
		p.aborted, err = l.AbortedFor(max(p.FetchOffset, p.slice.Offset), &p.slice)
	}
	if pending, ok := errors.AsType[*replica.NotLoadedError](err); ok {
		p.release()
		p.remote.loading, f.onlyLoading = pending.Retry, true
		return nil
	}
	return err
}

// failedInStore reports whether the partition has met a missing or damaged object. That does not end the wait, because
// clients ask again without a pause.
func (p *partitionFetch) failedInStore() bool {
	return p.remote.read && p.errorCode == kerr.KafkaStorageError.Code
}

// waitEnd returns when the response is due. As in Kafka, even a client that does not want to wait gives the store
// remote.fetch.max.wait.ms, since it could take an empty response for the end of the partition.
func (f *fetch) waitEnd() time.Time {
	if f.onlyLoading {
		if end := f.arrived.Add(setting.RemoteFetchMaxWait.Of(f.handler.settings())); end.After(f.deadline) {
			return end
		}
	}
	return f.deadline
}

// fires has the fetch woken when the load ends, and reports whether it has.
func (s *remoteState) fires(wake func()) bool {
	if s.loading == nil {
		return false
	}
	if s.stopWatch == nil {
		s.stopWatch = context.AfterFunc(s.loading, wake)
	}
	return s.loading.Err() != nil
}

func (s *remoteState) unwatch() {
	if s.stopWatch != nil {
		s.stopWatch()
		s.stopWatch = nil
	}
}
