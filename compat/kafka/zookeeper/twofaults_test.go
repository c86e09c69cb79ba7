package zookeeper

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/peer"
	"gregor/internal/meta"
)

// busy are two gregors under load.
type busy struct {
	*twins
	loads   [3]*load // by the broker that leads all of the topic; none of 0
	deals   [3]*deals
	readers [3]*reader // by the broker that coordinates
	rounds  int
	stale   chan int16 // what a controller that stood still answered
}

// TestTwoFaults: each of two gregors is killed, stopped and stands still while it is the controller, then both go at once, under load: the other takes the
// seat and goes on with what it has, and when both are there again, all does. No acknowledged record is lost, transactions are whole.
func TestTwoFaults(t *testing.T) {
	long.Only(t)
	w := &busy{twins: startTwins(t, peer.ZooKeeper(t)+"/faults", 4*time.Second)}
	w.create("both", 1, 2)
	for _, id := range []int32{1, 2} {
		w.create(ledBy(id), id, id)
		w.leaders(ledBy(id), id, id)
	}
	w.leaders("both", 1, 2)
	for _, id := range []int32{1, 2} {
		w.loads[id] = startLoad(t, w.broker(id).Addr(), ledBy(id), 2)
		w.deals[id] = startDeals(t, w.seeds(), w.coordinated(1, id))
		w.readers[id] = startReader(t, w.seeds(), w.coordinated(0, id))
	}
	w.flows("at first", 1, 2)

	w.away("kill -9 of the controller", func(id int32) { w.broker(id).Kill(t) }, func(id int32) { w.broker(id).Up(t) })
	w.away("kill -9 of the controller, the other one", func(id int32) { w.broker(id).Kill(t) }, func(id int32) { w.broker(id).Up(t) })
	w.away("stop of the controller", w.stop, func(id int32) { w.broker(id).Up(t) })
	w.away("the controller stands still beyond its session", w.freeze, w.thaw)
	w.away("the controller has no ZooKeeper beyond its session", w.cut, w.mend)
	w.together("kill -9 of both", func(*testing.T, int32) {}, func(ids ...int32) {
		for _, id := range ids {
			w.broker(id).Kill(t)
		}
		slices.Reverse(ids)
		for _, id := range ids {
			w.broker(id).Up(t)
		}
	})
	w.together("restart of both", func(t *testing.T, id int32) {
		w.broker(id).Stop(t)
		w.broker(id).Up(t)
	}, func(...int32) {})
	w.settled()
}

// ledBy is the topic that a broker leads all of.
func ledBy(id int32) string { return fmt.Sprint("led-by-", id) }

// flows waits until each kind of client has gone on since now: all that needs these brokers only.
func (w *busy) flows(when string, ids ...int32) {
	w.t.Helper()
	type moving struct {
		what  string
		count func() int
	}
	var all []moving
	for _, id := range ids {
		all = append(all, moving{"the producer to " + ledBy(id), w.loads[id].acknowledged})
		if len(ids) == 2 {
			all = append(all, moving{fmt.Sprint("transactions of ", id), w.deals[id].count}, moving{fmt.Sprint("the group of ", id), w.readers[id].count})
		}
	}
	for _, m := range all {
		from := m.count()
		poll.For(w.t, fmt.Sprintf("%s: %s", when, m.what), func(context.Context) error {
			if now := m.count(); now < from+5 {
				return fmt.Errorf("%d came through since %d", now-from, from)
			}
			return nil
		})
	}
}

// away has the controller go and come again.
func (w *busy) away(what string, leave, comeBack func(id int32)) {
	w.t.Helper()
	id, epoch := w.seat()
	other := 3 - id
	before := w.state(ledBy(id), 0)
	w.rounds++
	w.create(w.name("doomed"), 1, 2, 1, 2)
	w.leaders(w.name("doomed"), 1, 2, 1, 2)
	began := time.Now()
	leave(id)
	poll.For(w.t, what+": the other has the seat", func(context.Context) error {
		if holder, now := w.seat(); holder != other || now != epoch+1 {
			return fmt.Errorf("broker %d, with epoch %d after %d", holder, now, epoch)
		}
		return nil
	})
	taken := time.Since(began)
	w.leadersAt(w.broker(other).Addr(), ledBy(id), -1, -1)
	w.leadersAt(w.broker(other).Addr(), ledBy(other), other, other)
	w.leaderless(other, ledBy(id))
	w.flows(what+", while it is away", other)
	w.changes(other)
	began = time.Now()
	comeBack(id)
	w.controller(other)
	w.leaders(ledBy(id), id, id)
	w.leaders("both", 1, 2)
	back := time.Since(began)
	w.changed(other)
	w.flows(what+", when it is back", 1, 2)
	after := w.state(ledBy(id), 0)
	if after.Leader != id || after.LeaderEpoch <= before.LeaderEpoch || after.ControllerEpoch != epoch+1 {
		w.t.Errorf("%s: state before %+v, after %+v, of controller epoch %d", what, before, after, epoch+1)
	}
	w.t.Logf("%s (%d): the other had the seat after %v; back and in its place after %v", what, id, taken.Round(time.Millisecond), back.Round(time.Millisecond))
}

