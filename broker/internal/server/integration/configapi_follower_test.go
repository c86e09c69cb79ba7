package integration_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/server/configapi"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

func TestFollower(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c, f, now := b.Dial(), brokertest.Part[*configapi.ChangeListener](b), time.Now()
	noTopics := func(context.Context, []string) error { return nil }
	f.Topics = configapi.TopicRefresher{Catalog: b.Replicas().Catalog(), ByName: noTopics}
	f.Now = func() time.Time { return now }
	follow := func(when, want string, notifications int) {
		t.Helper()
		if _, err := f.Follow(t.Context()); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		left, err := b.Tree().Children(t.Context(), meta.ConfigChangesPath)
		got := c.Config(kafkatest.GroupResource, "a b", groupKey)
		if !strings.HasPrefix(got, want) || len(left) != notifications || err != nil {
			t.Errorf("%s: the value is %s, want %s; notifications %v, %v", when, got, want, left, err)
		}
	}
	store := func(value string) { b.StoreConfig("/config/groups/a%20b", map[string]string{groupKey: value}) }
	store("50001")
	follow("at first", "50001", 0)
	store("50002")
	follow("without a notification", "50001", 0)
	b.Change(meta.SequentialOp(meta.ConfigChangePrefix, []byte("{")))
	for _, entity := range []string{"unknown/x", "users//", "groups/%zz", "brokers/9", "groups/a%20b"} {
		b.Change(meta.SequentialOp(meta.ConfigChangePrefix, meta.ConfigChange{Entity: entity}.Encode()))
	}
	follow("behind unusable notifications", "50002", 6)
	store("50003")
	now = now.Add(16 * time.Minute)
	follow("once they have expired", "50002", 0)
	f.Reset()
	follow("after a lost session", "50003", 0)
}
