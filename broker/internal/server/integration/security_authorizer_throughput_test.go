package integration_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
)

const benchTopic = "team-777.orders"

// BenchmarkProduceAndFetch writes and reads one small record without syncs, where a check weighs the most.
func BenchmarkProduceAndFetch(b *testing.B) {
	for _, layout := range []struct {
		name string
		acls int
		vary func(c *creation, i int)
	}{
		{"few", 0, nil},
		{"topics", 100_000, func(c *creation, i int) { c.ResourceName = fmt.Sprintf("team-%d.orders", i) }},
		{"prefixes", 100_000, func(c *creation, i int) { asPrefix(c); c.ResourceName = fmt.Sprint("team-", i) }},
		{"one-topic", 100_000, func(c *creation, i int) { c.Principal = fmt.Sprint("User:", i) }},
	} {
		b.Run(layout.name, func(b *testing.B) {
			own := aliceReads(benchTopic)
			own.Principal, own.Operation = "User:ANONYMOUS", kmsg.ACLOperationAll
			acls := []creation{own}
			for i := range layout.acls {
				acls = append(acls, aliceReads(benchTopic, func(c *creation) { layout.vary(c, i) }))
			}
			client := startWithACLs(b, acls)
			produce := func() int64 {
				record := &kgo.Record{Topic: benchTopic, Value: make([]byte, 100)}
				must(b, client.ProduceSync(b.Context(), record).FirstErr())
				return record.Offset
			}
			produce() // creates the topic
			metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(b.Context(), client)
			must(b, err)
			for b.Loop() {
				fetch := kafkatest.FetchRequest(benchTopic, 0, produce(), 0)
				fetch.Topics[0].TopicID = metadata.Topics[0].TopicID
				resp, err := fetch.RequestWith(b.Context(), client.SeedBrokers()[0])
				must(b, err)
				must(b, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
			}
		})
	}
}

func startWithACLs(b *testing.B, acls []creation) *kgo.Client {
	embedded, err := broker.New(broker.Config{Settings: map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": b.TempDir(), "log.flush.interval.messages": "1000000000",
		"authorizer.class.name": config.StandardAuthorizer, "allow.everyone.if.no.acl.found": "true",
	}})
	must(b, err)
	must(b, embedded.Start(b.Context()))
	b.Cleanup(func() { must(b, embedded.Shutdown(context.Background())) })
	client, err := kgo.NewClient(kgo.SeedBrokers(embedded.Addr()), kgo.AllowAutoTopicCreation(), kgo.ProducerLinger(0),
		kgo.RequestTimeoutOverhead(kafkatest.Timeout))
	must(b, err)
	b.Cleanup(client.Close)
	resp, err := (&kmsg.CreateACLsRequest{Creations: acls}).RequestWith(b.Context(), client)
	must(b, err)
	for _, result := range resp.Results {
		must(b, kerr.ErrorForCode(result.ErrorCode))
	}
	return client
}

func must(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}
