package integration_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestDescribeLogDirs(t *testing.T) {
	base := t.TempDir()
	b := brokertest.Start(t, filepath.Join(base, "d1")+","+filepath.Join(base, "d2"))
	c := b.Dial()
	c.CreateTopic("a", 3)
	size := int64(0)
	for range 2 {
		rec := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
		size += int64(len(rec))
		c.Produce("a", 1, rec)
	}
	all := fmt.Sprintf("d1 0 a-0:0:0:false a-2:0:0:false; d2 0 a-1:%d:0:false", size)
	for v := int16(0); v <= 5; v++ {
		if got := c.LogDirs(v, kafkatest.DescribeLogDirsRequest("")); got != all {
			t.Errorf("v%d: %s", v, got)
		}
		if got, want := c.LogDirs(v, kafkatest.DescribeLogDirsRequest("a", 1, 7, 0)), fmt.Sprintf("d1 0 a-0:0:0:false; d2 0 a-1:%d:0:false", size); got != want {
			t.Errorf("v%d: %s, want %s", v, got, want)
		}
		if got := c.LogDirs(v, kafkatest.DescribeLogDirsRequest("nope", 0)); got != "d1 0; d2 0" {
			t.Errorf("v%d: %s", v, got)
		}
	}
}

// At the start, a directory that cannot be used takes its partitions offline, and nothing else.
func TestOneDirectoryFails(t *testing.T) {
	base := t.TempDir()
	dirs := filepath.Join(base, "d1") + "," + filepath.Join(base, "d2")
	b := brokertest.Start(t, dirs)
	c := b.Dial()
	c.CreateTopic("a", 2)
	value := func(n int) []byte {
		return kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", fmt.Sprint("v", n), kafkatest.NowMillis()))
	}
	c.Produce("a", 0, value(0))
	c.Produce("a", 1, value(1))
	b.Stop()

	faults := faultfs.New(vfs.OS())
	remove := faults.Add(faultfs.Rule{Kind: faultfs.Stat, Path: filepath.Join(base, "d2"), Err: syscall.EIO})
	b = brokertest.New(t, broker.Config{FS: faults}, dirs)
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Stop)
	c = b.Dial()
	if got := c.Produce("a", 0, value(2)); got.ErrorCode != 0 || got.BaseOffset != 1 {
		t.Errorf("the other directory: error %d, offset %d", got.ErrorCode, got.BaseOffset)
	}
	if got := c.Produce("a", 1, value(3)); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Errorf("producing: error %d", got.ErrorCode)
	}
	if got := c.Fetch("a", 1, 0, 0); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Errorf("fetching: error %d", got.ErrorCode)
	}
	if got := c.LogDirs(4, kafkatest.DescribeLogDirsRequest("a", 1)); got != "d1 0; d2 56" {
		t.Error(got)
	}
	c.CreateTopic("new", 2)
	for n := range int32(2) {
		if got := c.Produce("new", n, value(4)); got.ErrorCode != 0 {
			t.Errorf("a new topic: error %d", got.ErrorCode)
		}
	}
	b.Stop()
	remove()
	b = brokertest.Start(t, dirs)
	c = b.Dial()
	if got := kafkatest.Values(t, c.Fetch("a", 1, 0, 0).RecordBatches, 0); fmt.Sprint(got) != "[v1]" {
		t.Errorf("when it is back: %v", got)
	}
	if got := kafkatest.Values(t, c.Fetch("a", 0, 0, 0).RecordBatches, 0); fmt.Sprint(got) != "[v0 v2]" {
		t.Errorf("of the other: %v", got)
	}
}

// Partitions on the other disk go on.
func TestDiskFailsAtRunTime(t *testing.T) {
	base := t.TempDir()
	faults := faultfs.New(vfs.OS())
	b := brokertest.New(t, broker.Config{FS: faults}, filepath.Join(base, "d1")+","+filepath.Join(base, "d2"))
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Shutdown(t.Context()) }) // the disk is still broken
	c := b.Dial()
	c.CreateTopic("a", 2)
	value := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
	faults.Add(faultfs.Rule{Path: filepath.Join(base, "d2"), Err: syscall.EIO})
	if got := c.Produce("a", 1, value); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Errorf("error %d", got.ErrorCode)
	}
	for range 3 {
		if got := c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))); got.ErrorCode != 0 {
			t.Errorf("the other disk: error %d", got.ErrorCode)
		}
	}
	c.CreateTopic("new", 2)
	for n := range int32(2) {
		if got := c.Produce("new", n, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))); got.ErrorCode != 0 {
			t.Errorf("a new topic: error %d", got.ErrorCode)
		}
	}
	if got := c.LogDirs(4, kafkatest.DescribeLogDirsRequest("nope", 0)); !strings.Contains(got, "d1 0") || !strings.Contains(got, "d2 56") {
		t.Error(got)
	}
}

func alterLogDirs(dir, topic string, partitions ...int32) *kmsg.AlterReplicaLogDirsRequest {
	r := kmsg.NewPtrAlterReplicaLogDirsRequest()
	rt := kmsg.NewAlterReplicaLogDirsRequestDirTopic()
	rt.Topic, rt.Partitions = topic, partitions
	rd := kmsg.NewAlterReplicaLogDirsRequestDir()
	rd.Dir, rd.Topics = dir, append(rd.Topics, rt)
	r.Dirs = append(r.Dirs, rd)
	return r
}

