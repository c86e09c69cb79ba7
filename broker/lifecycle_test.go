package broker_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// TestManyInOneProcess: brokers share nothing.
func TestManyInOneProcess(t *testing.T) {
	var wg sync.WaitGroup
	for i := range 5 {
		wg.Go(func() {
			b := brokertest.Start(t, t.TempDir())
			c := b.Dial()
			topic := fmt.Sprintf("own-%d", i)
			c.AutoCreate(topic)
			for range 20 {
				if got := c.Produce(topic, 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", topic, kafkatest.NowMillis()))); got.ErrorCode != 0 {
					t.Errorf("%s: error %d", topic, got.ErrorCode)
				}
			}
			if n := len(brokertest.Part[*replica.Catalog](b).All()); n != 1 {
				t.Errorf("broker %d has %d topics", i, n)
			}
		})
	}
	wg.Wait()
}

// TestSecondOnTheDirectory: one broker has a directory to itself, and says so.
func TestSecondOnTheDirectory(t *testing.T) {
	dir := t.TempDir()
	brokertest.Start(t, dir)
	second := brokertest.New(t, broker.Config{}, dir)
	err := second.Start(t.Context())
	if !errors.Is(err, logdir.ErrInUse) || !strings.Contains(err.Error(), dir) {
		t.Errorf("error is %v, want one that names %s", err, dir)
	}
}

// TestPortInUse: the error names the address.
func TestPortInUse(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	second := brokertest.New(t, broker.Config{}, t.TempDir(), "listeners", "PLAINTEXT://"+b.Addr())
	if err := second.Start(t.Context()); err == nil || !strings.Contains(err.Error(), b.Addr()) {
		t.Errorf("error is %v, want one that names %s", err, b.Addr())
	}
}

// TestStartOnce: a second Start leaves the running broker alone, and there is none after Shutdown.
func TestStartOnce(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	if err := b.Start(t.Context()); !errors.Is(err, broker.ErrStarted) {
		t.Errorf("second start: %v", err)
	}
	b.Dial().AutoCreate("alive")
	b.Stop()
	if err := b.Start(t.Context()); !errors.Is(err, broker.ErrStarted) {
		t.Errorf("start after shutdown: %v", err)
	}
	never := brokertest.New(t, broker.Config{}, t.TempDir())
	never.Stop()
	if err := never.Start(t.Context()); !errors.Is(err, broker.ErrStarted) {
		t.Errorf("start after a shutdown without a start: %v", err)
	}
}

func TestBadSettings(t *testing.T) {
	_, err := broker.New(broker.Config{Settings: map[string]string{"num.partitions": "many", "log.segment.bytes": "-5"}})
	if err == nil {
		t.Fatal("no error")
	}
	for _, want := range []string{"num.partitions", "many", "log.segment.bytes", "-5"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error does not name %s: %v", want, err)
		}
	}
}

// TestDataDirIsAFile and other bad directories are told at the start.
func TestDataDirIsAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	b := brokertest.New(t, broker.Config{}, path)
	if err := b.Start(t.Context()); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("error is %v, want one that names %s", err, path)
	}
}

// TestRestart: offsets, content, topic id and leader epoch stay over a clean stop.
func TestRestart(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "num.partitions", "3")
	c := b.Dial()
	c.AutoCreate("stay")
	id := b.Topic("stay").ID
	for i := range 10 {
		c.Produce("stay", int32(i%3), kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", fmt.Sprint(i), kafkatest.NowMillis())))
	}
	cluster := b.ClusterID()
	b.Stop()

	again := brokertest.Start(t, dir)
	if again.Topic("stay").ID != id || again.ClusterID() != cluster {
		t.Error("topic id or cluster id changed")
	}
	c = again.Dial()
	if got := c.Fetch("stay", 1, 0, 0); len(kafkatest.Values(t, got.RecordBatches, 0)) != 3 {
		t.Errorf("partition 1 has %v", kafkatest.Values(t, got.RecordBatches, 0))
	}
	if got := again.Topic("stay").Partition(0).LeaderEpoch(); got != 0 {
		t.Errorf("leader epoch after a clean restart is %d", got)
	}
	if got := c.Produce("stay", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))); got.BaseOffset != 4 {
		t.Errorf("next offset is %d, want 4", got.BaseOffset)
	}
}

