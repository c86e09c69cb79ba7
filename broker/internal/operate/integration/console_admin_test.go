package integration_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/configview"
	"gregor/broker/internal/operate/inspect/moveview"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// planOf returns the plan of a preview, from a page or from JSON.
func planOf(r *webtest.Response) string {
	return regexp.MustCompile(`"plan"(?: value=|:)"([^"]+)"`).FindStringSubmatch(r.Body)[1]
}

func (f topicPages) setting(path, name string) string {
	f.T.Helper()
	var all configview.Settings
	f.Get("/api/v1" + path + "/settings?q=" + name).Want(200).JSON(&all)
	if s := all.Find(name); s.Value != nil {
		return fmt.Sprint(*s.Value, " ", s.Source)
	}
	return "none"
}

func (f topicPages) starts(topic string) (starts []int64) {
	for _, p := range f.partitions(topic, "").Items {
		starts = append(starts, p.Log.Start)
	}
	return starts
}

func TestBrokerAndGroupSettings(t *testing.T) {
	f := startTopicPages(t, "node.id", "1")
	const key = "log.cleaner.backoff.ms"
	f.Form("/brokers/default/settings?q=cleaner", "action", "set", "name", key, "value", "20s").Follow().
		Want(200, "Changed "+key, "20000").Without("log.segment.bytes")
	f.Do("PATCH", "/api/v1/brokers/1/settings?dry_run", `{"settings":{"`+key+`":5}}`).Want(200)
	f.want(f.setting("/brokers/1", key), "20000 dynamic_cluster")
	f.Do("PATCH", "/api/v1/brokers/1/settings", `{"settings":{"`+key+`":30000}}`).Want(200, `"inherited":"20000"`)
	f.want(f.setting("/brokers/1", key), "30000 dynamic_broker")
	f.want(f.setting("/brokers/default", key), "20000 dynamic_cluster")
	f.Form("/brokers/default/settings", "action", "reset", "name", key).Want(303)
	f.want(f.setting("/brokers/default", key), "15000 default")

	f.want(f.setting("/brokers/default", "node.id"), "none")
	f.Get("/brokers/1/settings?q=node.id").Want(200, "Needs a restart").Without("name=node.id")
	f.Form("/brokers/1/settings", "action", "set", "name", "node.id", "value", "2").Want(400, "Cannot update")
	f.Get("/brokers/1/settings?name=log.retension.ms").Want(200, "did you mean log.retention.ms")
	f.Form("/brokers/1/settings", "action", "set", "name", "log.retention.ms", "value", "1h").Want(200, "in every topic")
	f.Form("/brokers/1/settings", "action", "set", "name", "log.retention.ms", "value", "7").Want(200, "(7 ms)")
	f.want(f.setting("/brokers/1", "log.retention.ms"), "none")
	f.Get("/brokers/1/settings?name=leader.replication.throttled.rate").Want(200, "Bytes per second").Without("password\"")
	f.Get("/api/v1/brokers/7/settings").Want(404, "not running")
	f.Get("/api/v1/brokers/one/settings").Want(400)

	const group = "/groups/a%2Fb"
	f.Form(group+"/settings", "action", "set", "name", "share.auto.offset.reset", "value", "earliest").Follow().Want(200)
	f.want(f.setting(group, "share.auto.offset.reset"), "earliest group")
	f.Form(group+"/settings", "action", "set", "name", "share.auto.offset.reset", "value", "soon").Want(400)
	f.want(f.setting(group, "gregor.share.backoff.ms"), "0 default")
	f.Get(group+"/settings?q=no+such").Want(200, "No setting matches")
}

