package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

func (s *side) awaitKey(topic, key, value string) {
	s.T.Helper()
	waittest.For(s.T, func() bool {
		t := s.broker.Topic(topic)
		return t != nil && t.Overrides()[key] == value
	})
}

func TestSettingsAreCopiedOrNamed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const kind = kmsg.ConfigResourceTypeTopic
		source, mirror := start(t, "compression.type", "lz4", "gregor.archive.dir", t.TempDir()), start(t)
		source.fill("t", "gregor.key.index", "true", "gregor.archive", "true", "flush.ms", "5")
		wantText(t, mirror.must(mirrorapi.Create, linkTo(source.broker.Addr())), "set gregor.archive.dir", "flush.ms")
		mirror.awaitKey("t", "compression.type", "lz4")
		mirror.awaitWarning("set gregor.archive.dir")
		mirror.must(mirrorapi.Pause, named())
		mirror.must(mirrorapi.Resume, named())
		wantText(t, mirror.IncrementalAlter(kind, "t", false, kafkatest.Delete("gregor.key.index")), "link old decides")

		source.MustAlter(kind, "t", kafkatest.Delete("gregor.key.index"))
		mirror.awaitKey("t", "gregor.key.index", "")
		mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{
			ExcludeSettings: new("gregor.archive|retention.ms"), IncludeSettings: new("flush.*"),
		})
		mirror.awaitKey("t", "flush.ms", "5")
		mirror.MustAlter(kind, "t", kafkatest.Set("retention.ms", "-1"))
		source.SetTopicConfig("t", "gregor.write.enabled", "false")
		if warnings := mirror.promoteUntil("").Warnings; len(warnings) > 0 {
			t.Errorf("the promotion warns: %q", warnings)
		}
		mirror.write("t", "d")
		mirror.awaitKey("t", "retention.ms", "-1")
	})
}

func TestALinkDeliversOnlyToItsOwnMirrors(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const key = "gregor.deliver.to"
		source, mirror := start(t), start(t)
		mirror.CreateTopic("payroll", 1)
		source.CreateTopic("payroll", 1)
		source.CreateTopic("t3", 1)
		source.CreateTopic("t2", 1, key, "t3")
		source.CreateTopic("t1", 1, key, "t2")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitKey("t1", key, "t2")
		source.MustAlter(kmsg.ConfigResourceTypeTopic, "t1", kafkatest.Delete(key))
		mirror.awaitKey("t1", key, "")
		mirror.awaitWarning("no longer deliver at the source")
		source.SetTopicConfig("t1", key, "t2")
		mirror.awaitKey("t1", key, "t2")
		source.SetTopicConfig("t2", key, "payroll")
		mirror.awaitWarning("not a mirror of the same link")
		mirror.awaitKey("t2", key, "t3")
		mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{ExcludeSettings: new(key)})
		waittest.For(t, func() bool { return !strings.Contains(mirror.broker.Topic("t2").Config().Mirror, key) })
		mirror.SetTopicConfig("t2", key, "payroll")
	})
}

func TestALinkOfAnEarlierReleaseCopiesMoreSettingsOnceItIsUpdated(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		l, err := link.Read(t.Context(), mirror.broker.Tree(), "old")
		brokertest.Must(t, err)
		l.Revision = 0
		err = mirror.broker.Tree().Multi(t.Context(), meta.SetOp(link.Path("old"), link.Encode(l), l.NodeVersion))
		brokertest.Must(t, err)
		mirror.broker.Stop()
		source.SetTopicConfig("t", "compression.type", "zstd")
		mirror = startIn(t, mirror.broker.DataDir())
		mirror.awaitWarning(`"compression.type" is not copied`)
		mirror.awaitKey("t", "compression.type", "")
		mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{})
		mirror.awaitKey("t", "compression.type", "zstd")
	})
}

func withStore(t testing.TB) []string {
	return []string{
		"gregor.remote.url", "file://" + t.TempDir(), "remote.log.manager.task.interval.ms", "10",
		"rlmm.config.remote.log.metadata.topic.num.partitions", "1",
		"log.retention.check.interval.ms", "10", "log.initial.task.delay.ms", "0",
	}
}

func (s *side) awaitLocalStart(offset int64) {
	s.T.Helper()
	waittest.Until(s.T, func() error { return waittest.Equal(s.broker.Topic("t").Partition(0).Log.LocalStart(), offset) })
}

func TestAMirrorIsTiered(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source := start(t, withStore(t)...)
		big := strings.Repeat("x", 2000)
		source.fill("t", "remote.storage.enable", "true", "local.retention.bytes", "0", "internal.segment.bytes", "5000")
		kafkatest.Do[*kmsg.DeleteRecordsResponse](source.Client, 2, kafkatest.DeleteRecordsRequest("t", 0, 3))
		source.write("t", big, big, big, big)
		source.awaitLocalStart(7)

		r, store := linkTo(source.broker.Addr()), withStore(t)
		smallDisk := func(c *control.Config) { c.Room = func() int64 { return 10_000 } }
		storeless := startWith(t, t.TempDir(), smallDisk)
		storeless.refuses(mirrorapi.Create, r, "--ignore-space")
		mirror := startWith(t, t.TempDir(), smallDisk, store...)
		mirror.must(mirrorapi.Create, r)
		r.IgnoreSpace, r.ValidateOnly = true, true
		wantText(t, storeless.must(mirrorapi.Create, r), "has no remote store")
		mirror.awaitState("t", mirrorapi.Mirroring)
		mirror.awaitLocalStart(6)

		mirror.broker.Kill()
		source.write("t", big)
		mirror = startIn(t, mirror.broker.DataDir(), store...)
		mirror.awaitLocalStart(7)
		kafkatest.Do[*kmsg.DeleteRecordsResponse](source.Client, 2, kafkatest.DeleteRecordsRequest("t", 0, 4))
		waittest.Until(t, func() error { return waittest.Equal(mirror.broker.Topic("t").Partition(0).Log.StartOffset(), 4) })
		mirror.promoteUntil("")
		mirror.write("t", "d")
		for offset := int64(4); offset < 8; offset++ {
			waittest.For(t, func() bool { return strings.Contains(string(mirror.Fetch("t", 0, offset, 0).RecordBatches), big) })
		}
	})
}
