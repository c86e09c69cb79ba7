package integration_test

import (
	"context"
	"errors"
	"testing"

	"gregor/broker/internal/server/configapi"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
)

// During a long outage, an operator exempts one topic from retention and lowers the default. The notifications have
// expired, so the broker reads the default first, and its connection fails again before it has read the topics.
func TestRetentionWaitsUntilAllConfigurationsAreRead(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c, f := b.Dial(), brokertest.Part[*configapi.ChangeListener](b)
	follow := func(readTopics func() error) error {
		f.Topics = configapi.TopicRefresher{
			Catalog: b.Replicas().Catalog(),
			ByName:  func(context.Context, []string) error { return readTopics() },
		}
		_, err := f.Follow(t.Context())
		manager(b).Retain(t.Context())
		return err
	}
	c.CreateAgedTopic("exempt")
	c.CreateAgedTopic("other")
	brokertest.Must(t, follow(func() error { return nil }))

	f.Reset()
	b.StoreConfig("/config/brokers/<default>", map[string]string{"log.retention.ms": "1000"})
	if err := follow(func() error { return context.DeadlineExceeded }); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("Follow returned %v", err)
	}
	brokertest.Must(t, follow(func() error {
		b.SetTopicConfig("exempt", "retention.ms", "-1")
		return nil
	}))
	waittest.For(t, func() bool { return b.Topic("other").Partition(0).Log.StartOffset() == 5 })
	if start := b.Topic("exempt").Partition(0).Log.StartOffset(); start != 0 {
		t.Errorf("the exempt topic lost its records below offset %d", start)
	}
}
