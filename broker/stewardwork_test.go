package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/broker/controller"
	"gregor/broker/internal/kafkatest"
	"gregor/broker/meta"
	"gregor/broker/quota"
)

// steers begins the work of a steward on a tree that the test changes too. Its goroutine does not run: see until.
func (b *testBroker) steers(tree meta.Tree) *steward {
	b.t.Helper()
	b.control = b.controlOn(tree)
	b.change(meta.DeleteOp(meta.BrokerPath(b.nodeID), meta.AnyVersion), meta.DeleteOp(meta.ControllerPath, meta.AnyVersion))
	b.steward = newSteward(b.Broker, localShared{tree})
	b.t.Cleanup(b.steward.close)
	if err := b.steward.begin(b.t.Context()); err != nil {
		b.t.Fatal(err)
	}
	return b.steward
}

// controlOn is a controller on a tree that others change too, without a seat.
func (b *testBroker) controlOn(tree meta.Tree) *controller.Controller {
	b.t.Helper()
	conf := b.controllerConfig(b.dir)
	conf.Shared = true
	for { // it may fail by design
		c, err := controller.Open(b.t.Context(), tree, conf)
		if err == nil {
			return c
		}
		if !errors.Is(err, context.DeadlineExceeded) {
			b.t.Fatal(err)
		}
	}
}

// until has the steward look at what it is told of, and again at what fails, until something is so.
func (s *steward) until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	var last error
	defer func() {
		if t.Failed() {
			t.Logf("waited until %s; the last error was %v", what, last)
		}
	}()
	kafkatest.WaitFor(t, func() bool {
		for _, path := range s.asked() {
			if err := s.lookAt(path); err != nil {
				last = err
				s.look(path)
			}
		}
		return ok()
	})
}

// change is what others do to the tree.
func (b *testBroker) change(ops ...meta.Op) {
	b.t.Helper()
	if err := b.tree.Multi(b.t.Context(), ops...); err != nil {
		b.t.Fatal(err)
	}
}

// madeByTool is a topic as Kafka's tools before 2.8 write it.
func madeByTool(name, replicas string) meta.Op {
	return meta.CreateOp(meta.TopicPath(name), []byte(`{"version":1,"partitions":{`+replicas+`}}`), meta.Persistent)
}

// changed tells of another configuration.
func changed(entity string) meta.Op {
	return meta.SequentialOp(meta.ConfigChangePrefix, meta.ConfigChange{Entity: entity}.Encode())
}

// has says how clients see a topic.
func (b *testBroker) has(topic, state string) func() bool {
	return func() bool { return b.dial().TopicMetadata(topic) == state }
}

// withNeighbour is a controller with another broker beside it.
func withNeighbour(t *testing.T) (here, there *testBroker, s *steward) {
	here, there = startShared(t, Config{}, t.TempDir()), startShared(t, Config{}, t.TempDir(), "broker.id", strconv.Itoa(neighbour))
	here.registers(there)
	return here, there, here.steers(here.tree)
}

// TestMendedTopicIsLed: the configuration of a topic could not be read while its broker came back. The topic has a leader when it can.
func TestMendedTopicIsLed(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	s := b.steers(b.tree)
	b.change(madeByTool("a", `"0":[0]`), meta.CreateOp(meta.TopicConfigPath("a"), meta.EncodeConfig(nil), meta.Persistent))
	s.until(t, "it is led", b.has("a", "0:0:0"))
	state := meta.PartitionState{ControllerEpoch: 1, Leader: -1, LeaderEpoch: 1, ISR: []int32{0}} // by another controller, when this broker had left
	b.change(meta.SetOp(meta.PartitionStatePath("a", 0), state.Encode(), meta.AnyVersion), meta.SetOp(meta.TopicConfigPath("a"), []byte("{"), meta.AnyVersion))
	b.control.Resign()
	s.look(meta.ControllerPath)
	s.until(t, "the seat is taken again", b.control.Seated)
	b.change(meta.SetOp(meta.TopicConfigPath("a"), meta.EncodeConfig(nil), meta.AnyVersion), changed("topics/a"))
	s.until(t, "it is led again", b.has("a", "0:2:0"))
}

// TestMendedConfigOfTopic: a tool wrote the configuration of a new topic badly, and mends it.
func TestMendedConfigOfTopic(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	s := b.steers(b.tree)
	b.change(meta.CreateOp(meta.TopicConfigPath("a"), []byte("{"), meta.Persistent), madeByTool("a", `"0":[0]`))
	s.until(t, "it was looked at", func() bool { return s.knows("a") })
	b.change(meta.SetOp(meta.TopicConfigPath("a"), meta.EncodeConfig(nil), meta.AnyVersion), changed("topics/a"))
	s.until(t, "it is led", b.has("a", "0:0:0"))
}

// knows says whether a topic is watched.
func (s *steward) knows(topic string) bool {
	s.b.admin.Lock()
	defer s.b.admin.Unlock()
	return s.seat != nil && s.seat.known[topic] != nil
}

