package integration_test

import (
	"fmt"
	"html"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/operate/inspect/history"
	"gregor/broker/internal/storage/outlook"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// clock stands still until a test takes the next sample.
type clock struct {
	start   time.Time
	elapsed atomic.Int64
}

func newClock() *clock { return &clock{start: time.Now().Truncate(time.Minute)} }

func (c *clock) now() time.Time { return c.start.Add(time.Duration(c.elapsed.Load())) }

func (c *clock) sample(after time.Duration, brokers ...*brokertest.Broker) {
	c.elapsed.Add(int64(after))
	for _, b := range brokers {
		brokertest.Part[*history.Recorder](b).Sample(b.T.Context())
		brokertest.Part[*outlook.Forecaster](b).Measure()
	}
}

func startOverview(t testing.TB, config broker.Config, settings ...string) *brokertest.Broker {
	return brokertest.New(t, config, t.TempDir(), kafkatest.QuickGroups(settings...)...).MustStart()
}

// produceBatch writes n records and returns the size of their batch.
func produceBatch(c *kafkatest.Client, topic string, n int) float64 {
	c.T.Helper()
	records := kafkatest.Batch(c.T, 0, slices.Repeat([]kafkatest.Record{kafkatest.NewRecord("k", "v", 1)}, n)...)
	kafkatest.WantCode(c.T, "produce", c.Produce(topic, 0, records).ErrorCode, nil)
	return float64(len(records))
}

func commit(c *kafkatest.Client, group, topic string, offset int64) {
	c.T.Helper()
	c.FindCoordinator(group)
	code := kafkatest.Retry(c.T, func() int16 { return c.CommitOffset(group, topic, offset) })
	kafkatest.WantCode(c.T, "commit", code, nil)
}

func stats(c *webtest.Client) (s brokerview.Summary) {
	c.T.Helper()
	c.Get("/api/v1/stats").Want(200).JSON(&s)
	return s
}

// kinds lists the warnings, except those about the disk that the test happens to run on, and about its
// clock, whose jumps the brokers notice in each other a moment later than in themselves.
func kinds(s brokerview.Summary) string {
	var all []string
	for _, w := range s.Warnings {
		if w.Kind != "disk_space" && w.Kind != "clock_difference" {
			all = append(all, w.Kind)
		}
	}
	return strings.Join(all, " ")
}

func TestFromFirstStepsToCharts(t *testing.T) {
	t.Parallel()
	clock := newClock()
	b := startOverview(t, broker.Config{Now: clock.now, Version: "1.2.3"}, webtest.Settings()...)
	c, client := webtest.For(b), b.Dial()
	c.Get("/").Want(200, "First steps", "echo hello | gregor produce greetings -b "+b.Addr()+"<").
		Without("client.properties")
	c.Get("/brokers").Want(200, b.Addr(), "1.2.3", "Controller", b.LogDirs()[0])

	client.CreateTopic("orders", 2)
	c.Get("/").Want(200, "No measurements yet", "gregor produce orders")
	clock.sample(0, b)
	size := produceBatch(client, "orders", 20)
	client.Fetch("orders", 0, 0, 0)
	const group = "<b>\n"
	commit(client, group, "orders", 5)
	clock.sample(history.Interval, b)

	s := stats(c)
	if want := (history.Rates{RecordsIn: 2, BytesIn: size * 0.1, BytesOut: size * 0.1}); s.Totals.Rates != want ||
		*s.Totals.Lag != 15 || s.Totals.SyncLatencyMs == nil || s.Topics != 1 || s.Partitions != 2 {
		t.Errorf("got %+v with %+v, want the rates %+v", s, s.Totals, want)
	}
	c.Get("/?span=24h").Want(200, "Records in. Produced: now 2/s", "Consumer lag. Records: now").
		Without("No measurements yet", group)
	if page := c.Get("/").Body; strings.Count(page, `href="/topics/orders"`) != 2 {
		t.Errorf("orders is not both among the busiest and the largest topics:\n%s", page)
	}
	c.Get("/api/v1/stats/history").Want(200, `"step_ms":10000,"values":[2]`)
	c.Get("/api/v1/stats/history?topic=orders&span=24h").Want(200, `"step_ms":60000,"values":[2]`)
	c.Get("/api/v1/stats/history?group="+url.QueryEscape(group)).Want(200, `"values":[15]`)
	c.Get("/api/v1/stats/history?group=").Want(200, `"values":[]`)
	c.Get("/api/v1/stats/history?span=7d").Want(400, "use 1h or 24h")
	c.Get("/api/v1/stats/history?topic=a&group=b").Want(400, "one at a time")
}

// shrinkingFS is a disk whose free space the test sets.
type shrinkingFS struct {
	vfs.FS
	free atomic.Int64
}

func (f *shrinkingFS) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{Total: 1000 << 30, Free: f.free.Load()}, nil
}

