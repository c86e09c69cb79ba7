package backlog

import (
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/replication/replica"
)

func TestStoredBytes(t *testing.T) {
	key := subscription{&replica.Topic{Name: "orders", ID: [16]byte{1}}, "billing"}.lossKey()
	const want = `[{"group":"billing","topic":"orders","topic_id":"AQAAAAAAAAAAAAAAAAAAAA","records":3,"latest_ms":9}`
	if got := string(encodeLosses([]loss{{key, 3, 9}})); got != want+"]" || lossesPath(2) != "/gregor/unread-losses/2" {
		t.Errorf("%s holds %s", lossesPath(2), got)
	}
	many := append(slices.Repeat([]loss{{key, 1, 1}}, 1000), loss{key, 3, 9})
	if got := string(encodeLosses(many)); len(got) > maxStoredBytes || !strings.HasPrefix(got, want) {
		t.Errorf("%d bytes begin with %.120s", len(got), got)
	}
}
