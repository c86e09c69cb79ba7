package integration_test

import (
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/membership"
	"gregor/broker/internal/storage/metamove"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// TestLostEpochNode: /controller_epoch is written by hand, or deleted. The controller becomes the controller anew.
func TestLostEpochNode(t *testing.T) {
	for _, op := range []meta.Op{meta.DeleteOp(meta.ControllerEpochPath, meta.AnyVersion), meta.SetOp(meta.ControllerEpochPath, meta.EncodeEpoch(7), meta.AnyVersion)} {
		brokertest.Subtest(t, op.Kind().String(), func(t testing.TB) {
			b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
			b.Change(op)
			b.Until("a topic can be made", func() bool {
				r := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 1, 1))
				return kafkatest.Do[*kmsg.CreateTopicsResponse](b.Dial(), 7, r).Topics[0].ErrorCode == 0
			})
		})
	}
}

// Another broker removes a quota while this one has no session.
func TestRemovedQuotaWhileAway(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		path := "/config/clients/c"
		count := func() (n int) {
			brokertest.Part[*quota.Manager](b.Broker).All(func(quota.Entity, quota.Values) { n++ })
			return n
		}
		b.Change(meta.CreateOp(path, meta.EncodeConfig(map[string]string{"producer_byte_rate": "10"}), meta.Persistent), brokertest.ConfigNotification("clients/c"))
		b.Until("it is in force", func() bool { return count() == 1 })
		b.Change(meta.SetOp(path, meta.EncodeConfig(nil), meta.AnyVersion)) // the notification is as good as missed
		b.ExpireSession()
		b.Until("it is not", func() bool { return count() == 0 })
	})
}

// This broker's session has ended, and another process was started in its place and is the controller. It is left
// alone.
func TestReplacedBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Change(brokertest.ToolTopic("a", `"0":[0]`))
		b.Until("a topic is led", b.Shows("a", "0:0:0"))
		before := b.Controller().Epoch()
		b.ExpireSession()
		b.Change(brokertest.UnreachableBroker(0),
			meta.CreateOp(meta.ControllerPath, meta.ControllerNode{Broker: 0}.Encode(), meta.Ephemeral))
		err := b.HandleEvent(meta.ControllerPath)
		if err == nil || !strings.Contains(err.Error(), "another process has registered as broker 0") {
			t.Errorf("the error is %v", err)
		}
		data, _, err := b.Tree().Get(t.Context(), meta.ControllerEpochPath)
		if err != nil || string(data) != strconv.Itoa(int(before)) || b.Controller().Seated() {
			t.Errorf("the controller epoch is %s after %d, %v: this broker took the controller role of its successor", data, before, err)
		}
		if b.Topic("a").Partition(0).CheckLeader() == nil {
			t.Error("it leads on")
		}
		b.Change(meta.DeleteOp(meta.BrokerPath(0), meta.AnyVersion)) // the other has ended
		b.Until("the topic is led again", func() bool { return b.Topic("a").Partition(0).CheckLeader() == nil })
	})
}

// Somebody wrote this broker's registration badly. It is looked at once in a while, not without a pause.
func TestOwnRegistrationUnreadable(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Until("it is the controller", b.Controller().Seated)
		b.Change(meta.SetOp(meta.BrokerPath(b.NodeID()), []byte("{"), meta.AnyVersion))
		b.Events().Notify(meta.BrokerPath(b.NodeID()))
		for range 50 {
			asked := b.Events().Take()
			if len(asked) == 0 {
				return
			}
			for _, path := range asked {
				_ = b.HandleEvent(path) // run looks again after a second
			}
		}
		t.Error("each look asks for another at once")
	})
}