// TestDeleteUnderLoad: producers and parked fetches learn that the topic is gone, the name can be used again, the space comes back.
func TestDeleteUnderLoad(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir, "log.segment.delete.delay.ms", "0")
	c, parked := b.Dial(), b.Dial()
	c.AutoCreate("gone")
	id := b.Topic("gone").ID
	c.Produce("gone", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	r := kafkatest.FetchRequest("", 0, 1, kafkatest.Timeout)
	r.Topics[0].TopicID = id
	r.SetVersion(13)
	parked.Send(r)

	deleted := kafkatest.Do[*kmsg.DeleteTopicsResponse](b.Dial(), 6, kafkatest.DeleteTopicsRequest("gone"))
	if code := deleted.Topics[0].ErrorCode; code != 0 {
		t.Fatalf("deleting the topic: error %d", code)
	}
	if got := parked.Receive(r, parked.CorrelationID).(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode; got != kerr.UnknownTopicID.Code {
		t.Errorf("parked fetch: error %d", got)
	}
	if got := c.Produce("gone", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))); got.ErrorCode != kerr.UnknownTopicOrPartition.Code {
		t.Errorf("produce: error %d", got.ErrorCode)
	}
	c.AutoCreate("gone")
	if got := b.Topic("gone").ID; got == id {
		t.Error("the new topic has the old id")
	}
	if got := c.Fetch("gone", 0, 0, 0); len(got.RecordBatches) != 0 || got.HighWatermark != 0 {
		t.Errorf("the new topic has records: %+v", got)
	}
	b.Stop()
	left, err := filepath.Glob(filepath.Join(dir, "gone-*-delete"))
	if err != nil || len(left) > 1 { // a removal that the stop interrupted goes on at the next start
		t.Errorf("left behind: %v, %v", left, err)
	}
}

// TestDiskFull: produce fails and stores nothing, fetch goes on, and writing resumes by itself.
func TestDiskFull(t *testing.T) {
	faults := faultfs.New(vfs.OS())
	var lines kafkatest.LogBuffer
	var later atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(later.Load())) }
	b := brokertest.New(t, broker.Config{FS: faults, Logger: slog.New(slog.NewTextHandler(&lines, nil)), Now: now}, t.TempDir())
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := b.Dial()
	c.AutoCreate("full")
	one := func() []byte {
		return kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
	}
	c.Produce("full", 0, one())
	room := faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*.log", Err: syscall.ENOSPC})
	for range 3 {
		if got := c.Produce("full", 0, one()); got.ErrorCode != kerr.KafkaStorageError.Code || got.ErrorMessage == nil {
			t.Errorf("on a full disk: error %d, message %v", got.ErrorCode, got.ErrorMessage)
		}
	}
	if got := c.Fetch("full", 0, 0, 0); got.ErrorCode != 0 || len(kafkatest.Values(t, got.RecordBatches, 0)) != 1 {
		t.Errorf("fetch on a full disk: %+v", got)
	}
	room()
	later.Store(int64(replica.RoomAfter))
	if got := c.Produce("full", 0, one()); got.ErrorCode != 0 || got.BaseOffset != 1 {
		t.Errorf("with room again: error %d, offset %d", got.ErrorCode, got.BaseOffset)
	}
	b.Stop()
	if n := strings.Count(lines.String(), "disk is full"); n != 1 {
		t.Errorf("the log says %d times that the disk is full:\n%s", n, lines.String())
	}
	if !strings.Contains(lines.String(), "room on the disk again") {
		t.Errorf("the log does not say that there is room again:\n%s", lines.String())
	}
}

// TestSyncFails: the partition is offline for good, what was visible stays readable, others go on.
func TestSyncFails(t *testing.T) {
	faults := faultfs.New(vfs.OS())
	b := brokertest.New(t, broker.Config{FS: faults}, t.TempDir())
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Shutdown(context.Background()) }) // cannot be clean
	c := b.Dial()
	c.AutoCreate("sick")
	c.AutoCreate("well")
	one := func() []byte {
		return kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
	}
	c.Produce("sick", 0, one())
	heal := faults.Add(faultfs.Rule{Match: brokertest.SyncsRecordsOf("sick-0"), Err: syscall.EIO})
	if got := c.Produce("sick", 0, one()); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Errorf("failed sync: error %d", got.ErrorCode)
	}
	heal()
	if got := c.Produce("sick", 0, one()); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Errorf("after a failed sync: error %d, want the partition offline", got.ErrorCode)
	}
	for _, topic := range kafkatest.Do[*kmsg.MetadataResponse](c, 9, kmsg.NewPtrMetadataRequest()).Topics {
		if p := topic.Partitions[0]; p.Leader < 0 || (len(p.OfflineReplicas) == 1) != (*topic.Topic == "sick") {
			t.Errorf("%s has leader %d and offline replicas %v", *topic.Topic, p.Leader, p.OfflineReplicas)
		}
	}
	if got := c.Fetch("sick", 0, 0, 0); got.ErrorCode != 0 || len(kafkatest.Values(t, got.RecordBatches, 0)) != 1 || got.HighWatermark != 1 {
		t.Errorf("fetch of what was visible: %+v", got)
	}
	r := kafkatest.FetchRequest("sick", 0, 0, kafkatest.Timeout)
	r.MinBytes = 10_000 // which will never be there
	began := time.Now()
	if got := kafkatest.Do[*kmsg.FetchResponse](c, 12, r).Topics[0].Partitions[0]; got.ErrorCode != 0 || len(kafkatest.Values(t, got.RecordBatches, 0)) != 1 || time.Since(began) > kafkatest.Timeout/2 {
		t.Errorf("fetch of more than was visible: %+v after %v", got, time.Since(began))
	}
	if got := c.Fetch("sick", 0, 1, kafkatest.Timeout); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Errorf("fetch at the end: error %d", got.ErrorCode)
	}
	if got := c.Produce("well", 0, one()); got.ErrorCode != 0 {
		t.Errorf("another partition: error %d", got.ErrorCode)
	}
}

