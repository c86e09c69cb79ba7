package integration_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

// listTopics asks Metadata for the names of all topics.
func listTopics(c *kafkatest.Client) []string {
	c.T.Helper()
	r := kmsg.NewPtrMetadataRequest()
	r.Topics = nil
	var names []string
	for _, t := range kafkatest.Do[*kmsg.MetadataResponse](c, 12, r).Topics {
		names = append(names, *t.Topic)
	}
	slices.Sort(names)
	return names
}

// What one answer says the next one sees: create many, write to them in reverse order, list, delete all, list, and all
// over again.
func TestAdminAnswersAreCoherent(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		var names []string
		var topics []kmsg.CreateTopicsRequestTopic
		for i := range 100 {
			names = append(names, fmt.Sprintf("t%03d", i))
			topics = append(topics, kafkatest.NewTopic(names[i], 1, 1))
		}
		for round := range 3 {
			for _, got := range kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(topics...)).Topics {
				if got.ErrorCode != 0 {
					t.Fatalf("round %d: creating %s: %d %s", round, got.Topic, got.ErrorCode, kafkatest.Text(got.ErrorMessage))
				}
			}
			for _, name := range slices.Backward(names) {
				if got := c.Produce(name, 0, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1))); got.ErrorCode != 0 || got.BaseOffset != 0 {
					t.Fatalf("round %d: produce to %s: error %d, offset %d", round, name, got.ErrorCode, got.BaseOffset)
				}
			}
			if got := listTopics(c); !slices.Equal(got, names) {
				t.Fatalf("round %d: list is %v", round, got)
			}
			r := kafkatest.DeleteTopicsRequest()
			r.TopicNames = names
			for _, got := range kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 5, r).Topics {
				if got.ErrorCode != 0 {
					t.Fatalf("round %d: deleting %s: %d %s", round, kafkatest.Text(got.Topic), got.ErrorCode, kafkatest.Text(got.ErrorMessage))
				}
			}
			if got := listTopics(c); len(got) != 0 {
				t.Fatalf("round %d: after the deletion there are %v", round, got)
			}
		}
	})
}

// Several clients change the same topics at once. Each answer is one that Kafka could give, and in the end tree,
// catalog and directories agree.
func TestAdminConcurrently(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir, "auto.create.topics.enable", "false")
		fine := map[int16]bool{0: true, kerr.TopicAlreadyExists.Code: true, kerr.UnknownTopicOrPartition.Code: true, kerr.InvalidPartitions.Code: true,
			kerr.NotLeaderForPartition.Code: true}
		var wg sync.WaitGroup
		for g := range 4 {
			c := b.Dial()
			wg.Go(func() {
				check := func(what string, code int16) {
					if !fine[code] {
						t.Errorf("%s: error %d", what, code)
					}
				}
				for i := range 40 {
					name := fmt.Sprint("t", i%3)
					switch (i + g) % 5 {
					case 0, 1:
						check("create", kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic(name, 2, 1))).Topics[0].ErrorCode)
					case 2:
						check("delete", kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, kafkatest.DeleteTopicsRequest(name)).Topics[0].ErrorCode)
					case 3:
						check("grow", kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, kafkatest.CreatePartitionsRequest(name, int32(3+i))).Topics[0].ErrorCode)
					case 4:
						r := kafkatest.IncrementalAlterRequest(kafkatest.TopicResource, name, kafkatest.Set("retention.ms", fmt.Sprint(i)))
						check("alter", kafkatest.Do[*kmsg.IncrementalAlterConfigsResponse](c, 1, r).Resources[0].ErrorCode)
						check("produce", c.Produce(name, 0, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1))).ErrorCode)
						check("list", kafkatest.Do[*kmsg.ListOffsetsResponse](c, 7, kafkatest.ListOffsetsRequest(name, kafkatest.TimeLatest, 0)).Topics[0].Partitions[0].ErrorCode)
					}
				}
			})
		}
		wg.Wait()
		want := shape(b)
		b.Stop()
		if got := shape(brokertest.Start(t, dir)); got != want {
			t.Errorf("after a restart:\n%s, want\n%s", got, want)
		}
	})
}

