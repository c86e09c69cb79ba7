package txnview

import (
	"encoding/json"
	"strings"
	"testing"

	"gregor/broker/internal/coordinator/txncoord"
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

func TestUncertainTransactionHangsOnlyOnceItIsDecided(t *testing.T) {
	running := []coordinated{{ID: []byte("t"), State: txn.Ongoing, Partitions: []TopicPartition{{Topic: "out"}}}}
	for doubt, want := range map[txncoord.Doubt]Status{
		txncoord.NoDoubt: Open, txncoord.MayBeRunning: Open, txncoord.Decided: Hanging,
	} {
		held, _ := join([]pin{{Partition: Partition{Topic: "out"}, Doubt: doubt}}, running)
		if len(held) != 1 || held[0].Status != want || held[0].Overdue() != (doubt != txncoord.NoDoubt) {
			t.Fatalf("with doubt %d, got %+v", doubt, held)
		}
		advice := held[0].Text + string(held[0].Command)
		if strings.Contains(advice, "--start-offset") != (want == Hanging) || !strings.Contains(advice, `"t"`) {
			t.Errorf("with doubt %d, the advice is: %s", doubt, advice)
		}
	}
}
