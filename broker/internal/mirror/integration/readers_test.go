package integration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

func TestPromoteWaitsForAGroupThatStillReads(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for _, keepOffsets := range []bool{false, true} {
			// Without rounds of its own, the link first sees the group's offset in the promotion.
			source, mirror := start(t), startWith(t, t.TempDir(), func(c *control.Config) { c.Interval = time.Hour })
			source.fill("t")
			source.commit("g", 0)
			member := source.Member("g")
			commit := func(offset int64) {
				r := kafkatest.OffsetCommitRequest("g", "t", 0, offset)
				r.MemberID, r.Generation = member.MemberID, member.Generation
				resp := kafkatest.Do[*kmsg.OffsetCommitResponse](source.Client, 8, r)
				kafkatest.WantCode(t, "committing", resp.Topics[0].Partitions[0].ErrorCode, nil)
			}
			mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
			mirror.awaitValues("t", "a", "b", "c")
			mirror.must(mirrorapi.Status, mirrorapi.StatusRequest{Fresh: true})
			commit(1)
			mirror.promoteUntil(`still read at the source: "g"`)

			last := int64(3)
			if keepOffsets {
				last = 2
			}
			commit(last)
			result, err := ask[mirrorapi.Result](mirror, mirrorapi.Promote, mirrorapi.StopRequest{QuietMs: 1, KeepOffsets: keepOffsets})
			brokertest.Must(t, err)
			if len(result.Waiting) > 0 {
				t.Fatalf("with the group at %d, promote waits: %q", last, result.Waiting)
			}
			wantText(t, fmt.Sprint(result.Warnings), "members at the source")
			mirror.awaitOffset("g", last)
		}
	})
}

func TestPromoteWaitsForWorkersThatFinishJobs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source := startQueues(t)
		mirror := startWith(t, t.TempDir(), func(c *control.Config) { c.Interval = time.Hour },
			"share.coordinator.state.topic.num.partitions", "1")
		source.fill("t")
		source.setShare("g", 0)
		member := &kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "m", SubscribedTopicNames: []string{"t"}}
		waittest.For(t, func() bool {
			return kafkatest.Do[*kmsg.ShareGroupHeartbeatResponse](source.Client, 1, member).ErrorCode == 0
		})
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitValues("t", "a", "b", "c")
		mirror.must(mirrorapi.Status, mirrorapi.StatusRequest{Fresh: true})
		keys := []sharestate.Key{{Group: "g", TopicID: source.broker.Topic("t").ID}}
		states := []sharestate.State{{Batches: []sharestate.Batch{job(1, sharestate.Acknowledged, 1)}}}
		brokertest.Must(t, source.stores.Shares.WriteStates(t.Context(), keys, states))
		mirror.promoteUntil(`still read at the source: "g"`)
		mirror.promoteUntil("") // the workers stand still
		mirror.awaitShare("g", "0 [[1 1 2 1]]")
	})
}
