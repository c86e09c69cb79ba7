package fetch

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
)

// Records that are still on their way from tiered storage are withheld. The fetch waits for the load as it does for an
// append, so other partitions are served meanwhile.

// remoteState is the result of the last read of a partition below its local log start.
type remoteState struct {
	read      bool            // there was such a read
	loading   context.Context // ends when another read is worth it; nil unless the records were not there yet
	stopWatch func() bool
}

// settleRemote completes a read below the local log start. As in Kafka, even a client that does not want to wait gives
// the store remote.fetch.max.wait.ms.
func (f *fetch) settleRemote(p *partitionFetch, err error) error {
	p.remote.read = true
	pending, loading := errors.AsType[*replica.NotLoadedError](err)
	if !loading {
		return err
	}
	p.remote.loading = pending.Retry
	// More clients retry the first error silently, but it must not last while Metadata names this broker.
	reason := kerr.NotLeaderForPartition
	if pending.Cause != nil {
		reason = kerr.KafkaStorageError
	}
	f.withhold(p, reason)
	f.patience = max(f.patience, config.RemoteFetchMaxWait.Of(f.handler.settings()))
	return nil
}

// failedInStore reports whether the partition has met a missing or damaged object. That does not end the wait, because
// clients ask again without a pause.
func (p *partitionFetch) failedInStore() bool {
	return p.remote.read && p.errorCode == kerr.KafkaStorageError.Code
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
