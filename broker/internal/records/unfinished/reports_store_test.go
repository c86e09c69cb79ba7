package unfinished

import (
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/replication/replica"
)

func TestStoredBytes(t *testing.T) {
	key := subscription{&replica.Topic{Name: "orders", ID: [16]byte{1}}, "billing"}.reportKey()
	const want = `[{"group":"billing","topic":"orders","topic_id":"AQAAAAAAAAAAAAAAAAAAAA","records":3,"latest_ms":9}`
	if got := string(encodeReports([]report{{key, 3, 9}})); got != want+"]" || reportsPath(2) != "/gregor/unread-losses/2" {
		t.Errorf("%s holds %s", reportsPath(2), got)
	}
	many := append(slices.Repeat([]report{{key, 1, 1}}, 1000), report{key, 3, 9})
	if got := string(encodeReports(many)); len(got) > maxStoredBytes || !strings.HasPrefix(got, want) {
		t.Errorf("%d bytes begin with %.120s", len(got), got)
	}
}
