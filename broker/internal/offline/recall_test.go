package offline_test

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
)

func (s *site) recall(dir string, topics ...string) error {
	tools := broker.MetadataTools{Layers: []config.Layer{s.config(dir).Settings.Static()}}
	return tools.Recall(s.Context(), broker.RecallOptions{Topics: topics}, io.Discard)
}

// startOffloaded starts a broker whose topic t has the committed values "abcde-f". All but the last are only remote.
// The segments start at the offsets 0, 4, 8 and 10, and an aborted transaction crosses the first boundary.
func (s *site) startOffloaded(dir string) *brokertest.Broker {
	b := s.start(dir, "log.initial.task.delay.ms", "0")
	b.Dial().CreateTopic("t", 1, tieredtest.TopicConfig()...)
	plain, aborting := s.client(b), s.client(b, kgo.TransactionalID("x"))
	s.must(aborting.BeginTransaction())
	for _, step := range "abcX|XXd!|e-|f" {
		record := &kgo.Record{Topic: "t", Value: []byte{byte(step)}}
		switch step {
		case '|':
			tieredtest.Roll(b, "t")
		case '!':
			s.must(aborting.EndTransaction(s.Context(), kgo.TryAbort))
			waittest.Until(s.TB, func() error { return waittest.Equal(b.Partition("t", 0).Log.LastStable(), 8) })
		case 'X':
			s.must(aborting.ProduceSync(s.Context(), record).FirstErr())
		default:
			s.must(plain.ProduceSync(s.Context(), record).FirstErr())
		}
	}
	tieredtest.AwaitLocalStart(b, "t", 10)
	return b
}

// rewrite changes the batches of the segment that starts at an offset.
func (s *site) rewrite(offset int64, change func([]byte) []byte) {
	for _, key := range s.keys("t-") {
		if name, _ := layout.ParseKey(key); name.StartOffset == offset && key == name.Log() {
			data, err := objectstore.ReadAll(s.Context(), s.store, key, 1<<20)
			s.must(err, objectstore.PutBytes(s.Context(), s.store, key, change(data)))
		}
	}
}

func TestRecallMakesTheExportWhole(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		b := s.startOffloaded(dir)
		kafkatest.Do[kmsg.Response](b.Dial(), 2, kafkatest.DeleteRecordsRequest("t", 0, 1))
		s.wantText(s.recall(dir), "in use")
		b.Stop()
		export := func() []string {
			left, err := broker.ExportKRaft(t.Context(), broker.Export{Dirs: []string{dir}})
			s.must(err)
			return slices.DeleteFunc(left.Changed, func(text string) bool { return !strings.Contains(text, "topic t ") })
		}
		s.wantText(export(), "run gregor data recall")
		s.wantText(s.recall(dir, "u"), `no topic "u"`)
		s.must(s.recall(dir), s.recall(dir))
		s.want("warnings", export(), "[]")
		b = brokertest.Start(t, dir, "gregor.remote.backup", "false", "log.retention.ms", "-1") // without a store
		s.want("records", s.read(b), "bcde-f")
		s.want("problems", brokertest.Part[*health.Checks](b).Problems(), "[]")
		b.Kill()

		b = s.start(dir, "log.initial.task.delay.ms", "0")
		b.Dial().SetTopicConfig("t", "remote.log.delete.on.disable", "true")
		waittest.Until(t, func() error { return waittest.Equal(len(s.keys("t-")), 0) })
		s.want("records without the objects", s.read(b), "bcde-f.")
	})
}

func TestRecallRefusesDamageAndContinues(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		s.startOffloaded(dir).Stop()
		bringBack := s.lose(4)
		s.wantText(s.recall(dir), "no readable copy of offset 7", "--before 8")
		bringBack()
		flip := func(data []byte) []byte { data[len(data)-2] ^= 1; return data }
		s.rewrite(0, flip)
		s.wantText(s.recall(dir), "--before 4")
		s.rewrite(0, flip)
		b := s.start(dir)
		s.want("records after half a recall", s.read(b), "abcde-f")
		b.Stop()
		s.must(s.recall(dir))
		s.want("records", s.read(brokertest.Start(t, dir)), "abcde-f.")
	})
}

func TestDryRunFailsForADamagedBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		s.startOffloaded(t.TempDir())
		s.awaitBackup()
		c := s.config(t.TempDir())
		c.Confirm = func() error { return io.EOF }
		s.rewrite(4, func(data []byte) []byte { return data[1:] })
		s.wantText(restore.Run(t.Context(), c), "put it back")
		s.lose(4)
		s.wantText(restore.Run(t.Context(), c), "lacks segments")
	})
}
