package integration_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// The times of docs/operations/erasing.md, and the settings of the test's topics that they depend on.
const (
	erasedAfterDeletion = 5 * time.Minute
	erasedAfterExpiry   = 10 * time.Minute

	erasureRetention, erasureSegmentAge = 4 * time.Minute, time.Minute
	erasureLag, erasureTombstoneAge     = 2 * time.Minute, 2 * time.Minute
)

// erasureSite is three nodes with default settings, a remote store and an archive.
type erasureSite struct {
	testing.TB
	cluster        *brokertest.Cluster
	store, archive string
	logs           string
}

func newErasureSite(t testing.TB, backup bool) *erasureSite {
	s := &erasureSite{TB: t, store: t.TempDir(), archive: t.TempDir(), logs: t.TempDir()}
	s.cluster = brokertest.NewCluster(t, 3, "gregor.remote.url", "file://"+s.store, "gregor.archive.dir", s.archive,
		"gregor.remote.backup", fmt.Sprint(backup), "rlmm.config.remote.log.metadata.topic.num.partitions", "1")
	output, err := os.Create(filepath.Join(s.logs, "output"))
	brokertest.Must(t, err)
	t.Cleanup(func() { output.Close() })
	for id := range s.cluster.Configs {
		s.cluster.Configs[id].Logger = slog.New(slog.NewTextHandler(output, nil))
	}
	s.cluster.StartAll()
	return s
}

func millis(d time.Duration) string { return fmt.Sprint(d.Milliseconds()) }

// markerOf is the text in the key, the value and a header of the record that is to be erased from a topic.
func markerOf(topic string) string { return "jane.doe@" + topic + ".example" }

func (s *erasureSite) leader(topic string) *brokertest.Broker { return s.cluster.Leader(topic, 0) }

// put writes one record. A nil value is a tombstone.
func (s *erasureSite) put(topic, key string, value []byte) {
	s.Helper()
	var w batch.Builder
	w.Reset(batch.Options{})
	w.Append(kafkatest.NowMillis(), []byte(key), value, batch.RecordHeader{Key: "owner", Value: value})
	records, err := w.Finish(nil)
	brokertest.Must(s, err)
	if code := s.leader(topic).Dial().Produce(topic, 0, records).ErrorCode; code != 0 {
		s.Fatalf("producing to %s: error %d", topic, code)
	}
}

// fill creates a topic, and writes its marker between other records.
func (s *erasureSite) fill(topic string, config ...string) {
	s.Helper()
	s.cluster.CreateTopic(topic, []int32{0, 1, 2}, config...)
	s.put(topic, "other", []byte("first"))
	s.put(topic, markerOf(topic), []byte("value of "+markerOf(topic)))
	s.put(topic, "other", []byte("last"))
}

// offload moves the records of a tiered topic to the store, and reads them back into the leader's cache.
func (s *erasureSite) offload(topic string) {
	s.Helper()
	b := s.leader(topic)
	tieredtest.Roll(b, topic)
	s.put(topic, markerOf(topic), []byte("local"))
	tieredtest.AwaitLocalStart(b, topic, 3)
	waittest.For(s, func() bool { return len(b.Dial().Fetch(topic, 0, 0, time.Second).RecordBatches) > 0 })
}

func (s *erasureSite) deleteTopic(topic string) {
	s.Helper()
	request := kafkatest.DeleteTopicsRequest(topic)
	kafkatest.Do[*kmsg.DeleteTopicsResponse](s.cluster.Controller().Dial(), 5, request)
}

func (s *erasureSite) trim(topic string, before int64) {
	s.Helper()
	b := s.leader(topic)
	kafkatest.Do[*kmsg.DeleteRecordsResponse](b.Dial(), 2, kafkatest.DeleteRecordsRequest(topic, 0, before))
	if start := b.Partition(topic, 0).Log.StartOffset(); start < 3 {
		s.Fatalf("%s starts at %d after its trim", topic, start)
	}
}

