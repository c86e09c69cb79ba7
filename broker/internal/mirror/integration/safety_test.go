package integration_test

import (
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

func TestRecordsThatCannotBeComparedAreNotGivenUp(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), start(t)
		mirror.fill("t")
		mirror.fill("t2")
		for _, topic := range []string{"t", "t2"} {
			source.CreateTopic(topic, 1)
			source.write(topic, "w", "x", "y", "z")
		}
		trim := func(topic string) {
			kafkatest.Do[*kmsg.DeleteRecordsResponse](source.Client, 2, kafkatest.DeleteRecordsRequest(topic, 0, 3))
		}
		trim("t2")
		r := linkTo(source.broker.Addr())
		r.Adopt = true
		mirror.refuses(mirrorapi.Create, r, "t2 cannot be adopted: partition 0 ends at 3 here")
		r.Exclude = new("t2")
		mirror.must(mirrorapi.Create, r)
		mirror.awaitState("t", mirrorapi.Failed)
		trim("t")
		mirror.refuses(mirrorapi.Resume, named("t"), "stays failed")
		wantText(t, mirror.must(mirrorapi.Resume, named()), "stays failed", `"topics":[]`)
		mirror.awaitValues("t", "a", "b", "c")
	})
}

func TestRetentionBeginsWithThePromotion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source := start(t, "log.initial.task.delay.ms", "3600000")
		mirror := start(t, "log.initial.task.delay.ms", "0", "log.retention.check.interval.ms", "5")
		source.fill("t")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitValues("t", "a", "b", "c")
		mirror.must(mirrorapi.Pause, named())
		mirror.MustAlter(kmsg.ConfigResourceTypeTopic, "t", kafkatest.Set("retention.ms", "1"))
		mirror.fill("witness", "retention.ms", "1")
		awaitExpiry := func(topic string) {
			waittest.For(t, func() bool { return mirror.broker.Partition(topic, 0).Log.StartOffset() >= 3 })
		}
		awaitExpiry("witness")
		mirror.awaitValues("t", "a", "b", "c")
		wantText(t, mirror.must("explain.topic", map[string]string{"name": "t"}), "until the source has deleted")
		mirror.must(mirrorapi.Failover, named())
		awaitExpiry("t")
	})
}

func TestPromoteRefusesWhatDiffersFromTheSource(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		source.commit("g-deleted", 2)
		source.commit("g-rehearsed", 1)
		mirror.awaitOffset("g-deleted", 2)
		mirror.commit("g-rehearsed", 3)
		kafkatest.Do[*kmsg.DeleteGroupsResponse](source.Client, 2, &kmsg.DeleteGroupsRequest{Groups: []string{"g-deleted"}})
		mirror.CreateTopic("taken", 1)
		source.fill("taken")
		wantText(t, mirror.awaitRefusal(), `exist here: "taken"`)
		mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{Exclude: new("taken")})
		wantText(t, mirror.awaitRefusal(), `no longer shows: "g-deleted"`, `"g-rehearsed" is further here`, "--keep-offsets")
		mirror.wantClosed("t")

		// Without its offsets here, a group gets those of the source, if any.
		kafkatest.Do[*kmsg.DeleteGroupsResponse](mirror.Client, 2, &kmsg.DeleteGroupsRequest{
			Groups: []string{"g-deleted", "g-rehearsed"},
		})
		mirror.promoteUntil("")
		mirror.awaitOffset("g-deleted", -1)
		mirror.awaitOffset("g-rehearsed", 1)
	})
}

func (s *side) awaitRefusal() string {
	s.T.Helper()
	var err error
	waittest.For(s.T, func() bool {
		var r mirrorapi.Result
		r, err = ask[mirrorapi.Result](s, mirrorapi.Promote, mirrorapi.StopRequest{QuietMs: 1})
		return len(r.Waiting) == 0
	})
	return fmt.Sprint(err)
}

func TestAGroupThatMovedFirstKeepsItsOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for _, question := range []string{mirrorapi.Promote, mirrorapi.Failover} {
			source, mirror := linked(t)
			source.commit("g", 1)
			mirror.commit("g", 3)
			wantText(t, mirror.awaitRefusal(), `"g" is further here`)
			wantText(t, mirror.must(question, mirrorapi.StopRequest{QuietMs: 1, KeepOffsets: true}), "is further here")
			mirror.awaitState("t", mirrorapi.Promoted)
			mirror.awaitOffset("g", 3)
		}
	})
}

func TestACopyDoesNotOverwriteACommitInFlight(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := start(t)
		s.fill("t")
		s.commit("g", 0)
		raise := func(to int64) <-chan *kerr.Error {
			offsets := []group.PartitionOffset{{Partition: group.Partition{Topic: "t"}, Offset: group.Offset{Offset: to}}}
			return s.broker.Groups().CommitCopied("g", offsets, func(_ int, local group.Offset, _ bool) bool {
				return to > local.Offset
			})
		}
		first, second := raise(3), raise(1)
		<-first
		<-second
		if got := s.FetchOffset("g", "t").Offset; got != 3 {
			t.Errorf("the group is at %d, want 3", got)
		}
	})
}

func TestCopiedOffsetsOutliveTheSource(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		source.commit("g", 2)
		mirror.awaitOffset("g", 2)
		mirror.commit("own", 1)
		source.broker.Kill()
		mirror.broker.Stop()
		var days atomic.Int64
		now := func() time.Time { return time.Now().AddDate(0, 0, int(days.Load())) }
		settings := append(kafkatest.QuickGroups(), "offsets.retention.minutes", "10080")
		b := brokertest.New(t, broker.Config{Now: now}, mirror.broker.DataDir(), settings...)
		brokertest.Replace(b, func(c control.Config) control.Config {
			c.Interval = 20 * time.Millisecond
			return c
		})
		mirror = sideOf(b.MustStart())
		days.Store(5)
		waittest.For(t, func() (renewed bool) {
			b.Groups().View("g", func(v groupcoord.View) {
				for _, o := range v.Offsets {
					renewed = o.Committed > time.Now().UnixMilli()
				}
			})
			return renewed
		})
		days.Store(10)
		waittest.For(t, func() bool {
			b.Groups().Expire()
			return mirror.FetchOffset("own", "t").Offset == -1
		})
		mirror.awaitOffset("g", 2)
	})
}

func TestAMirrorIsNotExported(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, mirror := linked(t)
		mirror.broker.Stop()
		_, err := broker.ExportKRaft(t.Context(), broker.Export{Dirs: mirror.broker.LogDirs()})
		wantText(t, fmt.Sprint(err), "gregor mirror delete old")
		_, err = broker.ExportZooKeeper(t.Context(), broker.Export{Dirs: mirror.broker.LogDirs()}, io.Discard)
		wantText(t, fmt.Sprint(err), "gregor mirror delete old")
	})
}
