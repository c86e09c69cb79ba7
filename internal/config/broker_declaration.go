package config

import (
	"cmp"
	"math"
	"time"
)

// BrokerKey is a key of the broker that is read where it is used, so that it needs no field of Server. Its type follows
// from T, unless typ is given: a duration is in milliseconds, and Kafka declares some of them as an INT.
type BrokerKey[T bool | int | int64 | time.Duration | string | []string] key

// brokerKeyRows lists every BrokerKey.
func brokerKeyRows() []key {
	return []key{
		Profiling.row(), ConsoleBasePath.row(), DevMode.row(), TemporaryData.row(), ApplyFile.row(),
		ApplyTopics.row(), MirrorAWSCredentials.row(), AdvertiseLocalhost.row(),
		DiskCapacity.row(), ResetPassword.row(), GiveUp.row(), BackupScope.row(), BackupRetention.row(),
		RestoreIfEmpty.row(), RemoteURL.row(), RemoteSystemEnable.row(), RemoteBackup.row(),
		RemoteBackupInterval.row(), RemoteMetadataPartitions.row(), RemoteCacheBytes.row(), RemotePluginPrefix.row(),
		RemoteTaskInterval.row(), RemoteRetryBackoff.row(), RemoteRetryBackoffMax.row(), RemoteCopierThreads.row(),
		RemoteExpirationThreads.row(), RemoteCopyBytesPerSecond.row(), RemoteFetchBytesPerSecond.row(),
		RemoteReaderThreads.row(), RemoteReaderMaxPending.row(), RemoteFetchMaxWait.row(),
		RemoteListOffsetsTimeout.row(),
	}
}

// Name returns the name of the key.
func (k *BrokerKey[T]) Name() string { return k.name }

// Of returns the value in a configuration.
func (k *BrokerKey[T]) Of(s *Server) T { return convert[T](s.values[k.name]) }

func (k *BrokerKey[T]) row() key {
	row := key(*k)
	row.typ = cmp.Or(row.typ, typeOf[T]())
	return row
}

// typeOf returns the type that Kafka's clients see for a value that is read as a T.
func typeOf[T any]() Type {
	switch any(new(T)).(type) {
	case *bool:
		return Boolean
	case *int, *int32:
		return Int
	case *float64:
		return Double
	case *string:
		return String
	case *[]string:
		return List
	}
	return Long
}

// convert turns a result of key.parse, in which every whole number is an int64, into a T.
func convert[T any](parsed any) (value T) {
	if value, ok := parsed.(T); ok {
		return value
	}
	number, _ := parsed.(int64)
	switch p := any(&value).(type) {
	case *int:
		*p = int(number)
	case *int32:
		*p = int32(number)
	case *time.Duration:
		*p = Milliseconds(number)
	}
	return value
}

// Milliseconds converts without overflow: what a time.Duration cannot hold becomes its largest value, 292 years.
func Milliseconds(ms int64) time.Duration {
	if ms > math.MaxInt64/int64(time.Millisecond) {
		return math.MaxInt64
	}
	return time.Duration(ms) * time.Millisecond
}