// readFiles returns the contents of the files below some directories, including those that are deleted but still open.
func readFiles(t testing.TB, dirs ...string) map[string][]byte {
	synctest.Wait()
	files := map[string][]byte{}
	for _, dir := range dirs {
		brokertest.Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				files[path], err = os.ReadFile(path)
			}
			return err
		}))
	}
	descriptors, _ := filepath.Glob("/proc/self/fd/*") // only Linux has them
	for _, descriptor := range descriptors {
		path, _ := os.Readlink(descriptor)
		inside := func(dir string) bool { return strings.HasPrefix(path, dir+"/") }
		if strings.HasSuffix(path, " (deleted)") && slices.ContainsFunc(dirs, inside) {
			content, err := os.ReadFile(descriptor)
			brokertest.Must(t, err)
			files[path+" as "+descriptor] = content
		}
	}
	return files
}

// filesWithMarker returns the files that have the marker of a topic. A key index has only its hash.
func filesWithMarker(files map[string][]byte, topic string) (found []string) {
	marker := []byte(markerOf(topic))
	hash := binary.BigEndian.AppendUint32(nil, crc32.Checksum(marker, crc32.MakeTable(crc32.Castagnoli))*0x9e3779b1)
	for path, content := range files {
		if bytes.Contains(content, marker) || (filepath.Ext(path) == ".keyindex" && bytes.Contains(content, hash)) {
			found = append(found, path)
		}
	}
	slices.Sort(found)
	return found
}

// wantErased searches some directories for the markers of topics.
func (s *erasureSite) wantErased(when string, dirs []string, topics ...string) {
	s.Helper()
	files := readFiles(s.TB, dirs...)
	for _, topic := range topics {
		if found := filesWithMarker(files, topic); len(found) > 0 {
			s.Errorf("%s, the record of %s is still in:\n%s", when, topic, strings.Join(found, "\n"))
		}
	}
}

// awaitCopy waits until the marker of a topic is in a file whose path has the given part.
func (s *erasureSite) awaitCopy(topic, part string, dirs ...string) {
	s.Helper()
	for began := time.Now(); ; time.Sleep(time.Second) {
		found := filesWithMarker(readFiles(s.TB, dirs...), topic)
		if slices.ContainsFunc(found, func(path string) bool { return strings.Contains(path, part) }) {
			return
		}
		if time.Since(began) > waittest.Timeout {
			s.Fatalf("no file with %q in its path has the record of %s, only %v", part, topic, found)
		}
	}
}

// eraseBackup is the page's step for the backup.
func (s *erasureSite) eraseBackup() {
	s.Helper()
	began, b := time.Now(), s.cluster.Controller()
	b.Dial().MustAlter(kmsg.ConfigResourceTypeBroker, "", kafkatest.Set("gregor.backup.retention.ms", "0"))
	for !brokertest.Part[*backup.Service](b).Status().Erased.After(began) {
		time.Sleep(time.Second)
		if time.Since(began) > erasedAfterExpiry {
			s.Fatalf("the backup is not erased after %v", erasedAfterExpiry)
		}
	}
}

func TestErasingAsTheManualSays(t *testing.T) {
	if !virtualtime.Available {
		t.Skip("the stated times would take half an hour on the real clock")
	}
	brokertest.Subtest(t, "with a backup", func(t testing.TB) { testErasing(newErasureSite(t, true), true, false) })
	brokertest.Subtest(t, "a node is down", func(t testing.TB) { testErasing(newErasureSite(t, false), false, true) })
}

