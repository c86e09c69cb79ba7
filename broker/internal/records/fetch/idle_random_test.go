package fetch

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/testkit/seedtest"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/producer"
)

// TestIdlePartitionsChangeNothing gives the same random events to a broker that skips idle partitions and to one that
// does not. They must send the same responses at the same steps, and know the same about their followers.
func TestIdlePartitionsChangeNothing(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 10, 2) {
		var skipping, visiting *world
		synctest.Test(t, func(t *testing.T) { skipping = runWorld(t, seed, false) })
		synctest.Test(t, func(t *testing.T) { visiting = runWorld(t, seed, true) })
		for i, got := range skipping.trace {
			if want := visiting.trace[i]; got != want {
				t.Fatalf("seed %d, after\n%s\ngot  %s\nwant %s", seed, strings.Join(skipping.trace[max(i-20, 0):i], "\n"), got, want)
			}
		}
		if skipping.visited >= visiting.visited {
			t.Errorf("seed %d: no partition was skipped", seed)
		}
	}
}

const worldPartitions = 4

// worldTopics are a topic with three replicas and one with a single replica.
var worldTopics = map[string][]int32{"r": {0, 1, 2}, "s": {0}}

type world struct {
	*leader
	random  *rand.Rand
	clients []*client
	epoch   int32
	trace   []string
	visited int
}

func runWorld(t *testing.T, seed uint64, visitsAll bool) *world {
	w := &world{leader: newLeader(t), random: rand.New(rand.NewPCG(seed, 0)), epoch: 1}
	w.visitsAll = visitsAll
	for topic, replicas := range worldTopics {
		w.elect(topic, 0, worldPartitions-1, 0, w.epoch, replicas...)
	}
	w.clients = []*client{w.newClient(12, 1), w.newClient(18, 2), w.newClient(10, consumerID), w.newClient(16, consumerID)}
	w.clients[3].request.IsolationLevel = 1
	for range 600 {
		topic, n := []string{"r", "r", "s"}[w.random.IntN(3)], w.random.Int32N(worldPartitions)
		switch choice := w.random.IntN(100); {
		case choice < 55:
			w.request(w.clients[w.random.IntN(len(w.clients))], topic, n)
		case choice < 70:
			time.Sleep(time.Duration(w.random.IntN(300)) * time.Millisecond)
			w.checkISRs()
		case choice < 97:
			w.changePartition(topic, n)
		default:
			w.changeTopic(topic, n)
		}
		synctest.Wait()
		w.receiveAll()
	}
	return w
}

func (w *world) note(format string, args ...any) {
	w.trace = append(w.trace, fmt.Sprintf(format, args...))
}

// request sends a client's next request, now and then with a change of one partition.
func (w *world) request(c *client, topic string, n int32) {
	if c.waits() {
		return
	}
	choice := w.random.IntN(40)
	switch {
	case choice == 0 || c.request.SessionEpoch == 0:
		c.request.SessionEpoch, c.request.Topics, c.request.ForgottenTopics = 0, nil, nil
		for i := range int32(2 * worldPartitions) {
			w.nameAtEnd(c, []string{"r", "s"}[i%2], i/2, 0)
		}
	case choice == 1:
		c.forget(topic, n)
	case choice < 8:
		w.nameAtEnd(c, topic, n, int64(choice/7))
	case choice == 8:
		c.request.ReplicaState.Epoch++ // the broker has registered again
	case choice == 9 && c.request.ReplicaID >= 0: // a request of the same follower outside its session
		late := w.newClient(12, c.request.ReplicaID)
		late.request.SessionEpoch = -1
		w.nameAtEnd(late, topic, n, 1)
		late.send(0).receive()
	}
	c.request.MaxBytes = []int32{1, 150, 1 << 20}[w.random.IntN(3)] // the small ones show the order of the session
	wait := []time.Duration{0, 200 * time.Millisecond}[w.random.IntN(2)]
	w.note("request %d of version %d: %+v, wait %v", choice, c.request.Version, c.request.Topics, wait)
	c.send(wait)
}

