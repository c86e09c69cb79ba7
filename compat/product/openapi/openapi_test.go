package openapi

import (
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// maxBody is the limit of most requests.
const maxBody = 1 << 20

// examples sends every example that the description has for the body of an operation.
func (s session) examples(method, pattern, path string, status int) {
	s.t.Helper()
	operation := s.checker.routes[method+" "+api+pattern].Operation
	examples := operation.RequestBody.Value.Content.Get("application/json").Examples
	for _, name := range slices.Sorted(maps.Keys(examples)) {
		body, err := json.Marshal(examples[name].Value.Value)
		must(s.t, err)
		s.do(method, path, string(body), status)
	}
}

func TestDescriptionMatchesTheBroker(t *testing.T) {
	s := start(t)
	s.addOfflinePartition()
	s.useTopics()
	s.useRecords()
	s.useSchemas()
	s.useGroups()
	s.useTransactions()
	s.useAdministration()
	s.useCluster()
	s.useMirrors()
	s.useQueues()
	s.useAccess()

	// Each operation is tried again without rights, without a login, with a misspelled parameter if it changes
	// something, and with a name that does not exist.
	for i, r := range slices.Collect(maps.Values(s.checker.succeeded)) {
		if strings.HasSuffix(r.path, "/openapi.json") {
			continue
		}
		if denied := s.nobody.send(r.method, r.path, r.body); denied.status != 403 {
			denied.want(200).without("orders", "billing", "payments")
		}
		s.anonymous.send(r.method, r.path, r.body).want(401)
		if path, _, _ := strings.Cut(r.path, "?"); r.method != "GET" {
			s.send(r.method, path+"?dryrun=true", r.body).want(400, "nothing was changed")
		}
		if parts := strings.Split(r.path, "/"); len(parts) > 4 && parts[3] != "stats" && parts[3] != "clients" {
			parts[4] = "missing" + strconv.Itoa(i)
			s.send(r.method, strings.Join(parts, "/"), r.body)
		}
	}
	// These objects take a failed broker, a slow reader, a full disk, a cluster, or from a minute to an hour of writes.
	s.checker.wantEverythingSeen("UnavailableCoordinator", "Skipped", "WriteStop", "ReplicaMove", "AutomaticMoves",
		"TopicGrowth", "DiskAlarm")
}

func tooLarge(limit int) string { return strings.Repeat(" ", limit+1) }

func (s session) useTopics() {
	s.examples("POST", "/topics", "/topics", 201)
	s.do("POST", "/topics", `{"name":"a","replication_factor":1,"dry_run":true}`, 200)
	s.do("POST", "/topics", `{"name":"orders"}`, 409)
	s.do("POST", "/topics", `{"name":"a","unknown":1}`, 400)
	s.do("POST", "/topics", tooLarge(maxBody), 413)
	s.produce("orders", "a", "b", "c")
	s.get("/topics?q=e&sort=-size&limit=1&hide_internal=true", 200).want(200, `"next"`)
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
	s.do("PATCH", "/topics/orders/settings", tooLarge(maxBody), 413)
	s.get("/topics/orders/settings", 200)

	s.createTopic("state", map[string]*string{"cleanup.policy": new("compact,delete"), "segment.bytes": new("100")})
	s.produce("state", "a", "b")
	s.get("/topics/state/explain", 200)
	deleted, err := s.admin.DeleteRecords(s.t.Context(), kadm.Offsets{"state": {0: {Topic: "state", At: 1}}})
	must(s.t, err)
	must(s.t, deleted.Error())
	s.await("/topics/state/explain?partition=0", `"removed_at"`)
	s.get("/topics/state/explain?partition=-1", 400)
	s.do("DELETE", "/topics/state?dry_run=true", "", 400)
	s.do("DELETE", "/topics/state", "", 204)
}

func (s session) useRecords() {
	s.createTopic("log", map[string]*string{"max.message.bytes": new("1000"), "retention.ms": new("-1")})
	tail := s.events(api + "/topics/log/tail?partition=0&isolation=read_uncommitted&max_field_bytes=2")
	s.checker.checkEvent(tail.next(), "status", "TailStatus")
	s.with("X-Record-Source", "shop").send("POST", api+"/topics/log?key=k&partition=0&timestamp=5", "not JSON").want(200)
	s.checker.checkEvent(tail.next(), "record", "Record")
	tail.Close()
	s.get("/topics/log/tail?after=x", 400)
	s.do("POST", "/topics/log?timeout_ms=0", "v", 400)
	s.do("POST", "/topics/log", tooLarge(1000), 413)

	s.examples("POST", "/topics/{topic}/records", "/topics/log/records", 200)
	s.do("POST", "/topics/log/records", `{"records":[{}]}`, 400)
	s.do("POST", "/topics/log/records", `{"records":[{"value":"`+tooLarge(1000)+`"}]}`, 413)

	for _, records := range []string{"/topics/log/records?partition=0&", "/topics/log/0/records?"} {
		var page struct{ Next string }
		s.get(records+"offset=1&limit=2&max_field_bytes=2", 200).decode(&page)
		s.get(records+"after="+url.QueryEscape(page.Next), 200)
		s.get(records+"time=1h&order=newest&isolation=read_uncommitted", 200)
		s.get(records+"key=order-1&since=1h&latest=true", 200)
		s.get(records+"key=6b&key_encoding=hex&text=json&ignore_case=true&field=id&header=source", 200)
		s.get(records+"order=random", 400)
		s.get(records+"offset=99", 416)
	}
	for offset, status := range map[string]int{"0": 200, "2": 204, "first": 400, "99": 416} {
		s.get("/topics/log/0/records/"+offset+"/value", status)
	}
}

func (s session) useGroups() {
	for _, group := range []string{"billing", "old"} {
		offsets := kadm.Offsets{"orders": {0: {Topic: "orders", At: 1, LeaderEpoch: -1}}}
		must(s.t, s.admin.CommitAllOffsets(s.t.Context(), group, offsets))
	}
	s.examples("POST", "/groups/{group}/reset", "/groups/old/reset", 200)
	var preview struct{ Plan string }
	s.do("POST", "/groups/old/reset?dry_run=true", `{"offset":"99"}`, 200).decode(&preview)
	s.do("POST", "/groups/old/reset", `{"plan":"`+preview.Plan+`"}`, 200)
	s.do("POST", "/groups/old/reset", `{}`, 400)
	s.do("POST", "/groups/old/reset", tooLarge(4<<20), 413)
	s.do("DELETE", "/groups/old", "", 204)

	s.joinAlone("billing")
	s.get("/groups/billing", 200)
	go s.joinRequest("billing").RequestWith(s.t.Context(), s.dial()) // a second member, which waits for the first
	s.await("/groups/billing/explain", `"in_progress":true`)
	s.get("/groups?topic=orders&type=classic&state=PreparingRebalance&sort=-lag", 200)
	s.get("/groups?verdict=unknown,stuck", 200)
	s.get("/groups?type=modern", 400)
	s.get("/groups/billing?span=1h&sort=-lag&limit=1", 200)
	s.get("/groups/billing?span=1y", 400)
	s.do("POST", "/groups/billing/reset", `{"to":"latest"}`, 409)
	s.do("DELETE", "/groups/billing", "", 409)
}

func (s session) useTransactions() {
	producer := s.dial(kgo.TransactionalID("payments"))
	must(s.t, producer.BeginTransaction())
	record := &kgo.Record{Topic: "orders", Partition: 2, Value: []byte("v")}
	must(s.t, producer.ProduceSync(s.t.Context(), record).FirstErr())
	s.get("/transactions?sort=since", 200)
	s.get("/transactions?after=x", 400)
	s.get("/transactions/payments/explain", 200)
	s.get("/topics/orders/explain", 200)
}

func (s session) useCluster() {
	s.do("POST", "/topics/orders/partitions/1/close?read=true", "", 200) // so that reads report it as unavailable
	s.get("/topics/orders/records", 200)
	for _, path := range []string{
		"/clients?sort=-bytes_in", "/brokers", "/stats", "/stats/history?span=24h", "/stats/history?topic=orders",
		"/stats/history?group=billing", "/openapi.json",
	} {
		s.get(path, 200)
	}
	s.get("/clients?limit=1001", 400)
	s.get("/clients/applications?sort=-connections", 200)
	s.get("/clients/applications?limit=1001", 400)
	s.do("PATCH", "/quotas", `{"client_id":"slowed","values":{"producer_byte_rate":5}}`, 200)
	s.dial(kgo.ClientID("slowed")).ProduceSync(s.t.Context(), &kgo.Record{Topic: "orders", Partition: 2})
	s.await("/clients/traffic?span=1h&topic=orders", "producer_byte_rate")
	s.get("/clients/traffic?span=1d", 400)
	s.dial().ProduceSync(s.t.Context(), &kgo.Record{Topic: "orders", Partition: 2, Timestamp: time.Now().AddDate(1, 0, 0)})
	s.get("/clients/refusals?sort=-count", 200).want(200, "invalid_timestamp")
	s.get("/clients/refusals?sort=colour", 400)
	s.get("/stats/history?span=1y", 400)
}