func testErasing(s *erasureSite, hasBackup, nodeIsDown bool) {
	nodes := append(slices.Clone(s.cluster.Dirs), s.logs)
	s.fill("kept")
	s.fill("deleted")
	s.fill("trimmed")
	s.fill("trimmed-in-use")
	s.fill("indexed", "gregor.key.index", "true")
	tieredtest.Roll(s.leader("indexed"), "indexed")
	for _, topic := range []string{"tiered-deleted", "tiered-trimmed"} {
		s.fill(topic, tieredtest.TopicConfig()...)
		s.offload(topic)
	}
	expiring := []string{"retention.ms", millis(erasureRetention), "segment.ms", millis(erasureSegmentAge)}
	written := time.Now()
	s.fill("expired", expiring...)
	s.fill("tiered-expired", append(expiring, "remote.storage.enable", "true")...)
	s.fill("archived", append(expiring, "gregor.archive", "true")...)
	s.fill("compacted", "cleanup.policy", "compact", "max.compaction.lag.ms", millis(erasureLag),
		"delete.retention.ms", millis(erasureTombstoneAge))
	s.awaitCopy("indexed", ".keyindex", nodes...)
	s.awaitCopy("trimmed", "gregor-commitlog", nodes...)
	s.awaitCopy("tiered-trimmed", s.store, s.store)
	if hasBackup {
		s.awaitCopy("compacted", s.store, s.store)
	}

	if nodeIsDown {
		s.cluster.Brokers[2].Kill()
		s.cluster.WaitForISR("compacted", 0, 0, 1)
	}
	deleted := time.Now()
	s.deleteTopic("deleted")
	s.deleteTopic("tiered-deleted")
	for _, topic := range []string{"trimmed", "indexed", "tiered-trimmed"} {
		s.trim(topic, -1)
	}
	s.put("trimmed-in-use", "other", []byte("during the trim"))
	s.trim("trimmed-in-use", 3)
	s.put("trimmed-in-use", "other", []byte("after the trim"))
	s.put("compacted", markerOf("compacted"), nil)
	if nodeIsDown {
		time.Sleep(time.Minute)
		s.cluster.Start(2)
		deleted = time.Now()
	}

	removed := []string{"deleted", "tiered-deleted", "trimmed", "trimmed-in-use", "indexed", "tiered-trimmed"}
	everywhere := append(slices.Clone(nodes), s.store, s.archive)
	searched := everywhere
	if hasBackup {
		searched = nodes
	}
	time.Sleep(time.Until(deleted.Add(erasedAfterDeletion)))
	s.wantErased("five minutes after the deletion", searched, removed...)
	time.Sleep(time.Until(written.Add(erasureRetention + 2*erasureSegmentAge + erasedAfterExpiry)))
	s.wantErased("after its retention", searched, "expired", "tiered-expired")
	s.wantErased("after its retention", nodes, "archived")
	time.Sleep(time.Until(deleted.Add(2*erasureLag + erasureTombstoneAge + erasedAfterExpiry)))
	s.wantErased("after its tombstone", searched, "compacted")

	s.awaitCopy("archived", s.archive, s.archive)
	brokertest.Must(s, os.RemoveAll(filepath.Join(s.archive, "archived")))
	if hasBackup {
		s.awaitCopy("deleted", s.store, s.store)
		s.eraseBackup()
	}
	s.wantErased("after all steps", everywhere, append(removed, "expired", "tiered-expired", "archived", "compacted")...)
	s.wantKept()
}

// wantKept checks that nothing else has gone.
func (s *erasureSite) wantKept() {
	for topic, want := range map[string][]string{
		"kept":           {"first", "value of " + markerOf("kept"), "last"},
		"trimmed-in-use": {"during the trim", "after the trim"},
		"compacted":      {"last"},
	} {
		s.cluster.WaitForISR(topic, 0, 0, 1, 2)
		for _, b := range s.cluster.Brokers {
			start := b.Partition(topic, 0).Log.StartOffset()
			got := kafkatest.Values(s, b.Dial().Fetch(topic, 0, start, 0).RecordBatches, start)
			if !slices.Equal(got, want) {
				s.Errorf("node %d has %q in %s, want %q", b.NodeID(), got, topic, want)
			}
		}
	}
}
