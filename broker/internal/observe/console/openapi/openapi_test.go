package openapi_test

import (
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"gregor/broker/internal/observe/console"
	"gregor/broker/internal/observe/console/web"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// session is a broker, the checked client of its administrator, and a Kafka connection of the same user.
type session struct {
	*webtest.Client
	*checker
	kafka *kafkatest.Client
}

func (s session) do(method, path, body string, status int) *webtest.Response {
	s.T.Helper()
	return s.Do(method, web.API+path, body).Want(status)
}

func (s session) get(path string, status int) *webtest.Response {
	s.T.Helper()
	return s.do("GET", path, "", status)
}

// await gets a path until the answer contains a text.
func (s session) await(path, text string) {
	s.T.Helper()
	kafkatest.WaitFor(s.T, func() bool { return strings.Contains(s.get(path, 200).Body, text) })
}

// examples sends every example that the description has for the body of an operation.
func (s session) examples(method, pattern, path string, status int) {
	s.T.Helper()
	examples := s.routes[method+" "+web.API+pattern].Operation.RequestBody.Value.Content.Get("application/json").Examples
	for _, name := range slices.Sorted(maps.Keys(examples)) {
		body, err := json.Marshal(examples[name].Value.Value)
		brokertest.Must(s.T, err)
		s.do(method, path, string(body), status)
	}
}

func TestDescriptionMatchesTheBroker(t *testing.T) {
	security := webtest.NewSecurity(t, "admin", "nobody")
	b := brokertest.Start(t, t.TempDir(), append(kafkatest.QuickGroups(security.Settings...),
		"transaction.state.log.num.partitions", "1", "transaction.state.log.replication.factor", "1",
		"transaction.state.log.min.isr", "1")...)
	anonymous := security.For(b)
	k := check(anonymous)
	s := session{anonymous.As("admin"), k, b.DialAs("admin")}

	s.compareRoutes(console.Routes())
	s.useTopics()
	s.useRecords()
	s.useGroups()
	s.useTransactions()
	s.useCluster()

	// Each operation is tried again without rights, without a login, with a misspelled parameter if it changes
	// something, and with a name that does not exist.
	for i, r := range slices.Collect(maps.Values(k.succeeded)) {
		if strings.HasSuffix(r.path, "/openapi.json") {
			continue
		}
		if denied := anonymous.As("nobody").Do(r.method, r.path, r.body); denied.Status != 403 {
			denied.Want(200).Without("orders", "billing", "payments")
		}
		anonymous.Do(r.method, r.path, r.body).Want(401)
		if path, _, _ := strings.Cut(r.path, "?"); r.method != "GET" {
			s.Do(r.method, path+"?dryrun=true", r.body).Want(400, "nothing was changed")
		}
		if parts := strings.Split(r.path, "/"); len(parts) > 4 && parts[3] != "stats" {
			parts[4] = "missing" + strconv.Itoa(i)
			s.Do(r.method, strings.Join(parts, "/"), r.body)
		}
	}
	k.wantEverythingSeen("UnavailableCoordinator", "Skipped", "WriteStop") // these take a failed broker and a slow reader
}

func (s session) compareRoutes(routes []web.Route) {
	served := map[string]bool{}
	for _, r := range routes {
		if pattern := r.Method + " " + r.Path; strings.HasPrefix(r.Path, web.API+"/") {
			if served[pattern] = true; s.routes[pattern] == nil {
				s.T.Errorf("openapi.json lacks %s", pattern)
			}
		}
	}
	for pattern := range s.routes {
		if !served[pattern] {
			s.T.Errorf("openapi.json has %s, which is not served", pattern)
		}
	}
}

func tooLarge(limit int) string { return strings.Repeat(" ", limit+1) }

func (s session) produce(topic string, values ...string) {
	for _, value := range values {
		records := kafkatest.Batch(s.T, 0, kafkatest.NewRecord("k", value, kafkatest.NowMillis()))
		kafkatest.WantCode(s.T, "produce", s.kafka.Produce(topic, 0, records).ErrorCode, nil)
	}
}

func (s session) useTopics() {
	s.examples("POST", "/topics", "/topics", 201)
	s.do("POST", "/topics", `{"name":"a","replication_factor":1,"dry_run":true}`, 200)
	s.do("POST", "/topics", `{"name":"orders"}`, 409)
	s.do("POST", "/topics", `{"name":"a","unknown":1}`, 400)
	s.do("POST", "/topics", tooLarge(web.MaxBody), 413)
	s.produce("orders", "a", "b", "c")
	s.get("/topics?q=e&sort=-size&limit=1&hide_internal=true", 200).Want(200, `"next"`)
	s.get("/topics?sort=colour", 400)
	s.get("/topics/orders", 200)

	s.get("/topics/orders/partitions?sort=-records&limit=2", 200)
	s.get("/topics/orders/partitions?limit=0", 400)
	for _, action := range []string{"close?read=true", "open"} {
		s.do("POST", "/topics/orders/partitions/1/"+action, "", 200)
		s.do("POST", "/topics/orders/partitions/one/"+action, "", 400)
	}

	s.examples("PATCH", "/topics/{topic}/settings", "/topics/orders/settings", 200)
	s.do("PATCH", "/topics/orders/settings", `{"settings":{"retention.ms":"soon"}}`, 400)
	s.do("PATCH", "/topics/orders/settings", tooLarge(web.MaxBody), 413)
	s.get("/topics/orders/settings", 200)

	s.kafka.CreateTopic("state", 1, "cleanup.policy", "compact,delete", "segment.bytes", "100")
	s.produce("state", "a", "b")
	s.get("/topics/state/explain", 200)
	kafkatest.Do[*kmsg.DeleteRecordsResponse](s.kafka, 2, kafkatest.DeleteRecordsRequest("state", 0, 1))
	s.await("/topics/state/explain?partition=0", `"removed_at"`)
	s.get("/topics/state/explain?partition=-1", 400)
	s.do("DELETE", "/topics/state?dry_run=true", "", 400)
	s.do("DELETE", "/topics/state", "", 204)
}

func (s session) useRecords() {
	s.kafka.CreateTopic("log", 1, "max.message.bytes", "1000")
	tail := s.Events(web.API + "/topics/log/tail?partition=0&isolation=read_uncommitted&max_field_bytes=2")
	s.checkEvent(tail.Next(), "status", "TailStatus")
	s.With("X-Record-Source", "shop").Post(web.API+"/topics/log?key=k&partition=0&timestamp=5", "not JSON").Want(200)
	s.checkEvent(tail.Next(), "record", "Record")
	tail.Close()
	s.get("/topics/log/tail?after=x", 400)
	s.do("POST", "/topics/log?timeout_ms=0", "v", 400)
	s.do("POST", "/topics/log", tooLarge(1000), 413)

	s.examples("POST", "/topics/{topic}/records", "/topics/log/records", 200)
	s.do("POST", "/topics/log/records", `{"records":[{}]}`, 400)
	s.do("POST", "/topics/log/records", `{"records":[{"value":"`+tooLarge(1000)+`"}]}`, 413)

	for _, records := range []string{"/topics/log/records?partition=0&", "/topics/log/0/records?"} {
		var page struct{ Next string }
		s.get(records+"offset=1&limit=2&max_field_bytes=2", 200).JSON(&page)
		s.get(records+"after="+url.QueryEscape(page.Next), 200)
		s.get(records+"time=1h&order=newest&isolation=read_uncommitted", 200)
		s.get(records+"key=order-1&since=1h&latest=true", 200)
		s.get(records+"order=random", 400)
		s.get(records+"offset=99", 416)
	}
	for offset, status := range map[string]int{"0": 200, "2": 204, "first": 400, "99": 416} {
		s.get("/topics/log/0/records/"+offset+"/value", status)
	}
}

func (s session) useGroups() {
	for _, group := range []string{"billing", "old"} {
		s.kafka.FindCoordinator(group)
		code := kafkatest.Retry(s.T, func() int16 { return s.kafka.CommitOffset(group, "orders", 1) })
		kafkatest.WantCode(s.T, "commit", code, nil)
	}
	s.examples("POST", "/groups/{group}/reset", "/groups/old/reset", 200)
	var preview struct{ Plan string }
	s.do("POST", "/groups/old/reset?dry_run=true", `{"offset":"99"}`, 200).JSON(&preview)
	s.do("POST", "/groups/old/reset", `{"plan":"`+preview.Plan+`"}`, 200)
	s.do("POST", "/groups/old/reset", `{}`, 400)
	s.do("POST", "/groups/old/reset", tooLarge(4<<20), 413)
	s.do("DELETE", "/groups/old", "", 204)

	join := kafkatest.JoinRequest("billing", "")
	join.Protocols[0].Metadata = (&kmsg.ConsumerMemberMetadata{Topics: []string{"orders"}}).AppendTo(nil)
	joined := s.kafka.Join(3, join)
	assignment := kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0, 1}}},
	}
	sync := kafkatest.SyncRequest(joined, "billing", string(assignment.AppendTo(nil)))
	kafkatest.Do[*kmsg.SyncGroupResponse](s.kafka, 3, sync)
	s.get("/groups/billing", 200)
	join.MemberID = ""
	s.Broker.DialAs("admin").Send(join) // a second member, which waits for the first
	s.await("/groups/billing/explain", `"in_progress":true`)
	s.get("/groups?topic=orders&type=classic&state=PreparingRebalance&sort=-lag", 200)
	s.get("/groups?type=modern", 400)
	s.get("/groups/billing?span=1h&sort=-lag&limit=1", 200)
	s.get("/groups/billing?span=1y", 400)
	s.do("POST", "/groups/billing/reset", `{"to":"latest"}`, 409)
	s.do("DELETE", "/groups/billing", "", 409)
}

func (s session) useTransactions() {
	s.kafka.FindTxnCoordinator("payments")
	producer := s.kafka.InitTxn("payments", false)
	kafkatest.WantCode(s.T, "add", producer.AddPartitions("orders", 2), nil)
	kafkatest.WantCode(s.T, "write", producer.Write(9, "orders", 2, "v"), nil)
	s.get("/transactions?sort=since", 200)
	s.get("/transactions?after=x", 400)
	s.get("/transactions/payments/explain", 200)
	s.get("/topics/orders/explain", 200)
}

func (s session) useCluster() {
	s.Broker.SetLeader("orders", 1, -1, 9)
	s.get("/topics/orders/records", 200)
	for _, path := range []string{
		"/clients?sort=-bytes_in", "/brokers", "/stats", "/stats/history?span=24h", "/stats/history?topic=orders",
		"/stats/history?group=billing", "/openapi.json",
	} {
		s.get(path, 200)
	}
	s.get("/clients?limit=1001", 400)
	s.get("/stats/history?span=1y", 400)
}
