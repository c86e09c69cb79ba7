package integration_test

import (
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

const allValues = "[v0 v1 v2 v3 v4]" // of kafkatest.CreateAgedTopic

func settings(dir string, more ...string) []string {
	return slices.Concat([]string{
		"gregor.archive.dir", dir, "log.retention.check.interval.ms", "10", "log.initial.task.delay.ms", "0",
		"gregor.metrics.listener", "127.0.0.1:0", "transaction.state.log.num.partitions", "1",
		"replica.fetch.wait.max.ms", "20",
	}, more)
}

// archived returns the committed values of each topic that has had a name, and fails at gaps and damage.
func archived(t testing.TB, topic string, dirs ...string) (topics []string) {
	t.Helper()
	found, err := broker.FindArchives(dirs, topic)
	brokertest.Must(t, append(found.Problems, err)...)
	for _, p := range found.Partitions {
		var values []string
		brokertest.Must(t, p.Read(t.Context(), broker.ArchiveRange{Next: math.MaxInt64}, broker.ArchiveVisitor{
			Batch: func(b *broker.ArchiveBatch) error {
				if !b.Marker && !b.Aborted {
					values = append(values, kafkatest.Values(t, b.Data, b.From)...)
				}
				return nil
			},
			Problem: func(err error) error { return err },
			Gap:     func(gap broker.ArchiveRange) error { return fmt.Errorf("offsets %v are missing", gap) },
		}))
		topics = append(topics, fmt.Sprint(values))
	}
	slices.Sort(topics)
	return topics
}

func wantArchived(t testing.TB, dir, topic string, want ...string) {
	t.Helper()
	if got := archived(t, topic, dir); !slices.Equal(got, want) {
		t.Fatalf("the archive of %s has %v, want %v", topic, got, want)
	}
}

func logStart(b *brokertest.Broker, topic string) int64 {
	return b.Partition(topic, 0).Log.StartOffset()
}

func awaitStart(b *brokertest.Broker, topic string, offset int64) {
	b.T.Helper()
	waittest.For(b.T, func() bool { return logStart(b, topic) == offset })
}

func awaitMetric(b *brokertest.Broker, line string) {
	b.T.Helper()
	waittest.For(b.T, func() bool { return strings.Contains(b.Scrape(), "\n"+line+"\n") })
}

// expire lets all records of a topic expire.
func expire(c *kafkatest.Client, topic string) {
	c.T.Helper()
	kafkatest.WantCode(c.T, "retention.ms", c.SetTopicConfig(topic, "retention.ms", "1"), nil)
}

// awaitCheck returns after a retention check has deleted the segments of another topic, and has looked at "a".
func awaitCheck(b *brokertest.Broker, other string) {
	b.T.Helper()
	c := b.Dial()
	c.CreateAgedTopic(other)
	expire(c, other)
	awaitStart(b, other, 5)
}

func TestOnlyRetentionArchives(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "folder")
	b := brokertest.Start(t, t.TempDir(), settings(dir)...)
	c := b.Dial()
	recreate := func() {
		b.DeleteTopic("a")
		c.CreateAgedTopic("a", "gregor.archive", "true")
	}
	c.CreateAgedTopic("a", "gregor.archive", "true")
	recreate()
	kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("a", 0, 2))
	expire(c, "a")
	awaitStart(b, "a", 5)
	wantArchived(t, dir, "a", "[v2 v3 v4]")

	recreate()
	expire(c, "a")
	awaitStart(b, "a", 5)
	wantArchived(t, dir, "a", allValues, "[v2 v3 v4]")
	awaitMetric(b, "gregor_archive_segments_total 8")
	awaitCheck(b, "plain")
	wantArchived(t, dir, "plain")
}

func TestBrokenArchiveKeepsTheData(t *testing.T) {
	dir, faults, logs := t.TempDir(), faultfs.New(vfs.OS()), new(kafkatest.LogBuffer)
	config := broker.Config{FS: faults, Logger: slog.New(slog.NewTextHandler(logs, nil))}
	b := brokertest.New(t, config, t.TempDir(), settings(dir, webtest.Settings()...)...).MustStart()
	c := b.Dial()
	for kind, cause := range map[faultfs.Kind]error{faultfs.Write: syscall.ENOSPC, faultfs.Sync: syscall.EIO} {
		topic := "a" + string(kind)
		repair := faults.Add(faultfs.Rule{Kind: kind, Path: dir, Err: cause})
		c.CreateAgedTopic(topic, "gregor.archive", "true")
		expire(c, topic)
		awaitMetric(b, "gregor_archive_blocked_partitions 1")
		awaitMetric(b, fmt.Sprint("gregor_archive_pending_bytes ", b.Partition(topic, 0).Log.Size()))
		awaitCheck(b, "other"+string(kind))
		webtest.For(b).Get("/api/v1/topics/"+topic+"/explain").Want(200, cause.Error(), "not_archived")
		if logStart(b, topic) != 0 || !strings.Contains(logs.String(), "cannot be archived") {
			t.Fatalf("the log starts at %d, and the broker said:\n%s", logStart(b, topic), logs)
		}
		b.AwaitStuck(problem.ArchiveStalled, cause.Error())
		repair()
		b.AwaitUnstuck(problem.ArchiveStalled)
		awaitStart(b, topic, 5)
		wantArchived(t, dir, topic, allValues)
		awaitMetric(b, "gregor_archive_blocked_partitions 0")
	}
}

