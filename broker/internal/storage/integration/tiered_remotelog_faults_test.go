package integration_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/layout"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func awaitProblem(b *brokertest.Broker, text string) {
	b.T.Helper()
	waittest.For(b.T, func() bool { return strings.Contains(fmt.Sprint(status(b).Err), text) })
}

// stallAt makes the nth call of a kind on a segment hang, and all after it. The result waits for that call.
func stallAt(t testing.TB, store *memstore.Store, kind memstore.Op, n int32) (await func()) {
	var calls atomic.Int32
	store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
		if op == kind && strings.HasPrefix(key, topic) && calls.Add(1) >= n {
			return memstore.Stall
		}
		return memstore.None
	})
	return func() { waittest.For(t, func() bool { return calls.Load() >= n }) }
}

func TestKillAtEachObject(t *testing.T) {
	t.Parallel()
	for n := int32(1); n <= 3; n++ {
		b, store := filled(t)
		restartAt := func(await func()) {
			await()
			b.Kill()
			store.SetFaults(nil)
			b = tieredtest.Start(t, b.DataDir(), store)
		}
		stalled := stallAt(t, store, memstore.Put, n)
		tieredtest.Fill(b, topic, 1)
		restartAt(stalled)
		tieredtest.AwaitCopied(b, topic, 50)
		awaitObjects(t, store, 0, 10, 20, 30, 40)

		stalled = stallAt(t, store, memstore.Delete, n)
		configure(b, "retention.bytes", "25000")
		restartAt(stalled)
		awaitObjects(t, store, 20, 30, 40)
		checkCopies(b, store, 50)

		stalled = stallAt(t, store, memstore.Delete, n)
		b.DeleteTopic(topic)
		b.Dial().CreateTopic(topic, 1, tieredtest.TopicConfig()...)
		tieredtest.Fill(b, topic, 1)
		restartAt(stalled)
		awaitObjects(t, store, 0)
	}
}

func TestOutageCostsOnlyDiskSpace(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	store.SetFaults(func(memstore.Op, string) memstore.Fault { return memstore.Fail })
	tieredtest.Fill(b, topic, 3)
	configure(b, "retention.bytes", "55000")
	p := b.Partition(topic, 0)
	waittest.For(t, func() bool {
		s := status(b)
		return s.Err != nil && s.PendingSegments == 3 && !s.PendingSince.IsZero() && p.Log.StartOffset() == 10 &&
			tieredtest.Service(b).Totals().DeleteFailures > 10
	})
	if v, _ := tieredtest.Service(b).View(p); p.Log.LocalStart() > 40 || len(v.Unfinished) > 5 {
		t.Errorf("the local log starts at %d, and %d segments are unfinished", p.Log.LocalStart(), len(v.Unfinished))
	}
	store.SetFaults(nil)
	waittest.For(t, func() bool { s := status(b); return s.Err == nil && s.PendingBytes == 0 && s.PendingSince.IsZero() })
	awaitObjects(t, store, 10, 20, 30, 40, 50, 60)
}

func TestStoreThatNeverReturnsDoesNotStopTheShutdown(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	hangs, release := make(chan struct{}, 1), make(chan struct{})
	defer close(release)
	store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
		if op == memstore.Put && strings.HasPrefix(key, topic) {
			hangs <- struct{}{}
			<-release
		}
		return memstore.None
	})
	tieredtest.Fill(b, topic, 2)
	<-hangs
	b.Dial().CreateTopic("other", 1, tieredtest.TopicConfig()...)
	tieredtest.Fill(b, "other", 1)
	tieredtest.AwaitCopied(b, "other", 10)
	b.Stop()
}

func TestCopiesKeepToTheRate(t *testing.T) {
	t.Parallel()
	b := tieredtest.Start(t, t.TempDir(), memstore.New(), "remote.log.manager.copy.max.bytes.per.second", "20000")
	b.Dial().CreateTopic(topic, 1, tieredtest.TopicConfig()...)
	began := time.Now()
	tieredtest.Fill(b, topic, 4)
	if tieredtest.AwaitCopied(b, topic, 40); time.Since(began) < time.Second {
		t.Errorf("40 kB were copied in %v", time.Since(began))
	}
}

