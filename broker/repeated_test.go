package broker_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// TestRepeatedNamesAreAnsweredOnce: a small request cannot ask for an answer of any size by naming the same thing again and again.
func TestRepeatedNamesAreAnsweredOnce(t *testing.T) {
	c := brokertest.Start(t, t.TempDir(), kafkatest.QuickGroups()...).Dial()
	c.FindCoordinator("g")
	c.AutoCreate("t")
	c.Produce("t", 0, kafkatest.ProducerBatch(t, batch.None, 7, 0, 0, kafkatest.Record{Value: "v", Timestamp: kafkatest.NowMillis()}))
	join := kafkatest.JoinRequest("g", "")
	join.Protocols[0].Metadata = make([]byte, 100<<10)
	j := c.Join(4, join)
	kafkatest.Do[*kmsg.SyncGroupResponse](c, 3, kafkatest.SyncRequest(j, "g", "all"))

	const times = 100
	groups := kmsg.NewPtrDescribeGroupsRequest()
	offsets := kmsg.NewPtrOffsetFetchRequest()
	txns := kmsg.NewPtrDescribeTransactionsRequest()
	producers := kmsg.NewPtrDescribeProducersRequest()
	starts := kmsg.NewPtrListOffsetsRequest()
	for range times {
		groups.Groups = append(groups.Groups, "g")
		offsets.Groups = append(offsets.Groups, kmsg.OffsetFetchRequestGroup{Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0, 0}}}})
		txns.TransactionalIDs = append(txns.TransactionalIDs, "x")
		producers.Topics = append(producers.Topics, kmsg.DescribeProducersRequestTopic{Topic: "t", Partitions: []int32{0, 0}})
		part := kmsg.ListOffsetsRequestTopicPartition{Timestamp: -1, MaxNumOffsets: 10}
		starts.Topics = append(starts.Topics, kmsg.ListOffsetsRequestTopic{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{part, part}})
	}
	described := kafkatest.Do[*kmsg.DescribeGroupsResponse](c, 5, groups)
	if n := len(described.AppendTo(nil)); len(described.Groups) != 1 || n > 200<<10 {
		t.Errorf("%d groups in %d bytes", len(described.Groups), n)
	}
	if got := kafkatest.Do[*kmsg.OffsetFetchResponse](c, 8, offsets).Groups; len(got) != 1 || len(got[0].Topics[0].Partitions) != 1 {
		t.Errorf("offsets of %d groups", len(got))
	}
	if n := len(kafkatest.Do[*kmsg.DescribeTransactionsResponse](c, 0, txns).TransactionStates); n != 1 {
		t.Errorf("%d transactions", n)
	}
	n := 0
	for _, topic := range kafkatest.Do[*kmsg.DescribeProducersResponse](c, 0, producers).Topics {
		n += len(topic.Partitions)
	}
	if n != 1 {
		t.Errorf("producers of %d partitions", n)
	}
	n = 0
	for _, topic := range kafkatest.Do[*kmsg.ListOffsetsResponse](c, 0, starts).Topics {
		n += len(topic.Partitions)
	}
	if n != 1 {
		t.Errorf("offsets of %d partitions", n)
	}
}