func TestTrimDeletesOnlyWhatWasPreviewed(t *testing.T) {
	f := startTopicPages(t)
	f.kafka.CreateTopic("t", 2)
	now := time.Now()
	f.write("t", 0, now.Add(-2*time.Hour), now, now)
	const route, page = topicsAPI + "/t/trim", "/topics/t/trim?before=end"
	for _, body := range []string{
		`{}`, `{"before":null}`, `{"before":"-1"}`, `{"before":"+1"}`, `{"before":"2999-01-01"}`, `{"before":1}`,
		`{"before":99999999999999999999}`, `{"before":"end","partitions":"x"}`, `{"before":"end","dry_run":true}`,
	} {
		f.Post(route, body).Want(400)
	}
	f.Post(route+"?dry_run", `{"before":2,"partitions":"0"}`).Want(200, `"records":2`)
	f.want(f.starts("t"), "[0 0]")
	f.Get("/topics/t/trim?before=2001-01-02+09:00+09:00").Want(200, "read as", "2001-01-02T00:00:00Z")
	f.Post(route, `{"before":"1h"}`).Want(200, `"records":1`)

	plan := planOf(f.Get(page).Want(200, "2 records to delete"))
	f.write("t", 0, now)
	f.write("t", 1, now)
	f.Form(page, "plan", plan, "confirm", "u").Want(400)
	f.Form(page, "plan", plan[:len(plan)-1], "confirm", "t").Want(409)
	f.Post(route+"?plan="+plan, `{"before":"1h"}`).Want(409)
	f.want(f.starts("t"), "[1 0]")
	f.Form(page, "plan", plan, "confirm", "t").Follow().Want(200, "Deleted 2 records.")
	f.Post(route+"?plan="+plan, `{"before":"end"}`).Want(200, `"records":0`)
	f.want(f.starts("t"), "[3 0]")

	// The same offsets are other records in a new topic.
	f.Do("DELETE", topicsAPI+"/t", "").Want(204)
	waittest.For(t, func() bool { return f.Post(topicsAPI, `{"name":"t","partitions":2}`).Status == 201 })
	f.write("t", 0, now, now, now)
	f.Form(page, "plan", plan, "confirm", "t").Want(409)
	f.want(f.starts("t"), "[0 0]")

	f.kafka.CreateTopic("state", 1, "cleanup.policy", "compact")
	f.Get("/topics/state/trim?before=end").Want(409, "cleanup.policy=compact")
	f.Post(topicsAPI+"/t:0/trim", `{"before":"end"}`).Want(404)
}

func TestAbortHitsOnlyThePreviewedTransaction(t *testing.T) {
	t.Parallel()
	console, c := startTransactionPages(t)
	const page = "/transactions/payments/abort"
	p := begin(c, "payments")
	write(p, "orders", 0, "first")
	console.Get("/transactions/payments").Want(200, page)
	plan, began := planOf(console.Get(page).Want(200, "orders-0")), only(console).Since
	console.Post(topicsAPI+"/orders/partitions/0/abort", "").Want(409, "no hanging transaction")
	// What happens between the console's own check and the abort is for the coordinator and the leader to notice.
	user := brokertest.Part[*relay.Registry](console.Broker).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
	wantRefusal := func(a txnview.Abort) {
		t.Helper()
		if err := a.Apply(t.Context(), user); !errors.Is(err, kerr.InvalidTxnState) {
			t.Fatalf("an abort that was overtaken: %v", err)
		}
	}
	overtaken, err := txnview.PlanAbort(t.Context(), user, "payments")
	brokertest.Must(t, err)
	kafkatest.WantCode(t, "commit", p.End(true), nil)
	console.Form(page, "plan", plan, "confirm", "abort").Want(409, "no open transaction")

	waittest.For(t, func() bool { return time.Now().UnixMilli() > began.UnixMilli() })
	p.Producer.Sequence++
	write(p, "orders", 0, "second")
	wantRefusal(overtaken)
	plan = planOf(console.Form(page, "plan", plan, "confirm", "abort").Want(409, "out of date"))
	console.Form(page, "plan", plan).Want(400)
	console.Form(page, "plan", plan, "confirm", "abort").Follow().Want(200, "Aborted the transaction.")
	kafkatest.WantCode(t, "commit after the abort", p.End(true), kerr.ProducerFenced)
	waittest.For(t, func() bool { return list(console, "").Total == 0 })

	const hanging = "/topics/orders/partitions/0/abort"
	lost := stranger(c)
	writeOnly(lost, "orders", 0, "third")
	console.Get("/transactions").Want(200, hanging)
	plan = planOf(console.Post("/api/v1"+hanging+"?dry_run", "").Want(200))
	overtaken, err = txnview.PlanAbortHanging(t.Context(), user, "orders", 0)
	brokertest.Must(t, err)
	lost.Producer.Sequence++
	writeOnly(lost, "orders", 0, "fourth")
	wantRefusal(overtaken)
	console.Post("/api/v1"+hanging+"?plan="+plan, "").Want(409)
	console.Form(hanging, "plan", planOf(console.Get(hanging)), "confirm", "abort").Want(303)
	if values := c.CommittedValues("orders", 0); fmt.Sprint(values) != "[first]" || list(console, "").Total != 0 {
		t.Errorf("committed: %v", values)
	}
}

