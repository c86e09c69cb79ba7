package hostile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

func TestAdviceForTheMemoryOfShortLivedProducers(t *testing.T) {
	t.Parallel()
	const partitions, producers = 100, 1000
	b := harness.Start(t, harness.Config{Set: []string{
		"gregor.memory.limit.bytes=41943040", "producer.id.expiration.check.interval.ms=100",
	}})
	// Syncs would take most of the time.
	b.Create(t, partitions, []string{"flush.messages=1000000"}, "jobs")
	client := b.Client(t, kgo.MaxVersions(kversion.V3_9_0())) // later versions name topics by their IDs
	for id := range int64(producers) {
		first := batch{change: func(rb *kmsg.RecordBatch) {
			rb.ProducerID, rb.ProducerEpoch, rb.FirstSequence = id, 0, 0
			rb.FirstTimestamp = time.Now().UnixMilli()
			rb.MaxTimestamp = rb.FirstTimestamp
		}}.bytes()
		records := map[int32][]byte{}
		for p := range int32(partitions) {
			records[p] = first
		}
		if _, err := client.SeedBrokers()[0].Request(t.Context(), produceRequest(-1, "jobs", records)); err != nil {
			t.Fatal(err)
		}
	}

	run := func(args ...string) (int, string) {
		return harness.RunArgs(t, harness.Binary(t), append(args, "-b", b.Addr()), poll.Limit)
	}
	awaitHealth := func(status int, text string) {
		poll.Until(t, poll.Limit, func() error {
			code, out := run("health", "--strict")
			if code != status || !strings.Contains(out, text) {
				return fmt.Errorf("gregor health ended with %d: %s", code, out)
			}
			return nil
		})
	}
	awaitHealth(1, "lower producer.id.expiration.ms")
	if code, out := run("config", "set", "producer.id.expiration.ms=1000"); code != 0 {
		t.Fatal(out)
	}
	awaitHealth(0, "healthy")
}
