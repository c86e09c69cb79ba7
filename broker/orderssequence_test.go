package broker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/kafkatest"
	"gregor/broker/meta"
	"gregor/log/batch"
)

// TestToldBeforeLed: a broker that is new hears of its own partition by UpdateMetadata first, as Kafka's controllers do too.
func TestToldBeforeLed(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	o, c := b.boss(), b.dial()
	id := [16]byte{1}
	wantCode(t, "tell", o.tell(8, "a", id, toldOf(0, 0, 0)), nil)
	wantCode(t, "lead", o.lead(7, "a", id, alone(0, 0, 0)), nil)
	if got := c.TopicMetadata("a"); got != "0:0:0" {
		t.Errorf("clients are told %s", got)
	}
}

// TestStopSparesOlderTopic: as TestDeletionSparesOlderTopic, by orders.
func TestStopSparesOlderTopic(t *testing.T) {
	dir := t.TempDir()
	b := startShared(t, Config{}, dir)
	wantCode(t, "lead", b.boss().lead(7, "a", [16]byte{1}, alone(0, 0, 0)), nil)
	wantCode(t, "produce", b.dial().Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"})).ErrorCode, nil)
	b.stopClean()
	for _, toldFirst := range []bool{false, true} {
		b = startShared(t, Config{}, dir)
		o := b.boss()
		id := [16]byte{2}
		wantCode(t, "lead the next", o.lead(7, "a", id, alone(0, 0, 0)), kerr.InconsistentTopicID)
		if toldFirst {
			wantCode(t, "forget", o.tell(8, "a", id, toldOf(0, leaderDeleting, epochDeleting)), nil)
		}
		wantCode(t, "remove", o.stop(4, "a", 0, epochDeleting, true), nil)
		if _, err := os.Stat(filepath.Join(dir, "a-0")); err != nil {
			t.Errorf("told first: %v: the older topic went with it: %v", toldFirst, err)
		}
		b.stopClean()
	}
}

// TestDeletedWhileAway: a topic of other brokers was deleted between this broker's first look at the tree and its registration, or while its session had
// ended. The controller that it finds then does not speak of it again.
func TestDeletedWhileAway(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	s := newSteward(b.Broker, localShared{b.tree})
	t.Cleanup(s.close)
	o := b.boss()
	for _, name := range []string{"a", "b"} {
		wantCode(t, "tell", o.tell(8, name, [16]byte{name[0]}, toldOf(0, neighbour, 3)), nil) // as it was read at the start
	}
	b.control.Resign()
	b.change(meta.DeleteOp(meta.ControllerPath, meta.AnyVersion), meta.CreateOp(meta.ControllerPath, meta.ControllerNode{Broker: neighbour}.Encode(), meta.Ephemeral),
		madeByTool("b", `"0":[7]`))
	if err := s.lookAt(meta.ControllerPath); err != nil {
		t.Fatal(err)
	}
	if a, b := b.catalog.ByName("a"), b.catalog.ByName("b"); a != nil || b == nil {
		t.Errorf("the deleted topic is there: %v; the other: %v", a != nil, b != nil)
	}
}
