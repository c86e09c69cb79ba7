package wholelog

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/diskturn"
)

// Log is both tiers of a partition. The methods that it does not replace are about the local log.
type Log struct {
	*log.Log
	partition *replica.Partition
	ctx       context.Context // nil if it never waits
	// reader is on whose behalf local reads take turns on the disk, if yields is set.
	reader diskturn.Reader
	yields bool
}

// ForConsumer returns a Log that reads ahead, and returns a *replica.NotLoadedError instead of waiting for the store.
// It cannot be searched by time.
func ForConsumer(p *replica.Partition) Log { return Log{Log: p.Log, partition: p} }

// Waiting returns a Log that waits for the store until ctx ends.
func Waiting(ctx context.Context, p *replica.Partition) Log {
	return Log{Log: p.Log, partition: p, ctx: ctx}
}

// InTurn returns a Log whose local reads have log.FetchRequest.InTurn.
func (l Log) InTurn(r diskturn.Reader) Log {
	l.reader, l.yields = r, true
	return l
}

// Searching is Waiting for a scan of many records, which yields the disk to producers.
func Searching(ctx context.Context, p *replica.Partition) Log {
	return Waiting(ctx, p).InTurn(diskturn.Reader{Work: diskturn.Search})
}

// IsRemote reports whether an offset is only in tiered storage.
func (l Log) IsRemote(offset int64) bool { return offset < l.LocalStart() && offset >= l.StartOffset() }

// HasRemote reports whether any offset is only in tiered storage.
func (l Log) HasRemote() bool { return l.LocalStart() > l.StartOffset() }

// Crowded reports whether a response that has records should leave those at an offset for the next one.
func (l Log) Crowded(offset int64) bool {
	return l.IsRemote(offset) && l.partition.RemoteReader() != nil && l.partition.RemoteReader().Crowded()
}

// askRemote makes a call of the remote reader, which it repeats if the Log waits.
func (l Log) askRemote(call func(replica.RemoteReader) error) error {
	remote := l.partition.RemoteReader()
	switch {
	case remote == nil:
		return kafkaerr.New(kerr.KafkaStorageError, "the records of %s below offset %d are in tiered storage; "+
			"set remote.log.storage.system.enable=true and gregor.remote.url", l.partition.ID(), l.LocalStart())
	case l.ctx == nil:
		return call(remote)
	}
	return replica.AwaitLoaded(l.ctx, func() error { return call(remote) })
}

// expiredOr replaces the error of a remote read if retention has passed its offset, and so may have caused it.
func (l Log) expiredOr(offset int64, err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(l.checkStart(offset), err)
}

func (l Log) checkStart(offset int64) error {
	if start := l.StartOffset(); offset < start {
		return fmt.Errorf("%w: %d is below the log start, %d", log.ErrOffsetOutOfRange, offset, start)
	}
	return nil
}

// CopiedEnd returns the offset after the last one that was copied to tiered storage, or 0.
func (l Log) CopiedEnd() (end int64, err error) {
	if l.partition.RemoteReader() == nil || !l.partition.Topic.Config().RemoteStorageEnable {
		return 0, nil
	}
	err = l.askRemote(func(r replica.RemoteReader) (err error) {
		end, err = r.CopiedEnd(l.partition)
		return err
	})
	return end, err
}