func TestHangingArchiveDelaysNoOtherTopic(t *testing.T) {
	dir, release, entered := t.TempDir(), make(chan struct{}), make(chan struct{}, 1)
	var waited atomic.Int64
	faults, now := faultfs.New(vfs.OS()), func() time.Time { return time.Now().Add(time.Duration(waited.Load())) }
	b := brokertest.New(t, broker.Config{FS: faults, Now: now}, t.TempDir(), settings(dir)...).MustStart()
	faults.Add(faultfs.Rule{Kind: faultfs.Sync, Path: dir, Times: 1, Block: release, Entered: entered})
	c := b.Dial()
	c.CreateAgedTopic("a", "gregor.archive", "true")
	expire(c, "a")
	<-entered
	awaitCheck(b, "other")
	if start := logStart(b, "a"); start != 0 {
		t.Errorf("the log starts at %d", start)
	}
	waited.Store(int64(2 * time.Minute))
	awaitMetric(b, "gregor_archive_blocked_partitions 1")
	// This overtakes the copy of offset 0.
	kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("a", 0, 1))
	close(release)
	awaitStart(b, "a", 5)
	wantArchived(t, dir, "a", "[v1 v2 v3 v4]")
}

func TestOpenTransactionIsWaitedFor(t *testing.T) {
	dir := t.TempDir()
	b, c := brokertest.StartTxns(t, t.TempDir(), settings(dir)...)
	c.CreateAgedTopic("a", "gregor.archive", "true")
	producer := c.InitTxn("id", false)
	kafkatest.WantCode(t, "adding", producer.AddPartitions("a", 0), nil)
	kafkatest.WantCode(t, "writing", producer.Write(9, "a", 0, "aborted"), nil)
	expire(c, "a")
	awaitMetric(b, "gregor_archive_blocked_partitions 1")
	awaitStart(b, "a", 5)
	kafkatest.WantCode(t, "aborting", producer.End(false), nil)
	awaitStart(b, "a", 7)
	wantArchived(t, dir, "a", allValues)
}

func TestRefusals(t *testing.T) {
	data, dir := t.TempDir(), t.TempDir()
	link := filepath.Join(dir, "link")
	brokertest.Must(t, os.Symlink(data, link))
	for _, folder := range []string{data, filepath.Join(data, "a"), filepath.Join(link, "a"), filepath.Dir(data)} {
		_, err := broker.New(broker.Config{Settings: map[string]string{"log.dirs": data, "gregor.archive.dir": folder}})
		if err == nil || !strings.Contains(err.Error(), "overlaps the log directory") {
			t.Errorf("%s: error %v", folder, err)
		}
	}
	b := brokertest.Start(t, data, settings(dir)...)
	c := b.Dial()
	c.CreateAgedTopic("a", "gregor.archive", "true")
	kafkatest.WantCode(t, "compacting", c.SetTopicConfig("a", "cleanup.policy", "compact,delete"), kerr.InvalidConfig)
	b.Stop()

	// Without its folder, the broker refuses new archives and keeps what the old one would get.
	b = brokertest.Start(t, data, settings("", "log.retention.ms", "3600000")...)
	c = b.Dial()
	request := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("b", 1, 1, "gregor.archive", "true"))
	created := kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, request).Topics[0]
	kafkatest.WantCode(t, "creating", created.ErrorCode, kerr.InvalidConfig)
	awaitCheck(b, "other")
	kafkatest.WantCode(t, "changing", c.SetTopicConfig("other", "gregor.archive", "true"), kerr.InvalidConfig)
	awaitMetric(b, "gregor_archive_blocked_partitions 1")
	if start := logStart(b, "a"); start != 0 {
		t.Fatalf("the log starts at %d", start)
	}
	kafkatest.WantCode(t, "ending the archive", c.SetTopicConfig("a", "gregor.archive", "false"), nil)
	awaitStart(b, "a", 5)
}

func TestArchiveRetention(t *testing.T) {
	dir := t.TempDir()
	// Another cluster shares the folder, and its broker has the same id.
	other := brokertest.Start(t, t.TempDir(), settings(dir)...)
	other.Dial().CreateAgedTopic("kept", "gregor.archive", "true")
	expire(other.Dial(), "kept")
	awaitStart(other, "kept", 5)

	b := brokertest.Start(t, t.TempDir(), settings(dir, "gregor.archive.retention.ms", "1")...)
	c := b.Dial()
	c.CreateAgedTopic("a", "gregor.archive", "true")
	expire(c, "a")
	awaitStart(b, "a", 5)
	wantArchived(t, dir, "kept", allValues)
	awaitMetric(b, "gregor_archive_expired_segments_total 5")
	wantArchived(t, dir, "a")
	wantArchived(t, dir, "kept", allValues)
}

