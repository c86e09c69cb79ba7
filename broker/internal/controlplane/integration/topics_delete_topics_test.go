package integration_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestDeleteTopicsAtEveryVersion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir(), "auto.create.topics.enable", "false").Dial()
		for v := int16(0); v <= 6; v++ {
			created := c.CreateTopic("gone", 2)
			resp := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, v, kafkatest.DeleteTopicsRequest("gone", "never"))
			good, bad := &resp.Topics[0], &resp.Topics[1]
			if good.ErrorCode != 0 || kafkatest.Text(good.Topic) != "gone" || bad.ErrorCode != kerr.UnknownTopicOrPartition.Code {
				t.Errorf("v%d: %+v", v, resp.Topics)
			}
			if (bad.ErrorMessage != nil) != (v >= 5) || v >= 6 && good.TopicID != created.TopicID {
				t.Errorf("v%d: message %s, id %x", v, kafkatest.Text(bad.ErrorMessage), good.TopicID)
			}
			if got := c.DescribeTopic("gone").ErrorCode; got != kerr.UnknownTopicOrPartition.Code {
				t.Errorf("v%d: deleted topic has error %d", v, got)
			}
		}
	})
}

func TestDeleteTopicsByID(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir(), "auto.create.topics.enable", "false").Dial()
		one, two, three := c.CreateTopic("one", 1), c.CreateTopic("two", 1), c.CreateTopic("three", 1)
		both := kafkatest.DeleteTopicsRequest("three")
		both.Topics[0].TopicID = three.TopicID
		if got := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, both).Topics[0]; got.ErrorCode != 42 || kafkatest.Text(got.ErrorMessage) != "You may not specify both topic name and topic id." {
			t.Errorf("name and id in one: %d %s", got.ErrorCode, kafkatest.Text(got.ErrorMessage))
		}
		unknown := [16]byte{1, 2, 3}
		resp := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, kafkatest.DeleteTopicsRequest(one.TopicID, unknown, nil, "two", two.TopicID, "three", "three", [16]byte{7}, [16]byte{7}))
		want := []struct {
			name string
			id   [16]byte
			code int16
			text string
		}{
			{"one", one.TopicID, 0, "<null>"},
			{"<null>", unknown, 100, "This server does not host this topic ID."},
			{"<null>", [16]byte{}, 42, "Neither topic name nor id were specified."},
			{"two", two.TopicID, 42, "The provided topic name maps to an ID that was already supplied."},
			{"three", [16]byte{}, 42, "Duplicate topic name."},
			{"<null>", [16]byte{7}, 42, "Duplicate topic id."},
		}
		if len(resp.Topics) != len(want) {
			t.Fatalf("%d answers, want %d", len(resp.Topics), len(want))
		}
		for i, w := range want {
			got := resp.Topics[i]
			if kafkatest.Text(got.Topic) != w.name || got.TopicID != w.id || got.ErrorCode != w.code || kafkatest.Text(got.ErrorMessage) != w.text {
				t.Errorf("answer %d is %s %x %d %q, want %+v", i, kafkatest.Text(got.Topic), got.TopicID, got.ErrorCode, kafkatest.Text(got.ErrorMessage), w)
			}
		}
		for name, want := range map[string]int16{"one": 3, "two": 0, "three": 0} {
			if got := c.DescribeTopic(name).ErrorCode; got != want {
				t.Errorf("%s: error %d, want %d", name, got, want)
			}
		}
	})
}

func TestDeleteTopicsDisabled(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir(), "delete.topic.enable", "false").Dial()
		c.CreateTopic("kept", 1)
		for v := int16(0); v <= 6; v++ {
			want := kerr.TopicDeletionDisabled.Code
			if v < 3 {
				want = kerr.InvalidRequest.Code
			}
			if got := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, v, kafkatest.DeleteTopicsRequest("kept")).Topics[0].ErrorCode; got != want {
				t.Errorf("v%d: error %d, want %d", v, got, want)
			}
		}
		if got := c.DescribeTopic("kept"); got.ErrorCode != 0 {
			t.Errorf("topic is gone: %d", got.ErrorCode)
		}
	})
}

// A name can be used again at once, and what has it then is another topic (KAFKA-12257).
func TestDeletedNameIsANewTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		c := b.Dial()
		seen := map[[16]byte]bool{}
		for i := range 10 {
			created := c.CreateTopic("again", 1)
			if seen[created.TopicID] {
				t.Fatal("a topic id came back")
			}
			seen[created.TopicID] = true
			if got := c.Produce("again", 0, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", fmt.Sprint(i), 1))); got.ErrorCode != 0 || got.BaseOffset != 0 {
				t.Fatalf("round %d: %+v", i, got)
			}
			if got := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, kafkatest.DeleteTopicsRequest(created.TopicID)).Topics[0].ErrorCode; got != 0 {
				t.Fatalf("round %d: delete has error %d", i, got)
			}
		}
		last := c.CreateTopic("again", 1)
		b.Stop()
		if got := brokertest.Start(t, dir).Dial().DescribeTopic("again"); got.ErrorCode != 0 || got.TopicID != last.TopicID {
			t.Errorf("after a restart: error %d, id %x, want %x", got.ErrorCode, got.TopicID, last.TopicID)
		}
	})
}
