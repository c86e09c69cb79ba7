package txnview

import (
	"encoding/json"
	"testing"

	"gregor/broker/internal/core/relay"
)

func TestOlderCoordinatorProvesNoHangingTransaction(t *testing.T) {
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
