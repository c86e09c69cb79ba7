package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
	"gregor/internal/testkit/waittest"
)

func TestTopicsFollowTheSource(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t, "log.retention.hours", "1000"), start(t)
		source.fill("t", "flush.messages", "1000")
		source.fill("not-t")
		wantText(t, mirror.must(mirrorapi.Create, linkTo(source.broker.Addr())), `"name":"t","partitions":1`)
		mirror.awaitValues("t", "a", "b", "c")
		local := mirror.broker.Topic("t")
		if c := local.Config(); c.RetentionMs != 1000*3600_000 || c.FlushMessages != 1 || mirror.broker.Topic("not-t") != nil {
			t.Errorf("the mirror has %+v, or a topic that does not match", c)
		}

		source.SetTopicConfig("t", "cleanup.policy", "compact")
		kafkatest.Do[*kmsg.CreatePartitionsResponse](source.Client, 3, kafkatest.CreatePartitionsRequest("t", 3))
		mirror.CreateTopic("taken", 1)
		source.fill("taken")
		source.fill("t2")
		mirror.awaitValues("t2", "a", "b", "c")
		mirror.awaitWarning(`exist here: "taken"`)
		waittest.For(t, func() bool { return local.Config().CleanupPolicy.Compact && len(local.Partitions()) == 3 })

		mirror.broker.DeleteTopic("t2")
		mirror.awaitValues("t2", "a", "b", "c")
	})
}

func TestUsersCannotChangeWhatALinkDecides(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, mirror := linked(t)
		mirror.CreateTopic("own", 1)
		const kind = kmsg.ConfigResourceTypeTopic
		state := mirror.broker.Topic("t").Config().Mirror
		for _, got := range []string{
			mirror.IncrementalAlter(kind, "t", false, kafkatest.Set("retention.ms", "1")),
			mirror.IncrementalAlter(kind, "t", false, kafkatest.Set("gregor.write.enabled", "true")),
			mirror.IncrementalAlter(kind, "t", false, kafkatest.Delete(topickey.Mirror)),
			mirror.IncrementalAlter(kind, "own", false, kafkatest.Set(topickey.Mirror, state)),
			mirror.AlterConfigs(kind, "t", false),
		} {
			wantText(t, got, fmt.Sprint(kerr.PolicyViolation.Code), "gregor mirror")
		}
		grown := kafkatest.Do[*kmsg.CreatePartitionsResponse](mirror.Client, 3, kafkatest.CreatePartitionsRequest("t", 3))
		kafkatest.WantCode(t, "CreatePartitions", grown.Topics[0].ErrorCode, kerr.PolicyViolation)
		forged := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("forged", 1, 1, topickey.Mirror, state))
		created := kafkatest.Do[*kmsg.CreateTopicsResponse](mirror.Client, 7, forged)
		kafkatest.WantCode(t, "CreateTopics", created.Topics[0].ErrorCode, kerr.PolicyViolation)
		mirror.MustAlter(kind, "t", kafkatest.Set("gregor.key.index", "true"))
		mirror.wantClosed("t")
	})
}

func TestCreateChecksBeforeItStores(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source := start(t)
		mirror := startWith(t, t.TempDir(), func(c *control.Config) { c.Room = func() int64 { return 10 } })
		source.fill("t", "cleanup.policy", "compact", "delete.retention.ms", "100")
		source.fill("both")
		mirror.CreateTopic("both", 2)
		type request = mirrorapi.LinkRequest
		for text, edit := range map[string]func(*request){
			"cannot name a link":       func(r *request) { r.Link = "a/b" },
			`"" cannot name`:           func(r *request) { r.Link = "" },
			"needs --source":           func(r *request) { r.Source = nil },
			"not a regular expression": func(r *request) { r.Topics = new("t)|(x") },
			"is negative":              func(r *request) { r.Rate = new(int64(-1)) },
			"give HOST:PORT":           func(r *request) { r.Source.Servers = []string{"no-port"} },
			"this cluster itself":      func(r *request) { r.Source.Servers = []string{mirror.broker.Addr()} },
			`exist here: "both"`:       func(r *request) { r.Topics = new(".*") },
			"2 partitions here":        func(r *request) { r.Topics, r.Adopt = new(".*"), true },
			"has no authorizer":        func(r *request) { r.ACLs, r.IgnoreSpace = new(true), true },
			"and the limit is":         func(r *request) { r.Source.User = strings.Repeat("x", 1<<20) },
			"--ignore-space":           func(*request) {},
		} {
			r := linkTo(source.broker.Addr())
			edit(&r)
			mirror.refuses(mirrorapi.Create, r, text)
		}
		r := linkTo(source.broker.Addr())
		r.IgnoreSpace, r.ValidateOnly = true, true
		wantText(t, mirror.must(mirrorapi.Create, r), "10 B is free", "no group matches", "raise their delete.retention.ms")
		if mirror.broker.Exists(link.Root) || mirror.broker.Topic("t") != nil {
			t.Fatal("something was stored")
		}
		r.ValidateOnly = false
		mirror.must(mirrorapi.Create, r)
		mirror.refuses(mirrorapi.Create, r, "link old exists")
		mirror.refuses(mirrorapi.Update, linkTo(start(t).broker.Addr()), "another cluster")
		wantText(t, mirror.must(mirrorapi.Update, request{Topics: new("x")}), "no longer match")
	})
}

