package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/log/batch"
)

func TestQuotasApplyToTheUser(t *testing.T) {
	const limited = "a=b, c@d" // is escaped in the metadata
	records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", string(make([]byte, 5000)), kafkatest.NowMillis()))
	for kind, throttled := range map[quota.Kind]func(c *kafkatest.Client) int32{
		quota.Produce: func(c *kafkatest.Client) int32 {
			return kafkatest.Do[*kmsg.ProduceResponse](c, 9, kafkatest.ProduceRequest("a", 0, -1, records)).ThrottleMillis
		},
		quota.Consume: func(c *kafkatest.Client) int32 {
			return kafkatest.Do[*kmsg.FetchResponse](c, 11, kafkatest.FetchRequest("a", 0, 0, 0)).ThrottleMillis
		},
		quota.Request: func(c *kafkatest.Client) int32 {
			return kafkatest.Do[*kmsg.MetadataResponse](c, 9, kmsg.NewPtrMetadataRequest()).ThrottleMillis
		},
		quota.Mutation: func(c *kafkatest.Client) int32 {
			r := kmsg.NewPtrCreateTopicsRequest()
			r.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: c.ID, NumPartitions: 3, ReplicationFactor: 1}}
			return kafkatest.Do[*kmsg.CreateTopicsResponse](c, 5, r).ThrottleMillis
		},
	} {
		b := brokertest.Start(t, t.TempDir(), brokertest.WithUsers("free", limited)...)
		free, slow := b.DialAs("free"), b.DialAs(limited)
		slow.ID = "slow"
		free.CreateTopic("a", 1)
		free.Produce("a", 0, records)
		rate := map[quota.Kind]float64{quota.Produce: 1, quota.Consume: 1, quota.Request: 1e-9, quota.Mutation: 0.001}[kind]
		r := kmsg.NewPtrAlterClientQuotasRequest()
		r.Entries = []kmsg.AlterClientQuotasRequestEntry{{
			Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new(limited)}},
			Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: kind.String(), Value: rate}},
		}}
		kafkatest.WantCode(t, kind.String(), kafkatest.Do[*kmsg.AlterClientQuotasResponse](free, 1, r).Entries[0].ErrorCode, nil)
		if other, own := throttled(free), throttled(slow); other != 0 || own == 0 {
			t.Errorf("%s: its user is throttled for %d ms, and another for %d", kind.String(), own, other)
		}
	}
}
