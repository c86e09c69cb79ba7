package integration_test

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs/faultfs"
)

func TestLookingCreatesNothing(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t)
	c.Get("/groups").Want(200, "No groups yet")
	c.Get("/api/v1/groups").Want(200, `"items":[]`, `"silent_brokers":[]`, `"unavailable_coordinators":[]`)
	for _, path := range []string{"/groups/g", "/groups/g/reset", "/groups/g/delete", "/api/v1/groups/g"} {
		c.Get(path).Want(404, "does not exist")
	}
	c.Do(http.MethodDelete, "/api/v1/groups/g", "").Want(404)
	if c.Broker.Topic(replica.OffsetsTopic) != nil {
		t.Error("__consumer_offsets was created")
	}
}

func TestGroupList(t *testing.T) {
	f := startGroupPages(t)
	f.kafka.CreateTopic("u", 1)
	f.commit("behind", "t", 1, 0)
	f.commit("close", "t", 9, 4)
	f.commit("done", "t", 10, 4)
	f.join("new", "u")

	f.want(f.lags("limit=3"), "behind=13 close=1 done=0 new=-")
	f.want(f.lags("sort=-lag&limit=1"), "behind=13 close=1 done=0 new=-")
	f.want(f.lags("sort=lag&limit=2"), "new=- done=0 close=1 behind=13")
	f.want(f.lags("sort=-members&q=N"), "new=- behind=13 done=0")
	f.want(f.lags("topic=u"), "new=-")
	f.want(f.lags("topic=t&state=empty&type=classic"), "behind=13 close=1 done=0")
	f.want(f.lags("topic=missing")+f.lags("type=share"), "")
	for _, query := range []string{"sort=size", "type=old", "state=tired", "verdict=slow,fine", "after=x", "limit=1001"} {
		f.Get("/api/v1/groups?"+query).Want(400, strings.Split(query, "=")[0])
	}
	f.Get("/groups?topic=t").Want(200, `href="/groups/behind"`, `href="/topics/t"`).Without("/groups/new")
	f.Get("/groups?q=nothing").Want(200, "No group matches")
}

// A consumer that has read everything has no lag, although a transaction marker follows its offset.
func TestMarkersAreNoLag(t *testing.T) {
	f := startGroupPages(t)
	f.kafka.CreateTopic("u", 1)
	f.kafka.FindTxnCoordinator("p")
	f.Broker.AwaitCoordinators()
	p := f.kafka.InitTxn("p", true)
	f.ok(p.Write(12, "u", 0, "v"))
	f.ok(p.End(true))
	waittest.For(t, func() bool { return f.Broker.LastStable("u", 0) == 2 })
	f.commit("a", "u", 1)
	f.commit("b", "t", 9)
	f.await(func() string { return f.lags("sort=-lag&limit=1") }, "b=1 a=0")
}

func TestGroupOfEachType(t *testing.T) {
	f := startGroupPages(t)
	f.commit("classic", "t", 3, 4)
	member := f.join("classic", "t", "missing")
	f.commit("modern", "t", 8)
	waittest.For(t, func() bool {
		a := kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](f.kafka, 1, &kmsg.ConsumerGroupHeartbeatRequest{
			Group: "modern", MemberID: "m", RebalanceTimeoutMillis: 60_000, SubscribedTopicNames: []string{"t"},
			Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}).Assignment
		return a != nil && len(a.Topics) > 0
	})
	f.reset("shared", `{"offset":2,"topics":["t"],"share":true}`).Want(200)
	waittest.For(t, func() bool {
		a := kafkatest.Do[*kmsg.ShareGroupHeartbeatResponse](f.kafka, 1, &kmsg.ShareGroupHeartbeatRequest{
			GroupID: "shared", MemberID: "s", SubscribedTopicNames: []string{"t"},
		}).Assignment
		return a != nil && len(a.TopicPartitions) > 0
	})

	for id, want := range map[string]string{
		"classic": "classic " + member + " [{t [0]}] t-0@3+7 t-1@4+0",
		"modern":  "consumer m [{t [0 1]}] t-0@8+2 t-1@-+-",
		"shared":  "share s [{t [0 1]}] t-0@2+8 t-1@2+2",
	} {
		d := f.detail(id)
		m := d.Members.Items[0]
		f.want(fmt.Sprint(d.Type, " ", m.ID, " ", m.Assignment, " ", f.offsets(id)), want)
		f.want(fmt.Sprint(m.Host, d.Partitions.Items[0].Members), "127.0.0.1["+m.ID+"]")
		f.await(func() string { // the batch is as old as its newest record
			millis := f.detail(id).Millis
			return fmt.Sprint(millis != nil && (time.Duration(*millis)*time.Millisecond).Round(time.Hour) == time.Hour)
		}, "true")
		f.Get("/groups/"+id).Want(200, m.ID, "127.0.0.1", "Lag in records", `class="why `, `class="timeline"`)
		f.Get("/api/v1/groups/"+id+"/explain").Want(200, `"summary":["`)
		f.reset(id, `{"to":"latest","dry_run":true}`).Want(200, `"new_offset":"10"`, "stop its consumers")
		f.Get("/groups/"+id+"/reset?to=latest").Want(200, "New offset", "stop its consumers")
		f.reset(id, `{"to":"latest"}`).Want(409, "NON_EMPTY_GROUP", "127.0.0.1", "stop its consumers")
		f.Do(http.MethodDelete, "/api/v1/groups/"+id, "").Want(409, "NON_EMPTY_GROUP", "stop its consumers")
	}
	f.want(f.lags("sort=-lag&topic=t"), "shared=10 classic=7 modern=2")
	next := f.detail("classic?sort=lag&limit=1").Partitions.Next
	f.want(f.offsets("classic?sort=lag&limit=1&after="+next), "t-0@3+7")
	f.Get("/api/v1/groups/classic?span=1h").Want(200, `"lag_history"`)
	f.Get("/groups/classic?span=1y").Want(400, "24h")
}

