package integration_test

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
)

var manyTopics = flag.Int("topics", 120, "the topics of TestManyTopics, each with two partitions; -v shows its times")

// The topics take several writes of the metadata, and the offsets of their group several requests.
func TestManyTopics(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), startWith(t, t.TempDir(), func(c *control.Config) { c.Interval = control.DefaultInterval })
		source.fill("t")
		source.commit("g", 1)
		metadata := fmt.Sprintf("%4000s", "")
		for i := range *manyTopics {
			name := fmt.Sprint("t", i)
			source.CreateTopic(name, 2)
			commit := kafkatest.OffsetCommitRequest("g", name, 0, 0)
			commit.Topics[0].Partitions[0].Metadata = &metadata
			kafkatest.Do[*kmsg.OffsetCommitResponse](source.Client, 8, commit)
		}
		awaitAll := func(step string, began time.Time, state mirrorapi.State) {
			mirror.await(func(l mirrorapi.Link) bool {
				return len(l.Topics) > *manyTopics &&
					!slices.ContainsFunc(l.Topics, func(t mirrorapi.Topic) bool { return t.State != state || t.Lag != 0 })
			})
			t.Logf("%s took %v", step, time.Since(began))
		}
		began := time.Now()
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		awaitAll("create", began, mirrorapi.Mirroring)
		awaitAll("status", time.Now(), mirrorapi.Mirroring)
		began = time.Now()
		mirror.promoteUntil("")
		t.Logf("the decision to promote took %v", time.Since(began))
		awaitAll("promote", began, mirrorapi.Promoted)
		for i := range *manyTopics {
			if got := mirror.FetchOffset("g", fmt.Sprint("t", i)); got.Offset != 0 {
				t.Fatalf("the offset of topic %d is %d", i, got.Offset)
			}
		}
	})
}