// name is one of this round.
func (w *busy) name(kind string) string { return fmt.Sprint(kind, "-", w.rounds) }

// changes are made while one broker is away: topics are made, grow and go, settings change.
func (w *busy) changes(other int32) {
	w.t.Helper()
	w.broker(other).Create(w.t, 3, nil, w.name("made"))
	w.leadersAt(w.broker(other).Addr(), w.name("made"), other, other, other)
	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.TimeoutMillis = 10_000
	grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: w.name("made"), Count: 4}}
	if res := w.ask(other, grow).(*kmsg.CreatePartitionsResponse).Topics[0]; res.ErrorCode != 0 {
		w.t.Errorf("a fourth partition: %+v", res)
	}
	remove := kmsg.NewPtrDeleteTopicsRequest()
	remove.TimeoutMillis = 1000
	doomed := w.name("doomed")
	remove.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &doomed}}
	if res := w.ask(other, remove).(*kmsg.DeleteTopicsResponse).Topics[0]; res.ErrorCode != 0 && res.ErrorCode != kerr.RequestTimedOut.Code {
		w.t.Errorf("deletion of a topic of both: %+v", res)
	}
	w.alter(other, kmsg.ConfigResourceTypeTopic, ledBy(3-other), "max.message.bytes", fmt.Sprint(2_000_000+w.rounds))
	w.alter(other, kmsg.ConfigResourceTypeBroker, "", "log.segment.bytes", fmt.Sprint(200_000_000+w.rounds))
}

// changed: the broker that was away has followed.
func (w *busy) changed(other int32) {
	w.t.Helper()
	w.leaders(w.name("made"), other, other, other, other)
	w.gone(w.name("doomed"))
	w.create(w.name("doomed"), 2, 1)
	w.leaders(w.name("doomed"), 2, 1)
	w.have[w.name("doomed")] = 0
	w.use(w.name("doomed"))
	w.directories(w.name("doomed"))
	w.described(3-other, kmsg.ConfigResourceTypeTopic, ledBy(3-other), "max.message.bytes", fmt.Sprint(2_000_000+w.rounds))
	w.described(3-other, kmsg.ConfigResourceTypeBroker, fmt.Sprint(3-other), "log.segment.bytes", fmt.Sprint(200_000_000+w.rounds))
}

// leaderless: what a broker tells of a topic whose leader is away, in old and new versions.
func (w *busy) leaderless(at int32, topic string) {
	w.t.Helper()
	r := kmsg.NewPtrMetadataRequest()
	r.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp := w.ask(at, r).(*kmsg.MetadataResponse)
	if len(resp.Brokers) != 1 || resp.Brokers[0].NodeID != at || resp.ControllerID != at {
		w.t.Errorf("brokers %+v, controller %d", resp.Brokers, resp.ControllerID)
	}
	for _, p := range resp.Topics[0].Partitions {
		if p.ErrorCode != kerr.LeaderNotAvailable.Code || p.Leader != -1 || !slices.Equal(p.Replicas, []int32{3 - at}) || !slices.Equal(p.OfflineReplicas, p.Replicas) {
			w.t.Errorf("%s at broker %d: %+v", topic, at, p)
		}
	}
}

// stop is a clean one: nobody waits for the end of a session.
func (w *busy) stop(id int32) {
	w.t.Helper()
	w.broker(id).Stop(w.t)
	if there, _, err := w.tree.Exists(w.root + meta.BrokerPath(id)); there || err != nil {
		w.t.Errorf("broker %d is stopped and registered: %v", id, err)
	}
	if holder, _ := w.seat(); holder == id {
		w.t.Errorf("broker %d is stopped and has the seat", id)
	}
}

// freeze has a broker stand still; it does not know that it lost the seat when it goes on, and finds a request that only the controller may carry out.
func (w *busy) freeze(id int32) {
	w.t.Helper()
	ask := w.orders(id)
	if err := syscall.Kill(w.broker(id).PID(), syscall.SIGSTOP); err != nil {
		w.t.Fatal(err)
	}
	go ask()
}

func (w *busy) thaw(id int32) {
	w.t.Helper()
	if err := syscall.Kill(w.broker(id).PID(), syscall.SIGCONT); err != nil {
		w.t.Fatal(err)
	}
	w.fenced(id)
}