func TestWarningsOfOneBroker(t *testing.T) {
	t.Parallel()
	clock, faults := newClock(), faultfs.New(vfs.OS())
	disk := &shrinkingFS{FS: faults}
	disk.free.Store(800 << 30)
	b := startOverview(t, broker.Config{Now: clock.now, FS: disk}, webtest.Settings(
		"transaction.state.log.num.partitions", "1", "transaction.state.log.replication.factor", "1",
		"transaction.state.log.min.isr", "1")...)
	c, client := webtest.For(b), b.Dial()
	client.CreateTopic("orders", 1)
	client.CreateTopic("broken", 1)
	if s := stats(c); len(s.Warnings) > 0 || s.Totals.FullestDisk.FullInMs != nil {
		t.Fatalf("a new broker has %+v", s)
	}

	for range 70 {
		disk.free.Add(-3 << 30)
		clock.sample(time.Minute, b)
		brokertest.Must(t, brokertest.Part[*outlook.Forecaster](b).Survey(t.Context()))
	}
	c.Get("/").Want(200, "will be full in about 3 hours", "files other than the logs grow by", "full in about 3 h")

	client.FindTxnCoordinator("<tx>")
	producer := client.InitTxn("<tx>", false)
	kafkatest.WantCode(t, "add", producer.AddPartitions("orders", 0), nil)
	kafkatest.WantCode(t, "write", producer.Write(9, "orders", 0, "v"), nil)
	clock.elapsed.Add(int64(61 * time.Second))
	faults.Add(faultfs.Rule{Path: "broken-0", Err: syscall.EIO})
	defer b.Kill() // a clean stop would report the failure
	client.Produce("broken", 0, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1)))
	if got := kinds(stats(c)); got != "failed_replicas old_transaction" {
		t.Errorf("the warnings are %s", got)
	}
	if got := sampledKinds(b); got != "failed_replicas old_transaction" {
		t.Errorf("the broker's own list has %s", got)
	}
	c.Get("/").Want(200, "cannot use 1 replica: broken-0.", "input/output error",
		"gregor cluster txn abort").Without("<tx>")
}