var groupLink = regexp.MustCompile(`<th scope="row"><a href="(/groups/[^"]*)"`)

// The requests go to a broker that is not the coordinator, so the ids also travel between brokers.
func TestEveryIDIsReachable(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f, _ := startCluster(t)
		ids := []string{
			"", ".", "..", "/", "a/b", "a/reset", "%", "%2F", "~", "~.", "?#", " x ", "line\nbreak", "\xff\xfe", "\u202eevil",
			`<script>alert(1)</script>`, strings.Repeat("\xff", 32000),
		}
		for _, id := range ids {
			f.commit(id, "t", 1)
		}
		links := groupLink.FindAllStringSubmatch(f.Get("/groups").Want(200).Without("<script>alert", "\u202e").Body, -1)
		f.want(fmt.Sprint(len(links)), fmt.Sprint(len(ids)))
		for _, link := range links {
			f.Get(html.UnescapeString(link[1])).Want(200, "Reset offsets").Without("<script>alert", "\u202e")
		}
		for after, n := "", 1; n <= len(ids); n++ {
			var page struct {
				Items []struct{ Path string }
				Next  string
			}
			f.Get("/api/v1/groups?limit=1&after=" + after).Want(200).JSON(&page)
			path := page.Items[0].Path
			f.Post(path+"/reset", `{"shift":1}`).Want(200, `"new_offset":"2"`)
			f.Do(http.MethodDelete, path, "").Want(204)
			after = page.Next
		}
		f.want(f.lags(""), "")
	})
}

// startCluster starts two brokers. The console is that of broker 0, which leads the topic "t" with 10 records. The
// Kafka client talks to broker 1, which coordinates all groups.
func startCluster(t testing.TB) (groupPages, *brokertest.Cluster) {
	cluster := brokertest.NewCluster(t, 2, webtest.Settings(quick()...)...).OnZooKeeper().StartAll()
	cluster.CreateTopic(replica.OffsetsTopic, []int32{1})
	cluster.CreateTopic("t", []int32{0})
	f := groupPages{webtest.For(cluster.Brokers[0]), cluster.Brokers[0].Dial()}
	f.write("t", 0, 10)
	for _, b := range cluster.Brokers {
		waittest.For(t, func() bool {
			_, _, code := b.Dial().Coordinator(4, 0, "g")
			return code == 0 && b.Topic("t") != nil && b.Partition("t", 0).Leadership().Leader == 0
		})
	}
	f.kafka = cluster.Brokers[1].Dial()
	cluster.Brokers[1].AwaitCoordinators()
	return f, cluster
}

func TestMissingBrokersAreNamed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f, cluster := startCluster(t)
		f.commit("g", "t", 4)
		f.await(func() string { return f.lags("sort=-lag") }, "g=6")

		// Broker 7 is registered but does not answer. The coordinator takes it for the leader.
		cluster.Brokers[0].Change(brokertest.UnreachableBroker(7))
		waittest.For(t, func() bool { return len(f.listing("").Silent) == 1 })
		cluster.Brokers[1].SetLeader("t", 0, 7, 5)
		l, d := f.listing(""), f.detail("g")
		f.want(fmt.Sprint(l.Silent[0].Broker, d.Silent[0].Broker, l.Items[0].Unmeasured, " ", f.offsets("g")),
			"7 7 1 t-0@4+-")
		f.Get("/groups").Want(200, "Broker 7 did not answer", "incomplete")
		f.Get("/groups/g").Want(200, "Broker 7 did not answer")

		cluster.Brokers[1].Kill()
		f.await(func() string { return fmt.Sprint(f.listing("").Unavailable) }, "[{-1 "+groupview.NoLeader+" [0]}]")
		f.Get("/groups").Want(200, "No live broker leads").Without("No groups yet")
		f.Get("/api/v1/groups/g").Want(503)
	})
}

func TestHangingCoordinatorIsNamed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f, cluster := startCluster(t)
		f.commit("g", "t", 4)
		locked, release := make(chan struct{}), make(chan struct{})
		defer close(release)
		go brokertest.Part[*groupcoord.Coordinator](cluster.Brokers[1]).View("g", func(groupcoord.View) {
			close(locked)
			<-release
		})
		<-locked
		began := time.Now()
		f.Get("/groups/g").Want(503, "broker 1 did not answer")
		if took := time.Since(began); took > 10*relay.GatherTimeout {
			t.Errorf("the page has waited %v, until the request ran out of time", took)
		}
	})
}

func TestLoadingCoordinatorIsNamed(t *testing.T) {
	t.Parallel()
	settings := webtest.Settings(quick("offsets.topic.num.partitions", "1")...)
	b, faults := brokertest.StartFaulty(t, t.TempDir(), settings...)
	f := prepare(webtest.For(b), b.Dial())
	f.commit("g", "t", 1)
	b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, 1)
	b.AwaitCoordinators()
	hold := make(chan struct{})
	release := sync.OnceFunc(func() { close(hold) })
	defer release()
	faults.Add(faultfs.Rule{Kind: faultfs.Read, Path: replica.OffsetsTopic, Block: hold})
	b.SetLeader(replica.OffsetsTopic, 0, b.NodeID(), 2)

	f.want(fmt.Sprint(f.listing("").Unavailable), fmt.Sprintf("[{%d loading [0]}]", b.NodeID()))
	f.Get("/groups").Want(200, "is still loading").Without("No groups yet")
	f.Get("/api/v1/groups/g").Want(503, "still loading")
	release()
	f.await(func() string { return f.lags("") }, "g=9")
}