func TestAdminChangesNeedRightsAndAreAudited(t *testing.T) {
	t.Parallel()
	security, logged := webtest.NewSecurity(t, "admin", "alice"), new(kafkatest.LogBuffer)
	logger := slog.New(slog.NewTextHandler(logged, nil))
	c := security.For(brokertest.New(t, broker.Config{Logger: logger}, t.TempDir(),
		append(settings("node.id", "1", "password.encoder.secret", "s"), security.Settings...)...).MustStart())
	admin, alice, kafka := c.As("admin"), c.As("alice"), c.Broker.DialAs("admin")
	kafka.CreateTopic("orders", 1, "retention.ms", "-1")
	write(begin(kafka, "payments"), "orders", 0, "a")
	for _, r := range []struct{ method, path, body, audit string }{
		{"PATCH", "/brokers/1/settings", `{"settings":{"my.plugin.key":"hunter2"}}`, `"change settings" broker=1`},
		{"PATCH", "/groups/g/settings", `{"settings":{"share.isolation.level":null}}`, `"change settings" group=g`},
		{"POST", "/topics/orders/partitions", `{"partitions":2}`, `"add partitions" topic=orders partitions=2`},
		{"POST", "/transactions/payments/abort", "", `"abort transaction" transactional_id=payments`},
		{"POST", "/topics/orders/trim", `{"before":1,"partitions":"0"}`, `"trim topic" topic=orders records=0 starts=0:1`}, // it was aborted
		{"POST", "/moves", `{"topics":["orders"],"replicas":[1]}`, `"start moves"`},
		{"DELETE", "/moves", "", `"cancel moves"`},
	} {
		alice.Do(r.method, "/api/v1"+r.path+"?dry_run", r.body).Want(403)
		alice.Do(r.method, "/api/v1"+r.path, r.body).Want(403)
		admin.Do(r.method, "/api/v1"+r.path, r.body).Want(200).Without("hunter2")
		if !regexp.MustCompile(`msg="console change" .*User:admin.* change=` + r.audit).MatchString(logged.String()) {
			t.Errorf("the audit log lacks %s:\n%s", r.audit, logged)
		}
	}
	for _, path := range []string{"/brokers/1/settings", "/brokers/default/settings", "/groups/g/settings", "/moves"} {
		alice.Get(path).Want(403)
	}
	alice.Post(topicsAPI+"/orders/partitions/0/abort", "").Want(403)

	const page = "/brokers/1/settings"
	admin.Get(page+"?name=my.plugin.key").Want(200, `type="password"`).Without("hunter2")
	admin.Get("/api/v1"+page+"?q=hunter2").Want(200, `"items":[]`)
	admin.Form(page, "action", "set", "name", "ssl.key.password", "value", "hunter2").Want(400).Without("hunter2")
	admin.Form(page, "action", "set", "name", "my.plugin.key", "value", "").Want(400, "not changed")
	if strings.Contains(logged.String(), "hunter2") {
		t.Errorf("the log has a secret:\n%s", logged)
	}
}