func TestWarningsOfGroups(t *testing.T) {
	t.Parallel()
	clock := newClock()
	b := startOverview(t, broker.Config{Now: clock.now}, webtest.Settings()...)
	c, client := webtest.For(b), b.Dial()
	client.CreateTopic("orders", 1)
	produceBatch(client, "orders", 3)
	commit(client, "done", "orders", 3)
	commit(client, "<stuck>", "orders", 1)
	b.AwaitCoordinators()
	await := func(want string) {
		t.Helper()
		waittest.For(t, func() bool { return kinds(stats(c)) == want })
	}
	awaitArrivals(b, "<stuck>")
	await("") // the timestamps are old, but the records have only just arrived

	// A member comes and leaves, and its group keeps an offset.
	heartbeat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	heartbeat.Group, heartbeat.MemberID, heartbeat.RebalanceTimeoutMillis = "left", "m", 60_000
	heartbeat.SubscribedTopicNames, heartbeat.Topics = []string{"orders"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, heartbeat.MemberEpoch = range []int32{0, -1} {
		resp := kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](client, 1, heartbeat)
		kafkatest.WantCode(t, "heartbeat", resp.ErrorCode, nil)
	}
	commit(client, "left", "orders", 2)

	clock.elapsed.Add(int64(3 * time.Minute))
	commitAsReader(client, "<stuck>", "orders", 1)
	await("group_stuck group_inactive")
	waittest.For(t, func() bool { return sampledKinds(b) == "group_stuck group_inactive" })
	c.Get("/").Want(200, "<h2>Applications", "has not advanced while records wait.", "no members", `href="/groups/left"`)
	c.Get("/").Want(200, "has stayed at 1", `href="/groups/%3Cstuck%3E"`).Without("<stuck>", "/groups/done")

	for range 2 {
		clock.elapsed.Add(int64(3 * time.Minute))
		for i := range 6 {
			commitAsReader(client, fmt.Sprint("more", i), "orders", 0)
		}
	}
	await(strings.Repeat("group_stuck ", 5) + "more_groups")
	c.Get("/").Want(200, "At least 6 groups need attention.")
}

func TestClusterWithAStoppedBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		clock := newClock()
		brokers := brokertest.NewCluster(t, 3, "broker.rack", "east").OnZooKeeper()
		config := broker.Config{Now: clock.now}
		brokers.StartWith(0, config, webtest.Settings()...)
		brokers.StartWith(1, config, webtest.Settings()...)
		brokers.StartWith(2, config)
		brokers.CreateTopic("on0", []int32{0})
		brokers.CreateTopic("on1", []int32{1, 2}, "min.insync.replicas", "2")
		brokers.CreateTopic("on2", []int32{2})
		measuring := brokers.Brokers[:2]
		c := webtest.For(measuring[0])

		clock.sample(0, measuring...)
		produceBatch(measuring[0].Dial(), "on0", 10)
		produceBatch(measuring[1].Dial(), "on1", 20)
		clock.sample(history.Interval, measuring...)
		if s := stats(c); s.Totals.RecordsIn != 3 || !slices.Equal(s.Totals.Unmeasured, []int32{2}) {
			t.Errorf("got %+v with %+v", s, s.Totals)
		}
		waittest.For(t, func() bool { return kinds(stats(c)) == "depends_on_node no_spare_replica" })
		c.Get("/").Want(200, "would stop writes to 2 partitions with only one replica.", "This affects on1.")
		c.Get("/").Want(200, "Records in. Produced: now 3/s", "leave out broker 2.").Without(" of 3<")

		brokers.Brokers[2].Kill()
		const want = "offline_partitions under_min_isr_partitions unregistered_broker under_replicated_partitions " +
			"depends_on_node depends_on_node"
		waittest.For(t, func() bool { return kinds(stats(c)) == want })
		c.Get("/").Want(200, "No running leader for 1 partition: on2-0.", "Broker 2 is down and has 2 replicas.",
			">2 of 3<", "gregor cluster drain 2 -b "+measuring[0].Addr())
		var list struct{ Items []brokerview.Broker }
		c.Get("/api/v1/brokers").Want(200).JSON(&list)
		var got []string
		for _, b := range list.Items {
			got = append(got, fmt.Sprintf("%d %s %q %d/%d", b.ID, b.State, b.Rack, b.Leaders, b.Replicas))
		}
		if strings.Join(got, ", ") != `0 running "east" 1/1, 1 running "east" 1/1, 2 unregistered "" 0/2` {
			t.Errorf("the brokers are %q", got)
		}
		c.Get("/brokers").Want(200, "Not registered", "2 of 3 brokers")
	})
}

