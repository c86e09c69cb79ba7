package integration_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/layout/layouttest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

// forgetSegments removes all records of the remote metadata, and accepts the loss.
func forgetSegments(b *brokertest.Broker, store *memstore.Store) *brokertest.Broker {
	b = restartWithout(b, store, replica.RemoteMetadataTopic+"-*/0*", "*-checkpoint")
	awaitProblem(b, "is not loaded")
	return restartWithout(b, store, "*/"+log.LossFile)
}

func awaitWarning(b *brokertest.Broker, text string) {
	b.T.Helper()
	checks := brokertest.Part[*health.Checks](b)
	waittest.For(b.T, func() bool { return strings.Contains(fmt.Sprint(checks.Problems()), text) })
}

// awaitWhole waits until nothing is missing from a filled topic, and reads its first record.
func awaitWhole(b *brokertest.Broker, store *memstore.Store, start int64) {
	b.T.Helper()
	c := b.Dial()
	waittest.For(b.T, func() bool {
		v, err := tieredtest.Service(b).View(b.Partition(topic, 0))
		return err == nil && v.FirstMissing(start) == 40 && status(b).Err == nil &&
			bytes.Contains(c.Fetch(topic, 0, start, time.Second).RecordBatches, []byte(tieredtest.Value(start)))
	})
	checkCopies(b, store, 40)
}

func TestForgottenSegmentsAreFoundInTheStore(t *testing.T) {
	t.Parallel()
	for _, advice := range []string{"put its objects back", "delete the records below 20"} {
		t.Run(advice, func(t *testing.T) {
			b, store := filled(t)
			_, set := load(b)
			key := set.Partition.Name(set.Finished[1]).Log()
			object, err := objectstore.ReadAll(t.Context(), store, key, 1<<20)
			brokertest.Must(t, err, store.Delete(t.Context(), key))
			b = forgetSegments(b, store)
			awaitWarning(b, ": offsets 10 to 19 are neither")
			awaitWarning(b, advice)

			if strings.HasPrefix(advice, "delete") {
				kafkatest.Do[kmsg.Response](b.Dial(), 2, kafkatest.DeleteRecordsRequest(topic, 0, 20))
				awaitWhole(b, store, 20)
				return
			}
			brokertest.Must(t, store.Put(t.Context(), key, bytes.NewReader(object), int64(len(object))))
			awaitWhole(restartWithout(b, store), store, 0)
		})
	}
}

func TestForgottenSegmentsOfTwoHistoriesAreNotMixed(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	_, set := load(b)
	other, err := layout.ReadManifest(t.Context(), store, set.Partition.Name(set.Finished[0]))
	brokertest.Must(t, err)
	other.Segment.ID[0]++
	other.Segment.EndOffset = 0
	records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "other", 1))
	err = layouttest.Upload(t.Context(), store, other.Segment, records, layout.Indexes{})
	brokertest.Must(t, err)

	b = forgetSegments(b, store)
	tieredtest.AwaitCopied(b, topic, 40)
	awaitWarning(b, other.Segment.Log())
	awaitWarning(b, ": offsets 0 to 29 are neither")
	brokertest.Must(t, store.Delete(t.Context(), other.Segment.Manifest()))
	awaitWhole(restartWithout(b, store), store, 0)
}

// unlisted returns a broker whose topic is not tiered, as with outdated settings, and whose metadata has only a claim.
func unlisted(t testing.TB, claim segments.Leader) (*brokertest.Broker, *memstore.Store) {
	b, store := filled(t)
	b.SetTopicConfig(topic, "remote.storage.enable", "false")
	journal, set := load(b)
	claim.Epoch = set.LeaderEpoch
	records := []segments.Record{set.Partition.Claim(claim)}
	for _, s := range set.Finished {
		records = append(records, set.Partition.Update(s, segments.DeleteStarted), set.Partition.Update(s, segments.DeleteFinished))
	}
	_, err := journal.Append(t.Context(), claim.Epoch, set.Version, records)
	brokertest.Must(t, err)
	return b, store
}

func TestEmptyMetadataIsNoEvidenceOfAPurge(t *testing.T) {
	t.Parallel()
	b, store := unlisted(t, segments.Leader{})
	l := b.Partition(topic, 0).Log
	waittest.For(t, func() bool { return l.StartOffset() > 0 || status(b).Missing != nil })
	if start := l.StartOffset(); start != 0 {
		t.Fatalf("the log starts at %d", start)
	}
	awaitWarning(b, "set remote.storage.enable=true")
	b.SetTopicConfig(topic, "remote.storage.enable", "true")
	awaitWhole(b, store, 0)
}

func TestPurgeOfAnEarlierLeaderIsFinished(t *testing.T) {
	t.Parallel()
	b, _ := unlisted(t, segments.Leader{Purges: true})
	waittest.For(t, func() bool { return b.Partition(topic, 0).Log.StartOffset() == 30 })
}
