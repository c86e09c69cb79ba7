package zookeeper

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// question is what is asked of the wrong broker.
type question struct {
	req  kmsg.Request
	code func(kmsg.Response) int16
}

// refusals: what is asked of a broker that is not the controller, has not the partition, or does not coordinate. Topic "each" is there.
func (w *twins) refusals(id int32) {
	w.t.Helper()
	check := func(want *kerr.Error, all []question) {
		w.t.Helper()
		for _, q := range all {
			if got := q.code(w.ask(id, q.req)); got != want.Code {
				w.t.Errorf("%s at broker %d: %v, want %s", kmsg.NameForKey(q.req.Key()), id, kerr.ErrorForCode(got), want.Message)
			}
		}
	}
	allocate := &kmsg.AllocateProducerIDsRequest{BrokerID: 2}
	check(kerr.NotController, []question{
		{allocate, func(r kmsg.Response) int16 { return r.(*kmsg.AllocateProducerIDsResponse).ErrorCode }},
	})
	check(kerr.InvalidRequest, forBroker(3-id))
	var n int32
	for w.state("each", n).Leader == id {
		n++
	}
	check(kerr.NotLeaderForPartition, w.forLeader(3-id, n))
	check(kerr.NotCoordinator, forGroup(w.coordinated(0, 3-id)))
	check(kerr.NotCoordinator, forTransaction(w.coordinated(1, 3-id)))
	w.leaders("each", 1, 2, 2, 1)
}

// notForwarded checks that gregor does not pass a client's requests to Apache Kafka under its own name.
func (p *pair) notForwarded() {
	p.t.Helper()
	client := p.client(p.gregor.Addr(), kgo.MaxVersions(kversion.V3_0_0()))
	defer client.Close()
	for _, q := range forController() {
		resp, err := client.SeedBrokers()[0].Request(p.t.Context(), q.req)
		if err != nil || q.code(resp) != kerr.NotController.Code {
			p.t.Errorf("%s beside Kafka's controller: %+v, %v", kmsg.NameForKey(q.req.Key()), resp, err)
		}
	}
}

func forController() []question {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "never", NumPartitions: 1, ReplicationFactor: 1}}
	remove := kmsg.NewPtrDeleteTopicsRequest()
	remove.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: kmsg.StringPtr("ours")}}
	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "ours", Count: 9}}
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "ours", Partitions: []int32{0}}}
	move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "ours", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1}}}}}
	feature := kmsg.NewPtrUpdateFeaturesRequest()
	feature.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "transaction.version", MaxVersionLevel: 1, AllowDowngrade: true, UpgradeType: 2}}
	return []question{
		{create, func(r kmsg.Response) int16 { return r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode }},
		{remove, func(r kmsg.Response) int16 { return r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode }},
		{grow, func(r kmsg.Response) int16 { return r.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode }},
		{elect, func(r kmsg.Response) int16 { return r.(*kmsg.ElectLeadersResponse).ErrorCode }},
		{move, func(r kmsg.Response) int16 { return r.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode }},
		{kmsg.NewPtrListPartitionReassignmentsRequest(), func(r kmsg.Response) int16 { return r.(*kmsg.ListPartitionReassignmentsResponse).ErrorCode }},
		{feature, func(r kmsg.Response) int16 { return r.(*kmsg.UpdateFeaturesResponse).ErrorCode }},
	}
}

// forBroker is what only the broker that is named answers.
func forBroker(id int32) []question {
	name, value := fmt.Sprint(id), "100"
	replace := kmsg.NewPtrAlterConfigsRequest()
	replace.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name,
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "log.flush.interval.messages", Value: &value}}}}
	change := kmsg.NewPtrIncrementalAlterConfigsRequest()
	change.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "background.threads", Value: &value}}}}
	describe := kmsg.NewPtrDescribeConfigsRequest()
	describe.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: name}}
	loggers := kmsg.NewPtrDescribeConfigsRequest()
	loggers.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: name}}
	return []question{
		{replace, func(r kmsg.Response) int16 { return r.(*kmsg.AlterConfigsResponse).Resources[0].ErrorCode }},
		{change, func(r kmsg.Response) int16 { return r.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode }},
		{describe, func(r kmsg.Response) int16 { return r.(*kmsg.DescribeConfigsResponse).Resources[0].ErrorCode }},
		{loggers, func(r kmsg.Response) int16 { return r.(*kmsg.DescribeConfigsResponse).Resources[0].ErrorCode }},
	}
}