func TestSilentBrokerIsNamed(t *testing.T) {
	t.Parallel()
	hangsUp := kafkatest.Listen(t)
	defer hangsUp.Close()
	go func() {
		for conn, err := hangsUp.Accept(); err == nil; conn, err = hangsUp.Accept() {
			conn.Close()
		}
	}()
	c := webtest.Start(t)
	c.Broker.Cluster().Update(func(s *cluster.Snapshot) {
		port := int32(hangsUp.Addr().(*net.TCPAddr).Port)
		endpoint := meta.Endpoint{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "127.0.0.1", Port: port}
		s.Brokers = append(s.Brokers, cluster.Broker{ID: 7, Node: meta.BrokerNode{Endpoints: []meta.Endpoint{endpoint}}})
	})
	for _, path := range []string{"stats", "stats/history", "brokers"} {
		c.Get("/api/v1/"+path).Want(200, `"silent_brokers":[{"broker":7,"reason":"it has closed the connection"}]`)
	}
	c.Get("/").Want(200, "This page is incomplete", "Broker 7 does not answer (it has closed the connection).")
	c.Get("/brokers").Want(200, "No answer", hangsUp.Addr().String())
}

func TestUsersSeeWhatTheyMayDescribe(t *testing.T) {
	t.Parallel()
	clock, security := newClock(), webtest.NewSecurity(t, "admin", "alice", "ops")
	b := startOverview(t, broker.Config{Now: clock.now}, security.Settings...)
	c, admin := security.For(b), b.DialAs("admin")
	alice := c.As("alice")
	allow := func(user string, kind kmsg.ACLResourceType, name string) {
		req := kmsg.NewPtrCreateACLsRequest()
		req.Creations = []kmsg.CreateACLsRequestCreation{{
			ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationDescribe,
			PermissionType: kmsg.ACLPermissionTypeAllow,
		}}
		kafkatest.WantCode(t, "acl", kafkatest.Do[*kmsg.CreateACLsResponse](admin, 2, req).Results[0].ErrorCode, nil)
	}
	for _, topic := range []string{"open", "secret"} {
		admin.CreateTopic(topic, 1)
		produceBatch(admin, topic, 7)
		commit(admin, "of-"+topic, topic, 0)
		allow("alice", kmsg.ACLResourceTypeGroup, "of-"+topic)
	}
	clock.sample(history.Interval, b)
	b.SetLeader("secret", 0, -1, 9)

	alice.Get("/").Want(200, "no topics that you may describe", "-b "+b.Addr()+" -F client.properties",
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", html.EscapeString(`username="alice"`))
	allow("alice", kmsg.ACLResourceTypeTopic, "open")
	alice.Get("/").Want(200, "DESCRIBE on the cluster", "1 partition<").Without("secret", "running leader", b.LogDirs()[0])
	if s := stats(alice); s.Totals != nil || s.Topics != 1 {
		t.Errorf("alice sees %+v", s)
	}
	for _, path := range []string{"brokers", "stats/history", "stats/history?topic=secret", "stats/history?topic=none",
		"stats/history?group=none"} {
		alice.Get("/api/v1/"+path).Want(403, "AUTHORIZATION_FAILED")
	}
	alice.Get("/api/v1/stats/history?group=of-open").Want(200, `7]`)
	alice.Get("/api/v1/stats/history?group=of-secret").Want(200, `"values":[]`)

	allow("ops", kmsg.ACLResourceTypeCluster, "kafka-cluster")
	waittest.For(t, func() bool {
		clock.elapsed.Add(int64(time.Minute))
		return strings.Contains(sampledKinds(b), "group_inactive")
	})
	for _, user := range []string{"alice", "ops"} {
		got := fmt.Sprintf("%#v", clusterProblems(b.DialAs(user), problem.Scope{All: true}))
		if strings.Contains(got, "secret-0") || strings.Contains(got, "of-open") != (user == "alice") {
			t.Errorf("%s sees %s", user, got)
		}
	}
	public := fmt.Sprint(brokertest.Part[*brokerview.Reporter](b).Problems())
	if strings.Contains(public, "secret") || strings.Contains(public, "open") {
		t.Errorf("the routes without a login show %s", public)
	}
	c.As("ops").Get("/").Want(200, "No running leader for 1 partition.").Without("secret")
	c.As("admin").Get("/").Want(200, "No running leader for 1 partition: secret-0.")
}