func TestPauseSurvivesARestart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		mirror.must(mirrorapi.Pause, named())
		mirror.broker.Kill()
		source.write("t", "d")
		source.fill("t2")
		mirror = startIn(t, mirror.broker.DataDir())
		mirror.awaitState("t", mirrorapi.Paused)
		mirror.refuses(mirrorapi.Promote, named(), "resume --link old first")
		mirror.refuses(mirrorapi.Resume, named("t2"), `no topic "t2"`)
		mirror.awaitValues("t", "a", "b", "c")
		mirror.wantClosed("t")
		mirror.must(mirrorapi.Resume, named())
		mirror.awaitValues("t", "a", "b", "c", "d")
		mirror.awaitValues("t2", "a", "b", "c")
	})
}

func TestADeletedSourceTopicFailsAndKeepsItsRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		source.broker.DeleteTopic("t")
		wantText(t, mirror.awaitState("t", mirrorapi.Failed).Reason, "deleted")
		mirror.MustAlter(kmsg.ConfigResourceTypeTopic, "t", kafkatest.Set("retention.ms", "-1"))
		wantText(t, mirror.must("brokers.problems", struct{}{}), "1 failed topic")
		source.fill("t", "retention.ms", "60000")
		source.write("t", "d")
		mirror.must(mirrorapi.Resume, named("t"))
		wantText(t, mirror.awaitState("t", mirrorapi.Failed).Reason, "id")
		if mirror.broker.Topic("t").Config().RetentionMs != -1 {
			t.Error("the retention of another topic was copied")
		}
		mirror.must(mirrorapi.Failover, named("t"))
		mirror.write("t", "e")
		mirror.awaitValues("t", "a", "b", "c", "e")

		mirror.awaitWarning("created again at the source")
		mirror.broker.DeleteTopic("t")
		mirror.awaitValues("t", "a", "b", "c", "d")
		mirror.promoteUntil("", "t")
		mirror.awaitState("t", mirrorapi.Promoted)
		mirror.broker.DeleteTopic("t")
		source.fill("t2")
		mirror.awaitValues("t2", "a", "b", "c")
		if mirror.broker.Topic("t") != nil {
			t.Error("a topic that has moved was copied again")
		}
	})
}

func TestSkippedOffsetsAreRememberedUntilThePromotion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		mirror.broker.Stop()
		source.write("t", "d", "e", "f")
		kafkatest.Do[*kmsg.DeleteRecordsResponse](source.Client, 2, kafkatest.DeleteRecordsRequest("t", 0, 5))
		mirror = startIn(t, mirror.broker.DataDir())
		waittest.For(t, func() bool {
			var record link.Record
			_, err := link.ReadNode(t.Context(), mirror.broker.Tree(), link.RecordPath("old", "t"), &record)
			return err == nil && record.Skipped > 0
		})
		mirror.broker.Stop()
		mirror = startIn(t, mirror.broker.DataDir())
		wantText(t, fmt.Sprint(mirror.promoteUntil("").Warnings), "lacks at least 2 offsets")
		if got := mirror.awaitState("t", mirrorapi.Promoted); got.Skipped != 2 {
			t.Errorf("promoted as %+v", got)
		}
	})
}

func TestGroupOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		source.commit("other", 1)
		source.commit("g", 2)
		source.commit("g-ahead", 100)
		source.commit("g-moved", 1)
		source.commit("g-active", 1)
		mirror.awaitOffset("g", 2)
		mirror.awaitOffset("g-ahead", 3)
		mirror.awaitOffset("g-active", 1)
		got := kafkatest.Do[*kmsg.OffsetFetchResponse](mirror.Client, 7, kafkatest.OffsetFetchRequest("g", "t", 0))
		if p := got.Topics[0].Partitions[0]; p.LeaderEpoch != -1 || *p.Metadata != "note" {
			t.Errorf("copied as %+v", p)
		}

		// The source moves back while no controller is looking.
		mirror.commit("g-moved", 3)
		mirror.broker.Stop()
		source.commit("g", 0)
		mirror = startIn(t, mirror.broker.DataDir())
		mirror.awaitRound()
		mirror.Member("g-active")
		source.commit("g-active", 2)
		mirror.awaitWarning(`"g-active" has members here`)
		for group, offset := range map[string]int64{"g": 0, "g-moved": 3, "g-active": 1, "other": -1} {
			mirror.awaitOffset(group, offset)
		}
	})
}