func (w *world) nameAtEnd(c *client, topic string, n int32, behind int64) {
	named := c.name(topic, n, 0)
	if p := w.partition(topic, n); p != nil && p.Log != nil {
		named.FetchOffset, named.LogStartOffset = max(p.Log.EndOffset()-behind, 0), p.Log.StartOffset()
		named.CurrentLeaderEpoch = []int32{p.LeaderEpoch(), replica.NoEpoch}[w.random.IntN(2)]
		named.HighWatermark = p.Log.HighWatermark()
	}
}

// receiveAll takes the responses that are ready. A client mostly moves on after records or an error.
func (w *world) receiveAll() {
	for _, c := range w.clients {
		resp := c.receive()
		if resp == nil {
			continue
		}
		w.visited += len(c.fetch.parts)
		resp.SessionID = min(resp.SessionID, 1) // it is random
		w.note("response of version %d: %+v", resp.Version, *resp)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if (len(p.RecordBatches) > 0 || p.ErrorCode != 0) && w.random.IntN(10) > 0 {
					w.nameAtEnd(c, topicOf(t), p.Partition, 0)
				}
			}
		}
	}
}

func topicOf(t kmsg.FetchResponseTopic) string {
	if t.Topic != "" {
		return t.Topic
	}
	return string(t.TopicID[:1])
}

// checkISRs notes what the leader knows of its followers, and accepts most of its proposals.
func (w *world) checkISRs() {
	w.checkFollowers()
	for n := range int32(worldPartitions) {
		if p := w.partition("r", n); p != nil {
			proposal := p.Proposal()
			w.note("r-%d: %+v, proposal %+v", n, p.Followers(), proposal)
			if proposal != nil && w.random.IntN(5) > 0 {
				p.SetISR(proposal.LeaderEpoch, proposal.PartitionEpoch+1, proposal.ISR)
			} else if proposal != nil {
				p.Withdraw(proposal)
			}
		}
	}
}

func (w *world) changePartition(topic string, n int32) {
	p, choice := w.partition(topic, n), w.random.IntN(20)
	w.note("change %d of %s-%d", choice, topic, n)
	replicas := worldTopics[topic]
	switch {
	case p == nil || p.Log == nil || p.CheckLeader() != nil:
		w.settle()
		w.epoch++
		w.Resume(logdir.TopicPartition{Topic: topic, Partition: n})
		w.elect(topic, n, n, 0, w.epoch, replicas...)
	case choice < 2:
		w.epoch++
		w.elect(topic, n, n, replicas[choice%len(replicas)], w.epoch, replicas...)
	case choice < 4:
		must(w.t, p.Log.MoveStart(p.Log.HighWatermark()))
		p.Log.WakeAll()
	case choice == 4:
		// It opens a transaction, unless the sequence number is rejected.
		w.note("%v", write(p, &batch.Producer{ID: p.Log.EndOffset()}))
	case choice < 9 && p.Log.LastStable() < p.Log.HighWatermark():
		_, err := p.Log.AppendMarker(producer.Marker{ProducerID: p.Log.LastStable(), Commit: choice%2 == 0}, p.LeaderEpoch())
		w.note("%v", err)
	default:
		must(w.t, write(p, nil))
	}
}

func (w *world) changeTopic(topic string, n int32) {
	t, choice := w.Catalog().ByName(topic), w.random.IntN(10)
	w.note("change %d of topic %s", choice, topic)
	switch {
	case t == nil:
	case w.denied != "":
		w.denied = ""
	case len(t.Overrides()) > 0:
		must(w.t, w.Configure(t, nil))
	case choice < 3:
		must(w.t, w.Configure(t, map[string]string{"gregor.read.enabled": "false"}))
	case choice < 5:
		must(w.t, w.Configure(t, map[string]string{"min.insync.replicas": "3"}))
	case choice < 7:
		w.denied = topic
	case choice < 9:
		w.settle()
		w.Suspend(logdir.TopicPartition{Topic: topic, Partition: n}, errors.New("suspended"))
	default:
		w.settle()
		w.Forget(t)
	}
}

// settle ends all waits before partitions are replaced. A request keeps the partitions that it has looked up, so its
// errors depend on when it has done that.
func (w *world) settle() {
	time.Sleep(200 * time.Millisecond)
	w.receiveAll()
}
