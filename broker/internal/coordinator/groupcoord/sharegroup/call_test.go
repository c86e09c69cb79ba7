package sharegroup

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

func TestNewPartitionsStartAtZero(t *testing.T) {
	f := newFixture(t)
	f.settle("x", "a", "c")
	f.setTopic("a", 0, 3)
	f.setTopic("c", 0, 1)
	f.g.TopicsChanged()
	f.expect(f.heartbeat("x", 3), "epoch 4 in 5000ms; writes 11 12 14x 15; calls at 4: a2=0 c0=-1")
	f.finishCall(nil)
	f.expect(f.heartbeat("x", 4), "epoch 5 in 5000ms gets a[0 1 2] c[0]; writes 11 13x 12 14x")
}

func TestOneCallAtATime(t *testing.T) {
	f := newFixture(t)
	f.heartbeat("x", 0, "a")
	f.expect(f.heartbeat("y", 0, "b"), "epoch 3 in 50ms gets; writes 10y 11 13y 12 14y 15")
	f.expect(f.finishCall(nil), "writes 15; calls at 3: b0=-1")
}

func TestFailedInitializationBacksOff(t *testing.T) {
	f := newFixture(t)
	f.heartbeat("x", 0, "a", "b")
	f.expect(f.finishCall(kerr.CoordinatorNotAvailable, "a"), "writes 15")
	f.expect(f.listed(), "a[]+[0 1] b[0]+[]")
	for i, delay := range []time.Duration{250, 500, 1000, 1000} {
		f.expect(f.tick(delay*time.Millisecond-1), "not due")
		f.expect(f.tick(1), fmt.Sprintf("writes 11; calls at %d: a0=-1 a1=-1", 3+i))
		f.expect(f.finishCall(kerr.RequestTimedOut, "a"), "")
	}
	f.expect(f.heartbeat("x", 2), "epoch 6 in 5000ms gets b[0]; writes 13x 12 14x")

	f.setTopic("c", 0, 1)
	f.expect(f.heartbeat("x", 6, "c"), "epoch 7 in 5000ms gets; writes 10x 11 13x 12 14x 15; calls at 7: c0=-1")
}

func TestInitializationOvertakesALeftoverEpoch(t *testing.T) {
	f := newFixture(t)
	f.heartbeat("x", 0, "b")
	fenced := map[assignor.Partition]*kerr.Error{f.call.Initialize[0].Partition: kerr.FencedStateEpoch}
	f.g.CallDone(f.at(), f.call, Outcome{Failed: fenced, StateEpoch: 70})
	f.expect(f.tick(firstRetry), "writes 11; calls at 71: b0=-1")
}

func TestCallsGoOnAfterARestart(t *testing.T) {
	f := newFixture(t)
	f.heartbeat("x", 0, "a")
	f.restart()
	f.expect(f.finishCall(nil), "ignored")
	f.expect(f.tick(firstRetry), "writes 11; calls at 3: a0=-1 a1=-1")
	f.finishCall(nil)
	f.restart()
	f.expect(f.heartbeat("x", 2), "epoch 3 in 5000ms gets a[0 1]; writes 13x 12 14x")

	f.heartbeat("x", -1)
	f.apply(f.g.DeleteAllOffsets(f.at()))
	f.restart()
	delete(f.topics, "a") // the broker has not heard of the topic yet, so its partitions are unknown
	f.expect(f.tick(firstRetry), "")
	f.setTopic("a", 0, 2)
	f.expect(f.tick(firstRetry), "calls at 4: -a0 -a1")
	f.expect(f.finishCall(nil), "writes 15")
	f.expect(f.listed(), "")
}

func TestRecreatedTopic(t *testing.T) {
	f := newFixture(t)
	f.settle("x", "a")
	f.setTopic("a", 1, 1)
	f.expect(f.apply(f.g.RemoveTopic(f.at(), topicID{'a'})), "writes 15")
	f.expect(f.heartbeat("x", 3), "epoch 4 in 50ms gets; writes 11 13x 12 14x 15; calls at 4: a'0=-1")
	f.finishCall(nil)
	f.expect(f.heartbeat("x", 4), "epoch 5 in 5000ms gets a'[0]; writes 11 13x 12 14x")
	f.expect(f.listed(), "a'[0]+[]")
}

func TestTopicDeletedDuringItsCall(t *testing.T) {
	f := newFixture(t)
	f.heartbeat("x", 0, "a")
	delete(f.topics, "a")
	f.apply(f.g.RemoveTopic(f.at(), topicID{'a'}))
	f.expect(f.finishCall(kerr.UnknownTopicOrPartition, "a"), "")
	f.expect(f.listed(), "")
	f.expect(f.tick(time.Second), "not due")
}