func TestTurningOffAndOnAgain(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	configure(b, "remote.storage.enable", "false", "remote.log.delete.on.disable", "true")
	awaitObjects(t, store)
	if start := b.Partition(topic, 0).Log.StartOffset(); start != 30 {
		t.Errorf("the log starts at %d, want 30", start)
	}
	if _, set := load(b); !set.Purging {
		t.Error("the purge is not recorded")
	}
	configure(b, "remote.storage.enable", "true")
	tieredtest.AwaitCopied(b, topic, 40)
	if _, set := load(b); set.Purging {
		t.Error("the purge is still recorded")
	}
	checkCopies(b, store, 40)
}

// restartWithout stops the broker, removes what matches the patterns in its directory, and starts it again.
func restartWithout(b *brokertest.Broker, store *memstore.Store, patterns ...string) *brokertest.Broker {
	b.Stop()
	for _, pattern := range patterns {
		paths, err := filepath.Glob(filepath.Join(b.DataDir(), pattern))
		for _, path := range paths {
			brokertest.Must(b.T, err, os.RemoveAll(path))
		}
	}
	return tieredtest.Start(b.T, b.DataDir(), store)
}

func TestLostFilesDeleteNothingFromTheStore(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	b = restartWithout(b, store, "*-checkpoint")
	tieredtest.AwaitCopied(b, topic, 40)
	awaitObjects(t, store, 0, 10, 20, 30)

	awaitWhole(forgetSegments(b, store), store, 0)
	awaitObjects(t, store, 0, 10, 20, 30, 30)
}

func TestCopyWhoseLastRecordWasLostIsFinishedAgain(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	_, set := load(b)
	index := set.Partition.MetadataPartition(len(b.Topic(replica.RemoteMetadataTopic).Partitions()))
	path := filepath.Join(b.Partition(replica.RemoteMetadataTopic, index).Log.Dir(), "00000000000000000000.log")
	b.Stop()
	content, err := os.ReadFile(path)
	brokertest.Must(t, err)
	end := 0
	for !bytes.Contains(content[:end], set.Finished[1].ID[:]) { // up to the start of the second copy
		size, err := batch.EntrySize(content[end:])
		brokertest.Must(t, err)
		end += size
	}
	brokertest.Must(t, os.Truncate(path, int64(end)))
	b = restartWithout(restartWithout(b, store), store, "*/"+log.LossFile)
	awaitObjects(t, store, 0, 10, 20, 30, 30)
	awaitWhole(b, store, 0)
}

func TestLogThatBeganAgainDoesNotCountAsCopied(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	b = restartWithout(b, store, topic+"-0/[^p]*", "*-checkpoint")
	awaitProblem(b, "offset 39 that this log does not have")
	tieredtest.Fill(b, topic, 5)
	b = restartWithout(b, store)
	awaitProblem(b, "offset 39 that this log does not have")
	if below := tieredtest.Service(b).CopiedBelow(b.Partition(topic, 0)); below != 0 {
		t.Errorf("the new records count as copied below %d", below)
	}
	awaitObjects(t, store, 0, 10, 20, 30)
}

func TestTopicThatLostItsSettingsKeepsItsObjects(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	b.StoreConfig(meta.TopicConfigPath(topic), map[string]string{"retention.bytes": "1"})
	b = restartWithout(b, store)
	b.Dial().CreateTopic("other", 1, tieredtest.TopicConfig()...)
	tieredtest.Fill(b, "other", 1)
	tieredtest.AwaitCopied(b, "other", 10)
	b.DeleteTopic("other")
	awaitObjects(t, store, 0, 10, 20, 30)
	checkCopies(b, store, 40)
}