// shape shows the topics with their ids, numbers of partitions that work, and keys.
func shape(b *brokertest.Broker) string {
	var out strings.Builder
	for _, t := range b.Replicas().Catalog().All() {
		working := 0
		for _, p := range t.Partitions() {
			if p.CheckLeader() == nil {
				working++
			}
		}
		fmt.Fprintf(&out, "%s %x %d %d %v\n", t.Name, t.ID, len(t.Partitions()), working, t.Overrides())
	}
	return out.String()
}

// A deletion that was marked and not finished is finished by the next start.
func TestInterruptedDeletion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		c := b.Dial()
		old := c.CreateTopic("gone", 2)
		c.CreateTopic("kept", 1)
		c.Produce("gone", 1, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "old", 1)))
		brokertest.Must(t, b.Controller().DeleteTopics(t.Context(), []string{"gone"}))
		b.Stop()
		b = brokertest.Start(t, dir, "auto.create.topics.enable", "false")
		c = b.Dial()
		if got := listTopics(c); !slices.Equal(got, []string{"kept"}) {
			t.Errorf("topics are %v", got)
		}
		entries, err := os.ReadDir(dir)
		brokertest.Must(t, err)
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), "gone-") && !strings.HasSuffix(e.Name(), "-delete") {
				t.Errorf("%s is left", e.Name())
			}
		}
		if again := c.CreateTopic("gone", 2); again.TopicID == old.TopicID {
			t.Error("the new topic has the old id")
		}
		if got := c.Fetch("gone", 1, 0, 0); got.ErrorCode != 0 || got.HighWatermark != 0 {
			t.Errorf("the new topic begins with error %d, %d records", got.ErrorCode, got.HighWatermark)
		}
	})
}

// A topic that was looked up, deleted and made again by someone else before the deletion began is another topic, and
// stays.
func TestDeletionOfATopicThatIsGoneAlready(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		c.CreateTopic("a", 1)
		stale := b.Topic("a")
		if got := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, kafkatest.DeleteTopicsRequest("a")).Topics[0].ErrorCode; got != 0 {
			t.Fatalf("delete: error %d", got)
		}
		c.CreateTopic("a", 1)
		if err := brokertest.Part[*topics.Admin](b).Delete(t.Context(), stale); err != nil {
			t.Error(err)
		}
		if got := c.Produce("a", 0, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1))); got.ErrorCode != 0 {
			t.Errorf("the new topic is gone: error %d", got.ErrorCode)
		}
	})
}

// A directory that belongs to an older topic of the name was not taken for the topic's, and does not go with it.
func TestDeletionSparesOlderTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		b.Dial().CreateTopic("a", 2)
		b.Stop()
		older := filepath.Join(dir, "a-0")
		brokertest.Must(t, os.WriteFile(filepath.Join(older, "partition.metadata"), []byte("version: 0\ntopic_id: kALPolkCTO2ScoCqTgFPoQ"), 0o644))
		b = brokertest.Start(t, dir)
		brokertest.Must(t, brokertest.Part[*topics.Admin](b).Delete(t.Context(), b.Topic("a")))
		if b.Exists(meta.TopicPath("a")) {
			t.Error("the topic is in the tree still")
		}
		if _, err := os.Stat(filepath.Join(older, "partition.metadata")); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(filepath.Join(dir, "a-1")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the topic's own directory: %v", err)
		}
	})
}

// A client asks a broker that is not the controller any more to delete a topic that is marked already.
func TestOnlyTheControllerDeletes(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.StartControlled(t, broker.Config{}, dir)
		b.Dial().CreateTopic("a", 1)
		b.MarkForDeletion("a")
		b.Controller().Resign()
		if err := brokertest.Part[*topics.Admin](b).Delete(t.Context(), b.Topic("a")); err == nil {
			t.Error("deleted")
		}
		if _, err := os.Stat(filepath.Join(dir, "a-0")); err != nil || b.Topic("a") == nil {
			t.Errorf("its data is gone: %v", err)
		}
	})
}
