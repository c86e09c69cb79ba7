package openapi

import (
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// useAdministration comes after useTransactions, which leaves a transaction open in partition 2 of the topic orders.
func (s session) useAdministration() {
	s.examples("PATCH", "/groups/{group}/settings", "/groups/billing/settings", 200)
	s.get("/groups/billing/settings?q=share", 200)
	s.examples("PATCH", "/brokers/{broker}/settings", "/brokers/default/settings", 200)
	s.get("/brokers/default/settings", 200)
	s.get("/brokers/99/settings", 404)
	s.do("PATCH", "/brokers/99/settings", `{"settings":{"num.io.threads":4}}`, 404)

	s.createTopic("trimmed", nil)
	s.produce("trimmed", "a", "b")
	s.examples("POST", "/topics/{topic}/trim", "/topics/trimmed/trim", 200)
	s.do("POST", "/topics/trimmed/trim?plan=old", `{"before":"end"}`, 409)
	s.examples("POST", "/topics/{topic}/partitions", "/topics/trimmed/partitions", 200)

	s.get("/moves", 200)
	s.get("/moves?limit=0", 400)
	s.examples("POST", "/moves", "/moves", 200)
	s.do("POST", "/moves", `{"topics":["missing"],"replicas":[1]}`, 404)
	s.do("POST", "/moves?plan=old", `{"topics":["orders"],"replication_factor":1}`, 409)
	s.do("DELETE", "/moves", "", 200)
	s.do("DELETE", "/moves?topics=missing", "", 404)
	s.do("DELETE", "/moves?plan=old", "", 409)

	s.do("POST", "/transactions/payments/abort?dry_run=true", "", 200)
	s.do("POST", "/transactions/payments/abort?plan=old", "", 409)
	s.do("POST", "/topics/orders/partitions/2/abort", "", 409)
	s.hang("trimmed")
	s.do("POST", "/topics/trimmed/partitions/0/abort", "", 200)
}

// hang leaves a transaction in partition 0 of a topic that no coordinator knows.
func (s session) hang(topic string) {
	s.do("PATCH", "/brokers/default/settings", `{"settings":{"transaction.partition.verification.enable":false}}`, 200)
	const transactional, lengthEnd, crcEnd = 0x10, 12, 21
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{
		Magic: 2, Attributes: transactional, ProducerID: 1 << 40, FirstTimestamp: now, MaxTimestamp: now,
		NumRecords: 1, Records: (&kmsg.Record{Length: 6}).AppendTo(nil),
	}
	raw := batch.AppendTo(nil)
	batch.Length = int32(len(raw) - lengthEnd)
	batch.CRC = int32(crc32.Checksum(raw[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	req := kmsg.ProduceRequest{TransactionID: new("lost"), TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.AppendTo(nil)}}},
	}}
	resp, err := req.RequestWith(s.t.Context(), s.dial(kgo.MaxVersions(kversion.V3_0_0())))
	must(s.t, err)
	must(s.t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}
