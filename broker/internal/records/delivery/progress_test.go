package delivery

import (
	"testing"

	"gregor/broker/internal/records/delivery/deliverystate"
)

func TestAStoredRoundWithAHashOpens(t *testing.T) {
	const pinned = `{"format":2,"leader_epoch":3,"cursor":{"floor":5},"round":{"step":{"rule":{"after_ms":1000},"end":9,` +
		`"mark":{"due":1700000001000,"offset":8}},"time":1700000002000,"target":"users","target_id":"AAAAAAAAAAAAAAAAAAAAAQ",` +
		`"partitions":1000,"aligned":false,"hash":"librdkafka","producer_id":7,"producer_epoch":2,"written":[1]}}`
	stored, err := decodeProgress(deliverystate.Value{Version: 1, State: []byte(pinned)})
	if err != nil {
		t.Fatal(err)
	}
	const crc32 = 0xcbf43926 // of the key
	if got := stored.Round.route(0, []byte("123456789")); got != crc32%1000 {
		t.Errorf("the key goes to partition %d", got)
	}
	if again, err := encodeProgress(stored.LeaderEpoch, stored.Cursor, stored.Round); err != nil || string(again) != pinned {
		t.Errorf("it is stored again as %s, %v", again, err)
	}
}