func TestLostObjectsAreCopiedAgainBeforeTheLocalSegmentsGo(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	configure(b, "local.retention.bytes", "-1")
	tieredtest.Fill(b, topic, 3)
	tieredtest.AwaitCopied(b, topic, 70)
	b.Stop()
	for _, key := range store.Keys() {
		if name, ok := layout.ParseKey(key); ok && name.StartOffset >= 30 && key == name.Keys()[name.StartOffset/10%3] {
			brokertest.Must(t, store.Delete(t.Context(), key))
		}
	}
	b = restartWithout(b, store)
	configure(b, "local.retention.bytes", "1")
	tieredtest.AwaitCopied(b, topic, 70)
	tieredtest.AwaitLocalStart(b, topic, 60)
	awaitObjects(t, store, 0, 10, 20, 30, 40, 50, 60)
	checkCopies(b, store, 70)
}

func TestRetentionWaitsForItsTime(t *testing.T) {
	t.Parallel()
	for delay, keys := range map[string]map[string]string{
		"86400000": {},
		"0":        {"gregor.retention.schedule": "0 0 29 2 *"},
	} {
		b, store := filled(t)
		keys["remote.storage.enable"], keys["retention.ms"] = "true", "1"
		b.StoreConfig(meta.TopicConfigPath(topic), keys)
		b.Stop()
		b = tieredtest.Start(t, b.DataDir(), store, "log.initial.task.delay.ms", delay)
		tieredtest.Produce(b, topic, 1)
		tieredtest.Roll(b, topic)
		tieredtest.AwaitCopied(b, topic, 41) // which follows a review
		if start := b.Partition(topic, 0).Log.StartOffset(); start != 0 {
			t.Errorf("with a delay of %s ms and %v, the log starts at %d", delay, keys, start)
		}
	}
}

func TestRemoteRetentionWaitsForGroups(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	c := b.Dial()
	c.FindCoordinator("audit")
	waittest.For(t, func() bool { return c.CommitOffset("audit", topic, 25) == 0 })
	c.MustAlter(kafkatest.TopicResource, topic, kafkatest.Set("gregor.retention.groups", "audit"),
		kafkatest.Set("retention.ms", "1"), kafkatest.Set("local.retention.ms", "1"))
	awaitObjects(t, store, 20, 30)
	if start := b.Partition(topic, 0).Log.StartOffset(); start != 20 {
		t.Errorf("the log starts at %d, want 20", start)
	}
}

func TestFullDiskOffloadsWithoutAClaim(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	b.Stop()
	disk := faultfs.New(vfs.OS())
	disk.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*.log", Err: syscall.ENOSPC})
	b = tieredtest.New(t, broker.Config{FS: disk}, b.DataDir(), store).MustStart()
	awaitProblem(b, "no space")
	tieredtest.AwaitCopied(b, topic, 40)
}

func TestWrongLogStartWithoutAManifestDeletesNothing(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	b.Stop()
	checkpoint := filepath.Join(b.DataDir(), "log-start-offset-checkpoint")
	brokertest.Must(t, os.WriteFile(checkpoint, []byte("0\n1\n"+topic+" 0 25\n"), 0o644))
	b = restartWithout(b, store, "gregor-manifest")
	if start := b.Partition(topic, 0).Log.StartOffset(); start != 0 {
		t.Fatalf("the log starts at %d", start)
	}
	tieredtest.AwaitCopied(b, topic, 40)
	awaitObjects(t, store, 0, 10, 20, 30)
}

// Without the manifest, only the remote metadata shows the loss.
func TestLossOfTheOnlyReplicaIsReported(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	b.Kill() // so that the next start begins a leader epoch
	b = restartWithout(b, store, topic+"-0/[^p]*", "*-checkpoint", ".kafka_cleanshutdown", "gregor-manifest")
	awaitProblem(b, "earlier records up to offset 39")
	awaitObjects(t, store, 0, 10, 20, 30)
}

func TestRefusedCopiesAreAProblem(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	store.SetFaults(func(op memstore.Op, key string) (fault memstore.Fault) {
		if op == memstore.Put && strings.HasSuffix(key, ".log") {
			return memstore.Fail
		}
		return fault
	})
	tieredtest.Fill(b, topic, 1)
	b.AwaitStuck(problem.RemoteCopyFailing, "cannot be copied")
	store.SetFaults(nil)
	b.AwaitUnstuck(problem.RemoteCopyFailing)
}