// alteredDirs shows the errors of AlterReplicaLogDirs.
func alteredDirs(c *kafkatest.Client, version int16, r *kmsg.AlterReplicaLogDirsRequest) string {
	c.T.Helper()
	out := ""
	for _, t := range kafkatest.Do[*kmsg.AlterReplicaLogDirsResponse](c, version, r).Topics {
		for _, p := range t.Partitions {
			out += fmt.Sprint(t.Topic, "-", p.Partition, " ", p.ErrorCode, " ")
		}
	}
	return out
}

// TestAlterReplicaLogDirs moves a partition forth and back while a producer and a waiting consumer use it.
func TestAlterReplicaLogDirs(t *testing.T) {
	base := t.TempDir()
	d1, d2 := filepath.Join(base, "d1"), filepath.Join(base, "d2")
	b := brokertest.Start(t, d1+","+d2)
	c := b.Dial()
	c.CreateTopic("a", 2, "segment.bytes", "500")
	n := 0
	send := func() {
		t.Helper()
		if got := c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", fmt.Sprint("v", n), kafkatest.NowMillis()))); got.ErrorCode != 0 || got.BaseOffset != int64(n) {
			t.Fatalf("record %d: error %d, offset %d", n, got.ErrorCode, got.BaseOffset)
		}
		n++
	}
	for range 30 {
		send()
	}
	waiting := b.Dial()
	r := kafkatest.FetchRequest("a", 0, 30, kafkatest.LongWait)
	r.SetVersion(12)
	waiting.Send(r)
	for v, to := range []string{d2, d1, d2} {
		if got := alteredDirs(c, int16(v), alterLogDirs(to, "a", 0)); got != "a-0 0 " {
			t.Fatal(got)
		}
		for !strings.Contains(c.LogDirs(4, kafkatest.DescribeLogDirsRequest("a", 0)), filepath.Base(to)+" 0 a-0:") || strings.Contains(c.LogDirs(4, kafkatest.DescribeLogDirsRequest("a", 0)), "true") {
			send()
		}
		send()
	}
	got := waiting.Receive(r, waiting.CorrelationID).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	if got.ErrorCode != 0 || kafkatest.Values(t, got.RecordBatches, 30)[0] != "v30" {
		t.Errorf("the waiting fetch: error %d, %v", got.ErrorCode, kafkatest.Values(t, got.RecordBatches, 30))
	}
	b.Stop()
	b = brokertest.Start(t, d1+","+d2)
	c = b.Dial()
	if got := c.LogDirs(1, kafkatest.DescribeLogDirsRequest("a", 0)); !strings.HasPrefix(got, "d1 0; d2 0 a-0:") {
		t.Errorf("after a restart: %s", got)
	}
	var all []string
	for len(all) < n {
		more := kafkatest.Values(t, c.Fetch("a", 0, int64(len(all)), 0).RecordBatches, int64(len(all)))
		if len(more) == 0 {
			break
		}
		all = append(all, more...)
	}
	for i, v := range all {
		if v != fmt.Sprint("v", i) {
			t.Fatalf("record %d is %s", i, v)
		}
	}
	if len(all) != n {
		t.Errorf("%d records, sent %d", len(all), n)
	}
	for _, tc := range []struct{ dir, topic, want string }{
		{base + "/d3", "a", fmt.Sprint("a-0 ", kerr.LogDirNotFound.Code, " ")},
		{d1, "nope", fmt.Sprint("nope-0 ", kerr.UnknownTopicOrPartition.Code, " ")},
		{base + "/d3", "nope", fmt.Sprint("nope-0 ", kerr.LogDirNotFound.Code, " ")},
		{d2, "a", "a-0 0 "},
	} {
		if got := alteredDirs(c, 2, alterLogDirs(tc.dir, tc.topic, 0)); got != tc.want {
			t.Errorf("%s to %s: %s, want %s", tc.topic, tc.dir, got, tc.want)
		}
	}
}

// A directory that log.dirs lacks, and that is given up, is missed aloud, and when it comes back nothing in it is deleted.
func TestForgottenDirectory(t *testing.T) {
	base := t.TempDir()
	first, second := filepath.Join(base, "d1"), filepath.Join(base, "d2")
	b := brokertest.Start(t, first+","+second)
	c := b.Dial()
	c.CreateTopic("a", 2)
	value := func(n int) []byte {
		return kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", fmt.Sprint("v", n), kafkatest.NowMillis()))
	}
	c.Produce("a", 1, value(1))
	// An operator who accepts the loss makes the broker forget that it had two directories.
	brokertest.Must(t, b.Tree().Multi(t.Context(), meta.DeleteOp("/gregor/log-dir-counts/0", meta.AnyVersion)))
	b.Stop()

	var lines kafkatest.LogBuffer
	b = brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&lines, nil))}, first)
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Stop)
	if got := lines.String(); !strings.Contains(got, "begin empty") || !strings.Contains(got, "a-1") {
		t.Errorf("nothing was said: %s", got)
	}
	c = b.Dial()
	c.Produce("a", 1, value(2))
	c.Produce("a", 1, value(3))
	b.Stop()

	b = brokertest.Start(t, first+","+second)
	if got := kafkatest.Values(t, b.Dial().Fetch("a", 1, 0, 0).RecordBatches, 0); fmt.Sprint(got) != "[v2 v3]" {
		t.Errorf("the longer one: %v", got)
	}
	b.Stop()
	if err := os.Rename(filepath.Join(first, "a-1"), filepath.Join(base, "a-1")); err != nil {
		t.Fatal(err)
	}
	b = brokertest.Start(t, first+","+second)
	if got := kafkatest.Values(t, b.Dial().Fetch("a", 1, 0, 0).RecordBatches, 0); fmt.Sprint(got) != "[v1]" {
		t.Errorf("the one that was there before: %v", got)
	}
}