// TestVisibleIsDurable: while a sync hangs nothing of it is visible, whatever acks the producer asked for.
func TestVisibleIsDurable(t *testing.T) {
	faults := faultfs.New(vfs.OS())
	b := brokertest.New(t, broker.Config{FS: faults}, t.TempDir())
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := b.Dial()
	c.AutoCreate("slow")
	gate := make(chan struct{})
	faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate})
	faults.Add(faultfs.Rule{Kind: faultfs.SyncAll, Block: gate})
	resp := kafkatest.Do[*kmsg.ProduceResponse](c, 9, kafkatest.ProduceRequest("slow", 0, 1, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))))
	if got := resp.Topics[0].Partitions[0].ErrorCode; got != 0 {
		t.Fatalf("acks 1: error %d", got)
	}
	if got := c.Fetch("slow", 0, 0, 50*time.Millisecond); got.HighWatermark > 0 || len(got.RecordBatches) != 0 {
		t.Errorf("unsynced bytes are visible: %+v", got)
	}
	close(gate)
	if got := c.Fetch("slow", 0, 0, kafkatest.Timeout); len(got.RecordBatches) == 0 {
		t.Error("synced bytes are not visible")
	}
}

// TestRelaxedTopic: with flush.messages above 1 a record is visible when it is written.
func TestRelaxedTopic(t *testing.T) {
	faults := faultfs.New(vfs.OS())
	b := brokertest.New(t, broker.Config{FS: faults}, t.TempDir(), "log.flush.interval.messages", "9223372036854775807")
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := b.Dial()
	c.AutoCreate("relaxed")
	gate := make(chan struct{})
	remove := faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate})
	if got := c.Produce("relaxed", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))); got.ErrorCode != 0 {
		t.Errorf("error %d", got.ErrorCode)
	}
	if got := c.Fetch("relaxed", 0, 0, 0); len(got.RecordBatches) == 0 {
		t.Error("record is not visible")
	}
	remove()
	close(gate)
}

// TestHighWatermarkAfterCrash: the first client after an unclean stop finds the high watermark where it was.
func TestHighWatermarkAfterCrash(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	c.AutoCreate("high")
	for range 20 {
		c.Produce("high", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
	}
	b.Kill()
	again := brokertest.Start(t, dir)
	if got := again.Dial().Fetch("high", 0, 0, 0); got.HighWatermark != 20 || len(kafkatest.Values(t, got.RecordBatches, 0)) != 20 {
		t.Errorf("high watermark %d, %d records, want 20", got.HighWatermark, len(kafkatest.Values(t, got.RecordBatches, 0)))
	}
	if got := again.Topic("high").Partition(0).LeaderEpoch(); got != 1 {
		t.Errorf("leader epoch after an unclean stop is %d, want 1", got)
	}
}

// TestLostIdentity: without meta.properties and its copy, a directory looks new. The error names the fix.
func TestLostIdentity(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().AutoCreate("stay")
	cluster := b.ClusterID()
	b.Stop()
	path := filepath.Join(dir, "meta.properties")
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	brokertest.Must(t, os.Remove(path), os.Remove(filepath.Join(dir, "gregor-identity")))
	for range 2 {
		err := brokertest.New(t, broker.Config{}, dir).Start(t.Context())
		if err == nil || !strings.Contains(err.Error(), "set cluster.id="+cluster) {
			t.Errorf("error is %v, want one that names the file and %s", err, cluster)
		}
	}
	if err := os.WriteFile(path, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	if again := brokertest.Start(t, dir); again.Topic("stay") == nil {
		t.Error("the topic is not there")
	}
}