// TestMendedConfigElsewhere: a broker that is not the controller is told to lead a topic whose configuration cannot be read. It does, and deletes nothing by it.
func TestMendedConfigElsewhere(t *testing.T) {
	_, there, s := withNeighbour(t)
	there.change(meta.CreateOp(meta.TopicConfigPath("a"), []byte("{"), meta.Persistent)) // the two have trees of their own here
	s.until(t, "the neighbour lives", func() bool { return s.b.cluster.Snapshot().IsLive(neighbour) })
	if err := s.tree.Multi(t.Context(), madeByTool("a", `"0":[7]`)); err != nil {
		t.Fatal(err)
	}
	s.until(t, "it is led", there.has("a", "7:0:0"))
	if policy, set := there.catalog.ByName("a").Overrides()["cleanup.policy"]; !set || policy != "" {
		t.Errorf("its policy is %q, set: %v", policy, set)
	}
}

// TestNewSeatLeads: the controller before made a topic on another broker, and was gone before it told that.
func TestNewSeatLeads(t *testing.T) {
	here, there, s := withNeighbour(t)
	state := meta.PartitionState{ControllerEpoch: 1, Leader: neighbour, ISR: []int32{neighbour}}
	here.change(madeByTool("a", `"0":[7]`), meta.CreateOp(meta.PartitionsPath("a"), nil, meta.Persistent), meta.CreateOp(meta.PartitionPath("a", 0), nil, meta.Persistent),
		meta.CreateOp(meta.PartitionStatePath("a", 0), state.Encode(), meta.Persistent))
	here.control.Resign()
	s.look(meta.ControllerPath)
	s.until(t, "it is led", there.has("a", "7:0:0"))
}

