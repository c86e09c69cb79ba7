package integration_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func produceValue(b *brokertest.Broker, partition int32, value string) error {
	records := kafkatest.Batch(b.T, batch.None, kafkatest.NewRecord("k", value, kafkatest.NowMillis()))
	return kerr.ErrorForCode(b.Dial().Produce("a", partition, records).ErrorCode)
}

func reportsVanished(b *brokertest.Broker, path string) bool {
	return slices.ContainsFunc(brokertest.Part[*health.Checks](b).Problems(), func(p problem.Problem) bool {
		return p.Kind == problem.FilesVanished && strings.Contains(p.String(), path)
	})
}

// awaitVanished waits until the broker names path, and checks that it rejects a record.
func awaitVanished(b *brokertest.Broker, partition int32, path string) {
	b.T.Helper()
	waittest.For(b.T, func() bool { return reportsVanished(b, path) && b.Partition("a", partition).Log.Err() != nil })
	if err := produceValue(b, partition, "rejected"); !errors.Is(err, kerr.KafkaStorageError) {
		b.T.Fatalf("producing returns %v", err)
	}
}

func TestVanishedFilesStopWritesUntilTheyArePutBack(t *testing.T) {
	t.Parallel()
	for _, name := range []string{".", "meta.properties", meta.FileName, "a-0", "a-0/00000000000000000000.log"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, away := t.TempDir(), filepath.Join(t.TempDir(), "away")
			path := filepath.Join(dir, name)
			b := brokertest.Start(t, dir)
			b.Dial().CreateTopic("a", 1)
			brokertest.Must(t, produceValue(b, 0, "first"), os.Rename(path, away))
			awaitVanished(b, 0, path)
			if name == meta.FileName && b.Tree().Multi(t.Context(), brokertest.UnreachableBroker(7)) == nil {
				t.Error("the metadata has taken a change")
			}
			if b.Shutdown(t.Context()) == nil {
				t.Error("the stop counts as clean")
			}

			brokertest.Must(t, os.Rename(away, path))
			b = brokertest.Start(t, dir)
			brokertest.Must(t, produceValue(b, 0, "second"))
			if got := b.Dial().CommittedValues("a", 0); !slices.Equal(got, []string{"first", "second"}) {
				t.Errorf("the partition has %q", got)
			}
			if problems := brokertest.Part[*health.Checks](b).Problems(); len(problems) > 0 {
				t.Error(problems)
			}
		})
	}
}

func TestCopyInPlaceOfALogDirectoryIsLeftAlone(t *testing.T) {
	t.Parallel()
	first, second := t.TempDir(), t.TempDir()
	b := brokertest.Start(t, first+","+second, "gregor.disk.stall.timeout.ms", "0")
	b.Dial().CreateTopic("a", 2)
	brokertest.Must(t, os.Rename(second, second+".away"), os.CopyFS(second, os.DirFS(second+".away")))
	awaitVanished(b, 1, second)
	before, _ := filepath.Glob(second + "/*") // the pattern is valid
	brokertest.Must(t, produceValue(b, 0, "other disk"))
	b.Dial().CreateTopic("b", 2)
	_ = b.Shutdown(t.Context()) // it is not clean
	if after, _ := filepath.Glob(second + "/*"); !slices.Equal(before, after) {
		t.Errorf("the copy had %q, and has %q", before, after)
	}
}

func TestTopicWhoseDirectoryHasVanishedCanBeDeleted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().CreateTopic("a", 1)
	brokertest.Must(t, produceValue(b, 0, "lost"), os.RemoveAll(filepath.Join(dir, "a-0")))
	awaitVanished(b, 0, dir)
	b.DeleteTopic("a")
	waittest.For(t, func() bool { return !reportsVanished(b, dir) })
	b.Dial().CreateTopic("a", 1)
	brokertest.Must(t, produceValue(b, 0, "new"))
}

func TestSegmentsAreSyncedWhenTheCommitLogVanishes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "log.flush.offset.checkpoint.interval.ms", "3600000")
	b.Dial().CreateTopic("a", 1)
	l := b.Partition("a", 0).Log
	synced := func() bool { return l.RecoveryPoint() == l.EndOffset() }
	waittest.For(t, func() bool { return produceValue(b, 0, "small") == nil && !synced() })
	brokertest.Must(t, os.Remove(filepath.Join(dir, "gregor-commitlog")))
	waittest.For(t, synced)
	brokertest.Must(t, produceValue(b, 0, "later"))
}

func TestRemovedOlderSegmentIsReportedAndNotSkipped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().CreateTopic("a", 1, "segment.bytes", "1048576")
	for range 3 {
		brokertest.Must(t, produceValue(b, 0, strings.Repeat("x", 600_000)))
	}
	b.Stop() // an open segment would still be served
	b = brokertest.Start(t, dir)
	brokertest.Must(t, os.Remove(filepath.Join(dir, "a-0", "00000000000000000001.log")))
	waittest.For(t, func() bool { return len(brokertest.Part[*health.Checks](b).Problems()) > 0 })
	if got := b.Dial().Fetch("a", 0, 1, 0); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Errorf("the fetch has error %d and %d bytes", got.ErrorCode, len(got.RecordBatches))
	}
}