// cut takes ZooKeeper from a broker, which goes on with what it leads and takes itself for the controller.
func (w *busy) cut(id int32) {
	w.t.Helper()
	ask := w.orders(id)
	w.proxies[id].SetCut(true)
	go ask()
}

func (w *busy) mend(id int32) {
	w.t.Helper()
	w.proxies[id].SetCut(false)
	w.fenced(id)
}

// orders connects to a broker and returns what asks it for a topic of this round.
func (w *busy) orders(id int32) (ask func()) {
	w.t.Helper()
	client := w.client(w.broker(id).Addr(), kgo.RequestTimeoutOverhead(patience))
	w.t.Cleanup(client.Close)
	if err := client.Ping(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	r := kmsg.NewPtrCreateTopicsRequest()
	r.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: w.name("stale"), NumPartitions: 4, ReplicationFactor: 1}}
	answers := make(chan int16, 1)
	w.stale = answers
	return func() {
		resp, err := client.SeedBrokers()[0].Request(context.Background(), r)
		if err != nil {
			answers <- -1
			return
		}
		answers <- resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode
	}
}

// fenced: a broker that lost its session finds that out, and has made nothing as the controller that it was.
func (w *busy) fenced(id int32) {
	w.t.Helper()
	poll.For(w.t, "the end of its session", func(context.Context) error {
		if !strings.Contains(w.broker(id).Log(), "the metadata session has ended; clients are served on") {
			return fmt.Errorf("broker %d has not heard of it", id)
		}
		return nil
	})
	code, topic := <-w.stale, w.name("stale")
	if strings.Contains(w.broker(id).Log(), `msg="topic created" topic=`+topic+" ") {
		w.t.Errorf("broker %d has created %s after the end of its session", id, topic)
	}
	var want error
	switch code {
	case 0: // it has forwarded the request to its successor
	case kerr.NotController.Code:
		want = kerr.UnknownTopicOrPartition
	case kerr.RequestTimedOut.Code:
		return
	default:
		w.t.Errorf("the former controller answers CreateTopics with code %d (%v)", code, kerr.ErrorForCode(code))
	}
	for _, seed := range w.seeds() {
		if _, err := w.topic(w.t.Context(), seed, topic); err != want {
			w.t.Errorf("after code %d, %s at %s: %v", code, topic, seed, err)
		}
	}
}

// together does something to both at once.
func (w *busy) together(what string, each func(*testing.T, int32), both func(...int32)) {
	w.t.Helper()
	began := time.Now()
	both(1, 2)
	w.t.Run(strings.ReplaceAll(what, " ", "-"), func(t *testing.T) {
		for _, id := range []int32{1, 2} {
			t.Run(fmt.Sprint(id), func(t *testing.T) {
				t.Parallel()
				each(t, id)
			})
		}
	})
	id, _ := w.seat()
	w.controller(id)
	for _, id := range []int32{1, 2} {
		w.leaders(ledBy(id), id, id)
	}
	w.leaders("both", 1, 2)
	back := time.Since(began)
	w.flows(what, 1, 2)
	w.t.Logf("%s: both are in their places after %v", what, back.Round(time.Millisecond))
}

// settled ends the load and checks what came of it.
func (w *busy) settled() {
	w.t.Helper()
	for _, id := range []int32{1, 2} {
		w.deals[id].end()
		w.loads[id].check(w.broker(3 - id).Addr())
	}
	for _, id := range []int32{1, 2} {
		w.readers[id].check(w.seeds()[0])
	}
	checkDeals(w.t, w.seeds()[1], w.deals[1:]...)
}

// reader is a consumer of a group that reads all and commits.
type reader struct {
	group string
	worker
}

func startReader(t *testing.T, seeds []string, group string) *reader {
	t.Helper()
	r := &reader{group: group}
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(ledBy(1), ledBy(2)), kgo.DisableAutoCommit(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.SessionTimeout(10*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	r.start(t, func(ctx context.Context) {
		defer client.Close()
		for ctx.Err() == nil {
			fetches := client.PollFetches(ctx)
			if client.CommitUncommittedOffsets(ctx) == nil { // else with the next
				r.add(fetches.NumRecords())
			}
		}
	})
	return r
}

// check waits until the group has committed the ends of what it reads.
func (r *reader) check(seed string) {
	r.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(seed))
	if err != nil {
		r.t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	poll.For(r.t, "the group "+r.group, func(ctx context.Context) error {
		lags, err := admin.Lag(ctx, r.group)
		if err != nil {
			return err
		}
		lag := lags[r.group]
		if err := lag.Error(); err != nil {
			return err
		}
		if len(lag.Lag) != 2 || lag.Lag.Total() != 0 {
			return fmt.Errorf("lags %+v", lag.Lag)
		}
		return nil
	})
	r.end()
}