// forLeader is about partition n of topic "each", which another broker leads.
func (w *twins) forLeader(leader, n int32) []question {
	w.t.Helper()
	fetch := kmsg.NewPtrFetchRequest()
	fetch.MaxBytes, fetch.MinBytes, fetch.ReplicaID, fetch.SessionEpoch = 1<<20, 1, -1, -1
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.PartitionMaxBytes = n, 1<<20
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "each", Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	fetched := w.ask(leader, fetch).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	if fetched.ErrorCode != 0 || len(fetched.RecordBatches) == 0 {
		w.t.Fatalf("the leader answers a Fetch with code %d and %d bytes", fetched.ErrorCode, len(fetched.RecordBatches))
	}
	var first kmsg.RecordBatch
	if err := first.ReadFrom(fetched.RecordBatches); err != nil {
		w.t.Fatal(err)
	}
	produce := kmsg.NewPtrProduceRequest()
	produce.Acks, produce.TimeoutMillis = -1, 10_000
	produce.Topics = []kmsg.ProduceRequestTopic{{Topic: "each", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: n, Records: fetched.RecordBatches[:12+first.Length]}}}}
	list := kmsg.NewPtrListOffsetsRequest()
	list.ReplicaID = -1
	list.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "each", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: n, Timestamp: -1, CurrentLeaderEpoch: -1}}}}
	cut := kmsg.NewPtrDeleteRecordsRequest()
	cut.TimeoutMillis = 10_000
	cut.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "each", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: n, Offset: 1}}}}
	epochs := kmsg.NewPtrOffsetForLeaderEpochRequest()
	epochs.ReplicaID = -2
	epochs.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "each", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{Partition: n, CurrentLeaderEpoch: -1}}}}
	producers := kmsg.NewPtrDescribeProducersRequest()
	producers.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: "each", Partitions: []int32{n}}}
	return []question{
		{fetch, func(r kmsg.Response) int16 { return r.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode }},
		{produce, func(r kmsg.Response) int16 { return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode }},
		{list, func(r kmsg.Response) int16 { return r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode }},
		{cut, func(r kmsg.Response) int16 { return r.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode }},
		{epochs, func(r kmsg.Response) int16 {
			return r.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0].ErrorCode
		}},
		{producers, func(r kmsg.Response) int16 {
			return r.(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ErrorCode
		}},
	}
}

func forGroup(group string) []question {
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.SessionTimeoutMillis, join.RebalanceTimeoutMillis, join.ProtocolType = group, 10_000, 10_000, "consumer"
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
	beat := kmsg.NewPtrHeartbeatRequest()
	beat.Group, beat.MemberID = group, "m"
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group = group
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "each", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}}}}
	fetch := kmsg.NewPtrOffsetFetchRequest()
	fetch.Groups = []kmsg.OffsetFetchRequestGroup{{Group: group}}
	describe := kmsg.NewPtrDescribeGroupsRequest()
	describe.Groups = []string{group}
	remove := kmsg.NewPtrDeleteGroupsRequest()
	remove.Groups = []string{group}
	inTxn := kmsg.NewPtrTxnOffsetCommitRequest()
	inTxn.TransactionalID, inTxn.Group, inTxn.Generation = "x", group, -1
	inTxn.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "each", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}}}
	return []question{
		{join, func(r kmsg.Response) int16 { return r.(*kmsg.JoinGroupResponse).ErrorCode }},
		{beat, func(r kmsg.Response) int16 { return r.(*kmsg.HeartbeatResponse).ErrorCode }},
		{commit, func(r kmsg.Response) int16 { return r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode }},
		{fetch, func(r kmsg.Response) int16 { return r.(*kmsg.OffsetFetchResponse).Groups[0].ErrorCode }},
		{describe, func(r kmsg.Response) int16 { return r.(*kmsg.DescribeGroupsResponse).Groups[0].ErrorCode }},
		{remove, func(r kmsg.Response) int16 { return r.(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode }},
		{inTxn, func(r kmsg.Response) int16 {
			return r.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
		}},
	}
}

func forTransaction(id string) []question {
	begin := kmsg.NewPtrInitProducerIDRequest()
	begin.TransactionalID, begin.TransactionTimeoutMillis, begin.ProducerID, begin.ProducerEpoch = &id, 10_000, -1, -1
	add := kmsg.NewPtrAddPartitionsToTxnRequest()
	add.TransactionalID, add.ProducerID = id, 1
	add.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "each", Partitions: []int32{0}}}
	offsets := kmsg.NewPtrAddOffsetsToTxnRequest()
	offsets.TransactionalID, offsets.ProducerID, offsets.Group = id, 1, "g"
	end := kmsg.NewPtrEndTxnRequest()
	end.TransactionalID, end.ProducerID = id, 1
	describe := kmsg.NewPtrDescribeTransactionsRequest()
	describe.TransactionalIDs = []string{id}
	return []question{
		{begin, func(r kmsg.Response) int16 { return r.(*kmsg.InitProducerIDResponse).ErrorCode }},
		{add, func(r kmsg.Response) int16 {
			return r.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode
		}},
		{offsets, func(r kmsg.Response) int16 { return r.(*kmsg.AddOffsetsToTxnResponse).ErrorCode }},
		{end, func(r kmsg.Response) int16 { return r.(*kmsg.EndTxnResponse).ErrorCode }},
		{describe, func(r kmsg.Response) int16 {
			return r.(*kmsg.DescribeTransactionsResponse).TransactionStates[0].ErrorCode
		}},
	}
}
