package kafkaerr

import (
	"context"
	"errors"
	"io/fs"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/meta"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/producer"
)

// errorCodes is the one map from the errors of the store and its checks to Kafka's codes, most specific first.
func errorCodes() []errorCode {
	return []errorCode{
		{log.ErrOffsetOutOfRange, kerr.OffsetOutOfRange},
		{log.ErrTooLarge, kerr.RecordListTooLarge},
		{log.ErrNoSpace, kerr.KafkaStorageError},
		{log.ErrOffline, kerr.KafkaStorageError},
		{context.DeadlineExceeded, kerr.RequestTimedOut}, // ZooKeeper or another broker is away
		// The metadata tree is a file too; its errors say what of it failed.
		{meta.ErrFailed, kerr.KafkaStorageError},
		{logdir.ErrNoDirectory, kerr.LogDirNotFound},
		{logdir.ErrDirectoryOffline, kerr.KafkaStorageError},
		{logdir.ErrNameTooLong, kerr.InvalidTopicException},
		{logdir.ErrNotFound, kerr.KafkaStorageError}, // its directory is not in use
		{syscall.ENOSPC, kerr.KafkaStorageError},
		{syscall.EDQUOT, kerr.KafkaStorageError},
		{syscall.EMFILE, kerr.KafkaStorageError}, // the log says which limit
		{syscall.ENFILE, kerr.KafkaStorageError},
		// A log is closed when its topic is deleted or the broker stops; either way the client must look again.
		{log.ErrClosed, kerr.NotLeaderForPartition},
		{log.ErrNotLeader, kerr.NotLeaderForPartition},
		{batch.ErrTooLarge, kerr.MessageTooLarge},
		{batch.ErrFormat, kerr.UnsupportedForMessageFormat},
		{batch.ErrCodec, kerr.UnsupportedCompressionType},
		{batch.ErrTimestamp, kerr.InvalidTimestamp},
		{batch.ErrCorrupt, kerr.CorruptMessage},
		{batch.ErrInvalid, kerr.InvalidRecord},
		{batch.ErrMagic, kerr.InvalidRecord},
		{batch.ErrShort, kerr.InvalidRecord},
		{producer.ErrOutOfOrder, kerr.OutOfOrderSequenceNumber},
		{producer.ErrFenced, kerr.InvalidProducerEpoch},
		{producer.ErrInvalidTxnState, kerr.InvalidTxnState},
		{producer.ErrCoordinatorFenced, kerr.TransactionCoordinatorFenced},
	}
}

type errorCode struct {
	err  error
	code *kerr.Error
}

// Of returns the Kafka error for err: the one that err wraps, or else the one in errorCodes. Damaged or unreadable
// files are KAFKA_STORAGE_ERROR and anything else is UNKNOWN_SERVER_ERROR. It returns nil for nil.
//
// Many clients stop at CORRUPT_MESSAGE, so stored records get it only once it is known that no repair will come.
func Of(err error) *kerr.Error {
	if err == nil {
		return nil
	}
	var kafka *kerr.Error
	if errors.As(err, &kafka) {
		return kafka
	}
	if damage, ok := errors.AsType[*log.CorruptError](err); ok {
		if damage.BeyondRepair {
			return kerr.CorruptMessage
		}
		return kerr.KafkaStorageError
	}
	for _, m := range errorCodes() {
		if errors.Is(err, m.err) {
			return m.code
		}
	}
	var file *fs.PathError // such as a segment that was deleted by hand or has the wrong owner
	if errors.As(err, &file) {
		return kerr.KafkaStorageError
	}
	return kerr.UnknownServerError
}

// Code returns the code of Of(err), or 0 for nil.
func Code(err error) int16 {
	if k := Of(err); k != nil {
		return k.Code
	}
	return 0
}