func TestAdminChangesOnAnotherNode(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2, webtest.Settings("replica.fetch.max.bytes", "1")...).OnZooKeeper().StartAll()
		there := cluster.Controller()
		from, to := there.NodeID(), 1-there.NodeID()
		f := topicPages{webtest.For(cluster.Brokers[to]), there.Dial()}
		cluster.CreateTopic("a", []int32{from}, "leader.replication.throttled.replicas", "*")
		for range 6 {
			large := kafkatest.NewRecord("k", strings.Repeat("x", 500_000), time.Now().UnixMilli())
			f.want(f.kafka.Produce("a", 0, kafkatest.Batch(t, batch.None, large)).ErrorCode, "0")
		}
		waittest.For(t, func() bool { return f.Post(topicsAPI+"/a/trim?dry_run", `{"before":1}`).Status == 200 })
		f.Post(topicsAPI+"/a/trim", `{"before":1}`).Want(200, `"records":1`)
		throttle := func(rate string) {
			f.Do("PATCH", fmt.Sprintf("/api/v1/brokers/%d/settings", from),
				`{"settings":{"leader.replication.throttled.rate":`+rate+`}}`).Want(200, fmt.Sprintf(`"broker":%d`, from))
		}
		throttle("1000") // the move cannot finish

		for body, why := range map[string]string{
			`{"topics":["a"]}`: "exactly one", `{"replicas":[0]}`: "topics", `{"topics":["a"],"replicas":[0,0]}`: "once",
			`{"topics":["a"],"replicas":[7]}`: "not running", `{"topics":["a"],"replication_factor":3}`: "needs 3 replicas",
			`{"topics":["a"],"away_from":[0,1]}`: "on 0 brokers",
		} {
			f.Post("/api/v1/moves", body).Want(400, why)
		}
		page := fmt.Sprintf("/moves/new?topics=a&to=away_from&value=%d", from)
		plan := planOf(f.Get(page).Want(200, "1 move, 2.9 MiB to copy"))
		f.Post("/api/v1/moves?plan="+plan, `{"topics":["a"],"replication_factor":2}`).Want(409)
		f.Form(page, "plan", plan, "confirm", "move").Follow().Want(200, "Started 1 move.", "a-0")
		f.Get(page).Want(409, "already moving")
		var moves moveview.Moves
		waittest.For(t, func() bool {
			f.Get("/api/v1/moves").Want(200).JSON(&moves)
			return moves.Automatic != nil && moves.Items[0].Total > moves.Items[0].Copied
		})
		f.want([]any{moves.Items[0].From, moves.Items[0].To}, fmt.Sprintf("[[%d] [%d]]", from, to))

		// Otherwise the replicas from before the move could pass for those after its cancellation.
		waittest.For(t, func() bool { return len(f.partitions("a", "").Items[0].Replicas) == 2 })
		f.Do("DELETE", "/api/v1/moves?topics=", "").Want(400)
		const cancel = "/moves/cancel?topics=a:0"
		f.Form(cancel, "plan", plan, "confirm", "cancel").Want(409)
		f.Form(cancel, "plan", planOf(f.Get(cancel)), "confirm", "cancel").Follow().Want(200, "Nothing is moving")
		replicas := func(want ...int32) {
			waittest.For(t, func() bool { return fmt.Sprint(f.partitions("a", "").Items[0].Replicas) == fmt.Sprint(want) })
		}
		replicas(from)

		throttle("null")
		f.Post("/api/v1/moves", `{"topics":["a"],"replication_factor":2,"throttle":"1KB"}`).Want(200)
		awaitThrottle := func(list string, limited bool) {
			waittest.For(t, func() bool {
				rate := f.setting(fmt.Sprint("/brokers/", from), "leader.replication.throttled.rate")
				return f.setting("/topics/a", "follower.replication.throttled.replicas") == list &&
					(rate == "1024 dynamic_broker") == limited
			})
		}
		awaitThrottle(fmt.Sprintf("0:%d topic", to), true)
		f.Do("DELETE", "/api/v1/moves", "").Want(200)
		awaitThrottle(" default", false)
		waittest.For(t, func() bool { // until this broker knows of the cancellation
			return f.Post("/api/v1/moves", `{"topics":["a"],"replication_factor":2,"throttle":"1GB"}`).Status == 200 &&
				len(f.partitions("a", "").Items[0].ISR) == 2
		})
		awaitThrottle(" default", false)
		f.Get("/moves/new?topics=a&to=replication_factor&value=1&throttle=1MiB").Want(200, "at most 1")
		f.want(f.setting("/topics/a", "leader.replication.throttled.replicas"), "* topic")
		f.kafka.MustAlter(kmsg.ConfigResourceTypeTopic, "a", kafkatest.Set("min.insync.replicas", "2"))
		waittest.For(t, func() bool { return f.setting("/topics/a", "min.insync.replicas") == "2 topic" })
		f.Post("/api/v1/moves", `{"topics":["a"],"replication_factor":1}`).Want(400, "min.insync.replicas=2")

		f.Get("/topics/a/grow?partitions=1").Want(400)
		f.Get("/topics/a/grow?partitions=3").Want(200, "From 1 to 3 partitions")
		f.want(f.partitions("a", "").Total, "1")
		f.Form("/topics/a/grow?partitions=3").Follow().Want(200, "now has 3 partitions")
		waittest.For(t, func() bool { return f.partitions("a", "").Total == 3 })
	})
}