func TestTopicThatIsUnknownForAWhileKeepsItsState(t *testing.T) {
	f := newFixture(t)
	f.settle("x", "a")
	delete(f.topics, "a")
	f.restart()
	f.expect(f.heartbeat("x", 3), "epoch 4 in 5000ms gets; writes 11 13x 12 14x")
	f.setTopic("a", 0, 2)
	f.g.TopicsChanged()
	f.expect(f.heartbeat("x", 4), "epoch 5 in 5000ms gets a[0 1]; writes 11 13x 12 14x")
}

func TestAlterOffsets(t *testing.T) {
	f := newFixture(t)
	f.expect(f.alter("a", nil), "")
	f.expect(f.alter("a", map[int32]int64{1: 7}), "writes 11 12 15; calls at 2: a1=7")
	f.expect(f.g.CheckIdle().Message, "COORDINATOR_LOAD_IN_PROGRESS")
	f.expect(f.heartbeat("x", 0, "a"), "COORDINATOR_LOAD_IN_PROGRESS")
	f.finishCall(nil)
	f.expect(f.heartbeat("x", 0, "a"), "epoch 3 in 50ms gets; writes 10x 11 13x 12 14x 15; calls at 3: a0=0")
	f.expect(f.g.CheckIdle().Message, "NON_EMPTY_GROUP")
	f.finishCall(nil)
	f.heartbeat("x", -1)

	// A failure must not make the partition look new, which would reset it.
	f.expect(f.alter("a", map[int32]int64{0: 3, 1: 4}), "writes 11 12; calls at 5: a0=3 a1=4")
	f.expect(f.finishCall(kerr.RequestTimedOut, "a"), "")
	f.expect(f.tick(firstRetry), "")
	f.expect(f.heartbeat("x", 0, "a"), "epoch 6 in 5000ms gets a[0 1]; writes 10x 11 13x 12 14x")
}

func TestDeleteOffsets(t *testing.T) {
	f := newFixture(t)
	f.settle("x", "a", "b")
	f.heartbeat("x", -1)
	f.expect(f.apply(f.g.DeleteOffsets(f.at(), [][16]byte{{'c'}})), "")
	f.expect(f.apply(f.g.DeleteOffsets(f.at(), [][16]byte{{'a'}})), "writes 15; calls at 4: -a0 -a1")
	f.expect(f.finishCall(kerr.RequestTimedOut, "a"), "")
	f.expect(f.listed(), "-a b[0]+[]")
	f.expect(f.tick(firstRetry), "calls at 4: -a0 -a1")

	// A member that wants the topic back waits for the deletion, and starts afresh.
	f.expect(f.heartbeat("x", 0, "a"), "epoch 5 in 5000ms gets; writes 10x 11 13x 12 14x 15")
	f.expect(f.finishCall(nil), "calls at 5: a0=-1 a1=-1")
	f.finishCall(nil)
	f.heartbeat("x", -1)

	delete(f.topics, "b")
	f.expect(f.apply(f.g.DeleteAllOffsets(f.at())), "writes 15; calls at 6: -a0 -a1 -b0")
	f.expect(fmt.Sprint(f.g.Deletable()), "false")
	f.expect(f.finishCall(nil), "writes 15")
	f.expect(fmt.Sprint(f.g.Deletable()), "true")
}

// Kafka lists a partition as both initializing and initialized while it alters its offset.
func TestReplayOfAnUnfinishedAlterByKafka(t *testing.T) {
	f := newFixture(t)
	topic := func(partitions ...int32) []grouprecord.ShareTopic {
		return []grouprecord.ShareTopic{{ID: topicID{'a'}, Name: "a", Partitions: partitions}}
	}
	key := grouprecord.Key{Type: grouprecord.SharePartitionsType, Group: "g"}
	f.log = append(f.log, key.Record(grouprecord.SharePartitions{Initializing: topic(1), Initialized: topic(1, 0)}))
	f.restart()
	f.expect(f.heartbeat("x", 0, "a"), "epoch 2 in 5000ms gets a[0 1]; writes 10x 11 13x 12 14x")
}

func TestDamagedRecordsChangeNothing(t *testing.T) {
	f := newFixture(t)
	f.settle("x", "a")
	before := durableState(f.g)
	for _, r := range f.log {
		key, _ := grouprecord.ParseKey(r.Key)
		if f.g.Replay(key, r.Value[:len(r.Value)-2]) == nil {
			t.Errorf("a truncated record of type %d was accepted", key.Type)
		}
	}
	f.expect(durableState(f.g), before)
}