// TestNobodyFollows: a topic has replicas on the controller and on another broker. What does not follow is not in sync: it could lead later with an empty log.
func TestNobodyFollows(t *testing.T) {
	here, _, s := withNeighbour(t)
	here.change(madeByTool("a", `"0":[7,0]`), madeByTool("b", `"0":[0,7]`))
	isr := func(topic string) string {
		topics, err := here.control.LoadTopics(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		p := &topics[0].Partitions[0]
		return fmt.Sprint(p.Leader, p.ISR)
	}
	s.until(t, "the leaders are alone", func() bool { return isr("a") == "7 [7]" && isr("b") == "0 [0]" })
	here.change(meta.DeleteOp(meta.BrokerPath(neighbour), meta.AnyVersion))
	s.until(t, "nobody leads without the other", func() bool { return isr("a") == "-1 [7]" && isr("b") == "0 [0]" })
}

// TestBouncedBrokerBeginsEpoch: a broker was killed and is back before the controller looked. Its leader epochs grow all the same (KIP-320).
func TestBouncedBrokerBeginsEpoch(t *testing.T) {
	here, there, s := withNeighbour(t)
	here.change(madeByTool("a", `"0":[7]`))
	s.until(t, "it is led", there.has("a", "7:0:0"))
	own := meta.BrokerPath(neighbour)
	here.change(meta.DeleteOp(own, meta.AnyVersion), meta.CreateOp(own, there.node().Encode(), meta.Ephemeral))
	s.until(t, "it is led under another epoch", there.has("a", "7:2:0"))
}

// TestBrokerMoves: a broker that stays registered has another address, as when its listeners are changed. All are told.
func TestBrokerMoves(t *testing.T) {
	here, there, s := withNeighbour(t)
	for i, id := range []int32{neighbour, 0, neighbour} {
		node, name := there.node(), fmt.Sprint("NEW", i)
		node.Endpoints = append(node.Endpoints, meta.Endpoint{Listener: name, Protocol: "PLAINTEXT", Host: "new", Port: 1})
		here.change(meta.SetOp(meta.BrokerPath(id), node.Encode(), meta.AnyVersion))
		for _, b := range []*testBroker{here, there} {
			s.until(t, "all know where it is", func() bool {
				v := b.cluster.Snapshot()
				i, ok := v.Find(id)
				return ok && v.Brokers[i].Endpoint(name) != nil
			})
		}
	}
}

// TestLostEpochNode: /controller_epoch is written by hand, or deleted. The controller takes the seat anew.
func TestLostEpochNode(t *testing.T) {
	for _, op := range []meta.Op{meta.DeleteOp(meta.ControllerEpochPath, meta.AnyVersion), meta.SetOp(meta.ControllerEpochPath, meta.EncodeEpoch(7), meta.AnyVersion)} {
		t.Run(op.Kind().String(), func(t *testing.T) {
			b := startShared(t, Config{}, t.TempDir())
			s := b.steers(b.tree)
			b.change(op)
			s.until(t, "a topic can be made", func() bool {
				res, err := b.createTopics(t.Context(), []controller.NewTopic{{Name: "a", Partitions: 1, Replication: 1}}, false)
				return err == nil && res[0].Err == nil
			})
		})
	}
}

// TestRemovedQuotaWhileAway: another broker removes a quota while this one has no session.
func TestRemovedQuotaWhileAway(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	s := b.steers(b.tree)
	path := "/config/clients/c"
	count := func() (n int) {
		b.quotas.All(func(quota.Entity, quota.Values) { n++ })
		return n
	}
	b.change(meta.CreateOp(path, meta.EncodeConfig(map[string]string{"producer_byte_rate": "10"}), meta.Persistent), changed("clients/c"))
	s.until(t, "it is in force", func() bool { return count() == 1 })
	b.change(meta.SetOp(path, meta.EncodeConfig(nil), meta.AnyVersion)) // the notification is as good as missed
	s.beginAgain()
	s.until(t, "it is not", func() bool { return count() == 0 })
}

// hasty lets somebody else change the tree just before a change of a node.
type hasty struct {
	meta.Tree
	path string
	then func()
}

func (h *hasty) Multi(ctx context.Context, ops ...meta.Op) error {
	if h.path != "" && slices.ContainsFunc(ops, func(o meta.Op) bool { return o.Path() == h.path }) {
		h.path = ""
		h.then()
	}
	return h.Tree.Multi(ctx, ops...)
}

// TestGrownWhileIdentified: an old tool adds partitions to a topic while the controller writes its id.
func TestGrownWhileIdentified(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	tree := &hasty{Tree: b.tree}
	s := b.steers(tree)
	tree.path, tree.then = meta.TopicPath("a"), func() {
		b.change(meta.SetOp(meta.TopicPath("a"), []byte(`{"version":1,"partitions":{"0":[0],"1":[0]}}`), meta.AnyVersion))
	}
	b.change(madeByTool("a", `"0":[0]`))
	s.until(t, "both partitions are led", b.has("a", "0:0:0 0:0:0"))
}

// strangers is a tree in which all nodes are of other sessions.
type strangers struct{ sharedTree }

func (strangers) Owns(context.Context, string) (bool, error) { return false, nil }

// TestReplacedBroker: this broker's session has ended, and another process was started in its place and is the controller. It is left alone.
func TestReplacedBroker(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	s := b.steers(b.tree)
	b.change(madeByTool("a", `"0":[0]`))
	s.until(t, "a topic is led", b.has("a", "0:0:0"))
	s.tree = strangers{s.tree}
	before := b.control.Epoch()
	s.beginAgain()
	err := s.lookAt(meta.ControllerPath)
	if err == nil || !strings.Contains(err.Error(), "another process has registered as broker 0") {
		t.Errorf("the error is %v", err)
	}
	data, _, err := b.tree.Get(t.Context(), meta.ControllerEpochPath)
	if err != nil || string(data) != strconv.Itoa(int(before)) || b.control.Seated() {
		t.Errorf("the controller epoch is %s after %d, %v: this broker took the seat of its successor", data, before, err)
	}
	if (b.catalog.ByName("a").Partitions())[0].CheckLeader() == nil {
		t.Error("it leads on")
	}
	s.tree = localShared{b.tree}
	b.change(meta.DeleteOp(meta.BrokerPath(0), meta.AnyVersion)) // the other has ended
	s.until(t, "the topic is led again", func() bool { return (b.catalog.ByName("a").Partitions())[0].CheckLeader() == nil })
}

// unborn is a tree in which a node ends after it was read.
type unborn struct {
	sharedTree
	path string
}

func (u unborn) Born(ctx context.Context, path string) (int64, error) {
	if path == u.path {
		return 0, meta.ErrNoNode
	}
	return u.sharedTree.Born(ctx, path)
}

// TestSessionEndsDuringLook: this broker's registration ends while it reads, as the controller, who lives. What it leads stays led.
func TestSessionEndsDuringLook(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	b.dial().CreateTopic("a", 1)
	s := b.steers(b.tree)
	s.tree = unborn{s.tree, meta.BrokerPath(b.nodeID)}
	if err := s.followBrokers(t.Context()); err == nil {
		t.Error("it went on")
	}
	topics, err := b.control.LoadTopics(t.Context(), "a")
	if err != nil || topics[0].Partitions[0].Leader != b.nodeID {
		t.Errorf("%+v, %v", topics, err)
	}
}

// TestOwnRegistrationUnreadable: somebody wrote this broker's registration badly. It is looked at once in a while, not without a pause.
func TestOwnRegistrationUnreadable(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	s := b.steers(b.tree)
	s.until(t, "it is the controller", func() bool { return s.seat != nil })
	b.change(meta.SetOp(meta.BrokerPath(b.nodeID), []byte("{"), meta.AnyVersion))
	s.look(meta.BrokerPath(b.nodeID))
	for range 50 {
		asked := s.asked()
		if len(asked) == 0 {
			return
		}
		for _, path := range asked {
			_ = s.lookAt(path) // run looks again after a second
		}
	}
	t.Error("each look asks for another at once")
}