// The first leader's archive fails part of the way. No follower deletes the rest, and the next leader archives it.
func TestFailover(t *testing.T) {
	for name, folders := range map[string][]string{"shared": {"all", "all", "all"}, "own": {"a", "b", "c"}} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			root, faults, cluster := t.TempDir(), faultfs.New(vfs.OS()), brokertest.NewCluster(t, 3).OnZooKeeper()
			for id, config := range []broker.Config{{}, {FS: faults}, {}} {
				segmentBytes := fmt.Sprint(100 + 60*id) // so that the replicas roll at different offsets
				dir := filepath.Join(root, folders[id])
				cluster.StartWith(int32(id), config, settings(dir, "log.segment.bytes", segmentBytes)...)
			}
			cluster.CreateTopic("a", []int32{1, 2, 0}, "gregor.archive", "true", "retention.ms", "-1")
			first := cluster.WaitForISR("a", 0, 0, 1, 2)
			c := first.Dial()
			for i := range 9 {
				records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", fmt.Sprint(i), 1000))
				kafkatest.WantCode(t, "producing", c.Produce("a", 0, records).ErrorCode, nil)
			}
			faults.Add(faultfs.Rule{Kind: faultfs.Rename, Path: "*4.json", Err: syscall.EIO})
			expire(c, "a")
			awaitMetric(first, "gregor_archive_blocked_partitions 1")
			for _, b := range cluster.Brokers {
				waittest.For(t, func() bool { return b.Topic("a").Config().RetentionMs == 1 })
				awaitStart(b, "a", 4)
			}
			wantArchived(t, root, "a", "[0 1 2 3]")

			first.Kill()
			for _, b := range cluster.Running() {
				awaitStart(b, "a", 9)
			}
			wantArchived(t, root, "a", "[0 1 2 3 4 5 6 7 8]")
		})
	}
}

// The writes of a restore keep their offsets on every replica, and cannot be made twice.
func TestRestoringTopicOnCluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2).OnZooKeeper().StartAll()
		cluster.CreateTopic("a", []int32{1, 0}, "gregor.restoring", "true")
		leader := cluster.WaitForISR("a", 0, 0, 1)
		c := leader.Dial()
		record := kafkatest.NewRecord("k", "restored", kafkatest.NowMillis())
		request := func(from, at int64) []byte {
			empty := batch.AppendEmpty(nil, &batch.Header{
				BaseOffset: from, LastDelta: int32(at - from - 1), Magic: 2, MaxTimestamp: -1, ProducerID: -1,
			})
			records := kafkatest.Batch(t, batch.None, record)
			batch.Stamp(records, at, 0)
			return append(empty, records...)
		}
		kafkatest.WantCode(t, "restoring", c.Produce("a", 0, request(0, 1e9)).ErrorCode, nil)
		leader.Kill()
		c = cluster.Leader("a", 0).Dial()
		whole := request(1e9+1, 3e9)
		for what, records := range map[string][]byte{
			"repeated": request(0, 1e9), "ahead": request(1e9+2, 2e9), "truncated": whole[:len(whole)-1], "nothing": nil,
			"out of order": append(request(1e9+1, 2e9), request(5, 7)...),
			"idempotent":   kafkatest.ProducerBatch(t, batch.None, 1, 0, 0, record),
		} {
			kafkatest.WantCode(t, what, c.Produce("a", 0, records).ErrorCode, kerr.InvalidRecord)
		}
		kafkatest.WantCode(t, "going on", c.Produce("a", 0, whole).ErrorCode, nil)
		for _, offset := range []int64{1e9, 3e9} {
			got := kafkatest.Values(t, c.Fetch("a", 0, offset, 0).RecordBatches, offset)
			if fmt.Sprint(got) != "[restored]" {
				t.Errorf("offset %d has %v", offset, got)
			}
		}
	})
}

func TestArchiveWaitsForMissingOffsets(t *testing.T) {
	for _, lost := range []int64{0, 2} {
		dir, data := t.TempDir(), t.TempDir()
		b := brokertest.Start(t, data, settings(dir)...)
		b.Dial().CreateAgedTopic("a", "gregor.archive", "true")
		b.Stop()
		putBack := brokertest.RemoveSegment(t, filepath.Join(data, "a-0"), lost)

		b = brokertest.Start(t, data, settings(dir)...)
		expire(b.Dial(), "a")
		waittest.For(t, func() bool { return !strings.Contains(b.Scrape(), "gregor_archive_failures_total 0") })
		awaitCheck(b, "other")
		b.Stop()
		putBack()

		awaitStart(brokertest.Start(t, data, settings(dir)...), "a", 5)
		wantArchived(t, dir, "a", allValues)
	}
}