// A broker on a shared tree leaves word when one of its logs fails, as Kafka does of its directories.
func TestLostLogIsToldToTheController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		faults := faultfs.New(vfs.OS())
		b := brokertest.StartPaused(t, broker.Config{FS: faults}, t.TempDir())
		c := b.Dial()
		c.CreateTopic("a", 1)
		b.Reelect()
		for _, kind := range []faultfs.Kind{faultfs.Sync, faultfs.SyncAll} {
			faults.Add(faultfs.Rule{Kind: kind, Err: syscall.EIO})
		}
		if got := c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"})); got.ErrorCode != kerr.KafkaStorageError.Code {
			t.Fatalf("produced with code %d", got.ErrorCode)
		}
		waittest.For(t, func() bool { return slices.Contains(b.Events().Take(), membership.LogFailureEvent) })
		brokertest.Must(t, b.HandleEvent(membership.LogFailureEvent))
		data, _, err := b.Tree().Get(t.Context(), meta.LogDirEventPrefix+"0000000000")
		if want := `{"version":1,"broker":0,"event":1}`; err != nil || string(data) != want {
			t.Errorf("%s left, %v; want %s", data, err, want)
		}
		if err := b.HandleEvent(meta.LogDirEventsPath); err != nil { // the controller takes it away
			t.Fatal(err)
		}
		if left, err := b.Tree().Children(t.Context(), meta.LogDirEventsPath); err != nil || len(left) > 0 {
			t.Errorf("%v left, %v", left, err)
		}
		b.Kill() // a stop says that the log could not be written out
	})
}

// A topic of other brokers was deleted between this broker's first look at the tree and its registration, or while its
// session had ended. The controller that it finds then does not speak of it again.
func TestDeletedWhileAway(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		o := b.Dial().AsController()
		for _, name := range []string{"a", "b"} {
			kafkatest.WantCode(t, "tell", o.UpdateMetadata(8, name, [16]byte{name[0]}, kafkatest.PartitionState(0, brokertest.Neighbour, 3)), nil) // as it was read at the start
		}
		b.Controller().Resign()
		b.Change(meta.DeleteOp(meta.ControllerPath, meta.AnyVersion), meta.CreateOp(meta.ControllerPath, meta.ControllerNode{Broker: brokertest.Neighbour}.Encode(), meta.Ephemeral),
			brokertest.ToolTopic("b", `"0":[7]`))
		brokertest.Must(t, b.HandleEvent(meta.ControllerPath))
		if a, b := b.Topic("a"), b.Topic("b"); a != nil || b == nil {
			t.Errorf("the deleted topic is there: %v; the other: %v", a != nil, b != nil)
		}
	})
}

// A tool that has marked the tree as moved and found no broker is not missed by a broker that has just found no mark.
func TestRegisterWhileMoved(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for mark, text := range map[string]string{
			metamove.MovedPath:      "was moved to elsewhere",
			metamove.UnfinishedPath: "only a part of what was to be moved there from elsewhere",
		} {
			for marked := range 3 { // before the first check, before the second, not at all
				b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
				registration := meta.BrokerPath(b.NodeID())
				b.Change(meta.DeleteOp(registration, meta.AnyVersion))
				checks := 0
				b.Session.Intercept(func(c brokertest.Call) error {
					if c.Path == metamove.UnfinishedPath { // which each check reads first
						if checks++; checks == marked+1 {
							b.Change(meta.CreateOp(mark, []byte("elsewhere"), meta.Persistent))
						}
					}
					return nil
				})
				err := b.HandleEvent(registration)
				if marked == 2 && err != nil || marked < 2 && (err == nil || !strings.Contains(err.Error(), text)) {
					t.Errorf("%s, marked at check %d: %v", mark, marked, err)
				}
				if b.Exists(registration) != (marked == 2) {
					t.Errorf("%s, marked at check %d: registered is %v", mark, marked, marked != 2)
				}
			}
		}
	})
}

func TestDeletedBeforeTheControllerSeesTheBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		server := brokertest.NewZooKeeper(t)
		active := brokertest.StartPausedOn(t, server.Session(), broker.Config{}, t.TempDir())
		active.Dial().CreateTopic("a", 1)
		joined := startNode(t, server, 1, t.TempDir())
		if joined.Topic("a") == nil {
			t.Fatal("the new broker has not read the topic")
		}
		active.DeleteTopic("a")
		active.Until("the new broker has dropped the topic", func() bool { return joined.Topic("a") == nil })
	})
}
