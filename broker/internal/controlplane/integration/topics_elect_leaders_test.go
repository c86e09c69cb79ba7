package integration_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// What leads need not be elected; what is not there says so. The texts are those of Kafka 4.4.0.
func TestElectLeaders(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir()).Dial()
		c.AutoCreate("led")
		for version := int16(0); version <= 2; version++ {
			all := kafkatest.Do[*kmsg.ElectLeadersResponse](c, version, kmsg.NewPtrElectLeadersRequest())
			if all.ErrorCode != 0 || len(all.Topics) != 1 || len(all.Topics[0].Partitions) != 0 {
				t.Errorf("v%d: all: %+v", version, all)
			}
			r := kmsg.NewPtrElectLeadersRequest()
			for _, name := range []string{"led", "not"} {
				in := kmsg.NewElectLeadersRequestTopic()
				in.Topic, in.Partitions = name, []int32{0, 7}
				r.Topics = append(r.Topics, in)
			}
			resp := kafkatest.Do[*kmsg.ElectLeadersResponse](c, version, r)
			led, not := resp.Topics[0].Partitions, resp.Topics[1].Partitions
			if led[0].ErrorCode != kerr.ElectionNotNeeded.Code || *led[0].ErrorMessage != "Leader election not needed for topic partition." ||
				led[1].ErrorCode != kerr.UnknownTopicOrPartition.Code || *led[1].ErrorMessage != "No such partition as led-7" ||
				not[0].ErrorCode != kerr.UnknownTopicOrPartition.Code || *not[0].ErrorMessage != "No such topic as not" {
				t.Errorf("v%d: %+v", version, resp)
			}
		}
		r := kmsg.NewPtrElectLeadersRequest()
		r.ElectionType = 5
		if resp := kafkatest.Do[*kmsg.ElectLeadersResponse](c, 2, r); resp.ErrorCode != kerr.InvalidRequest.Code {
			t.Errorf("election type 5: %+v", resp)
		}
	})
}

// Partitions that another live broker leads are neither offline nor to be elected, and who is not the controller does
// not answer.
func TestElsewhere(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), "gregor.metrics.listener", "127.0.0.1:0")
		c := b.Dial()
		b.AddNeighbour()
		there := []int32{brokertest.Neighbour}
		state := controller.Partition{Leader: brokertest.Neighbour, LeaderEpoch: 3, Replicas: there, ISR: there}
		b.Apply(replica.UpdateOf(&controller.Topic{Name: "moved", Partitions: []controller.Partition{state}}))
		kafkatest.WantCode(t, "election", elect(c, "moved", 0), kerr.ElectionNotNeeded)
		text := "\n" + b.Scrape()
		for _, want := range []string{"partitions 0", "partitions_led 0", "partitions_offline 0", "cluster_partitions_leaderless 0", "cluster_brokers 2", "active_controller 1"} {
			if !strings.Contains(text, "\ngregor_"+want+"\n") {
				t.Errorf("no gregor_%s in%s", want, text)
			}
		}
		b.Controller().Resign()
		if resp := kafkatest.Do[*kmsg.ElectLeadersResponse](c, 2, kmsg.NewPtrElectLeadersRequest()); resp.ErrorCode != kerr.NotController.Code {
			t.Errorf("election on another broker than the controller: %+v", resp)
		}
		if resp := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c, 0, kmsg.NewPtrAlterPartitionAssignmentsRequest()); resp.ErrorCode != kerr.NotController.Code {
			t.Errorf("reassignment on another broker than the controller: %+v", resp)
		}
		if resp := kafkatest.Do[*kmsg.ListPartitionReassignmentsResponse](c, 0, kmsg.NewPtrListPartitionReassignmentsRequest()); resp.ErrorCode != kerr.NotController.Code {
			t.Errorf("list on another broker than the controller: %+v", resp)
		}
	})
}

// elect asks for an election in partition 0 of a topic.
func elect(c *kafkatest.Client, topic string, kind int8) int16 {
	r := kmsg.NewPtrElectLeadersRequest()
	r.ElectionType, r.Topics = kind, []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	return kafkatest.Do[*kmsg.ElectLeadersResponse](c, 2, r).Topics[0].Partitions[0].ErrorCode
}

// No other replica can lead a partition that is offline.
func TestElectOffline(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		faults := faultfs.New(vfs.OS())
		b := brokertest.StartControlled(t, broker.Config{FS: faults}, t.TempDir())
		faults.Add(faultfs.Rule{Kind: faultfs.MkdirAll, Path: "a-0", Err: syscall.EIO})
		o := b.Dial().AsController()
		kafkatest.WantCode(t, "lead", o.LeaderAndISR(7, "a", [16]byte{1}, kafkatest.SoleReplica(0, 0, 0)), kerr.KafkaStorageError)
		kafkatest.WantCode(t, "preferred", elect(o.Client, "a", 0), kerr.PreferredLeaderNotAvailable)
		kafkatest.WantCode(t, "unclean", elect(o.Client, "a", 1), kerr.EligibleLeadersNotAvailable)
	})
}
