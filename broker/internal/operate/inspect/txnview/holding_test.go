package txnview

import (
	"encoding/json"
	"strings"
	"testing"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/relay"
)

func TestFilteredAnswerProvesNoHangingTransaction(t *testing.T) {
	for answer, proves := range map[string]bool{
		`{"Searched":[0],"Partitions":1}`:                   false,
		`{"Searched":[0],"Partitions":1,"Unfiltered":true}`: true,
	} {
		replies := make([]relay.Reply[coordinatorAnswer], 1)
		if err := json.Unmarshal([]byte(answer), &replies[0].Value); err != nil {
			t.Fatal(err)
		}
		broker, user := search{ledHere: true}, search{}
		if broker.complete(broker.sum(replies)) != proves || !user.complete(user.sum(replies)) {
			t.Errorf("wrong verdict on %s", answer)
		}
	}
}

func TestRunningTransactionMayHoldEarlierRecordsAfterALostEnd(t *testing.T) {
	running := []coordinated{{ID: []byte("t"), State: txn.Ongoing, Partitions: []TopicPartition{{Topic: "out"}}}}
	for _, lostEnd := range []bool{false, true} {
		held, _ := join([]pin{{Partition: Partition{Topic: "out"}, LostEnd: lostEnd}}, running)
		if len(held) != 1 || strings.Contains(held[0].Text, lostEndCaveat) != lostEnd {
			t.Errorf("with lostEnd=%v, got %+v", lostEnd, held)
		}
	}
}
