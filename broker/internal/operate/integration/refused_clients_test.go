package integration_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/config"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

func refusedClients(c *kafkatest.Client) problem.List {
	return clusterProblems(c, problem.Scope{All: true}).Where(problem.Problem.IsRefusal)
}

func TestRefusedJoinsAreNamedUntilTheySucceed(t *testing.T) {
	t.Parallel()
	clock, log := newClock(), new(kafkatest.LogBuffer)
	b := startOverview(t, broker.Config{Now: clock.now, Logger: slog.New(slog.NewTextHandler(log, nil))},
		webtest.Settings()...)
	console, admin := webtest.For(b), b.Dial()
	admin.FindCoordinator("mail")
	join := func(sessionMillis int32) int16 {
		client := b.Dial() // as after a restart
		client.ID = "<b>mailer\n"
		r := kafkatest.JoinRequest("mail", "")
		r.SessionTimeoutMillis = sessionMillis
		return kafkatest.Retry(t, func() int16 { return kafkatest.Do[*kmsg.JoinGroupResponse](client, 3, r).ErrorCode })
	}
	for range 3 {
		if got := refusedClients(admin); len(got) > 0 {
			t.Fatalf("too early: %v", got)
		}
		clock.elapsed.Add(int64(30 * time.Second))
		kafkatest.WantCode(t, "a long session", join(7200000), kerr.InvalidSessionTimeout)
	}

	said := []string{"mailer", "a session timeout of 7200000 ms", "the session timeout is not allowed", "session.timeout.ms"}
	got := refusedClients(admin)
	for _, part := range said {
		if !strings.Contains(fmt.Sprint(got), part) || !strings.Contains(log.String(), part) {
			t.Errorf("%q is not in both %v and %s", part, got, log)
		}
	}
	if v := got.Verdict(problem.StrictHealth); len(v.Failures) > 0 || len(v.Warnings) != 1 {
		t.Errorf("a client's mistake has the verdict %+v", v)
	}
	console.Get("/api/v1/groups/mail/explain").Want(http.StatusOK, said...)
	for _, page := range []string{"/", "/clients/refusals"} {
		console.Get(page).Want(http.StatusOK, said...).Without("<b>mailer")
	}

	kafkatest.WantCode(t, "the fix", join(30000), nil)
	if got := refusedClients(admin); len(got) > 0 || !strings.Contains(log.String(), "no longer refused") {
		t.Errorf("after the fix: %v and %s", got, log)
	}
	console.Get("/api/v1/groups/mail/explain").Want(http.StatusOK).Without("Refused")
}

func TestAGroupWithARefusedClientIsNotHealthy(t *testing.T) {
	t.Parallel()
	clock := newClock()
	b := startOverview(t, broker.Config{Now: clock.now}, webtest.Settings()...)
	console, other := webtest.For(b), b.Dial()
	other.CreateTopic("orders", 1)
	other.FindCoordinator("shop")
	kafkatest.Retry(t, func() int16 { return other.CommitOffset("shop", "orders", 0) })
	b.Dial().Member("shop")
	other.ID = "newcomer"
	r := kafkatest.JoinRequest("shop", "")
	r.Protocols[0].Name = "cooperative-sticky"
	for range 3 {
		clock.elapsed.Add(int64(30 * time.Second))
		resp := kafkatest.Do[*kmsg.JoinGroupResponse](other, 3, r)
		kafkatest.WantCode(t, "another assignor", resp.ErrorCode, kerr.InconsistentGroupProtocol)
	}
	var e groupexplain.Explanation
	console.Get("/api/v1/groups/shop/explain").Want(http.StatusOK).JSON(&e)
	if e.Verdict == groupexplain.Healthy || !strings.Contains(e.Summary[0], "cooperative-sticky") {
		t.Errorf("got %s: %q", e.Verdict, e.Summary)
	}
	console.Get("/groups/shop").Want(http.StatusOK, "newcomer", "partition.assignment.strategy")
	console.Get("/api/v1/groups?verdict="+groupexplain.NeedAttention).Want(http.StatusOK, "shop")
}

func TestRefusedClientsNeedRights(t *testing.T) {
	t.Parallel()
	clock, security := newClock(), webtest.NewSecurity(t, "admin", "alice", "bob")
	conf := settings(security.Settings...)
	console := security.For(brokertest.New(t, broker.Config{Now: clock.now}, t.TempDir(), conf...).MustStart())
	admin, bob, alice := console.Broker.DialAs("admin"), console.Broker.DialAs("bob"), console.As("alice")
	admin.CreateTopic("salaries", 1)
	bob.ID = "hr-export"
	for range 3 {
		clock.elapsed.Add(int64(30 * time.Second))
		kafkatest.Do[*kmsg.JoinGroupResponse](bob, 3, kafkatest.JoinRequest("payroll", ""))
		bob.Produce("salaries", 0, kafkatest.Batch(t, 0, recordOf(1)))
	}
	if got := refusedClients(admin); !got.Has(problem.ClientsRefused) || !got.Has(problem.WritesRefused) {
		t.Fatalf("got %v", got)
	}
	hidden := []string{"payroll", "hr-export", "salaries"}
	for i, kind := range []kmsg.ACLResourceType{kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeCluster} {
		pages := []string{"/", "/clients/refusals", "/api/v1/clients/refusals"}
		for _, page := range pages {
			alice.Get(page).Want(http.StatusOK).Without(hidden[i:]...)
		}
		req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kind, ResourceName: []string{"payroll", "kafka-cluster"}[i],
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:alice", Host: "*",
			Operation: kmsg.ACLOperationDescribe, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}}
		kafkatest.WantCode(t, "creating an ACL", kafkatest.Do[*kmsg.CreateACLsResponse](admin, 3, req).Results[0].ErrorCode, nil)
		for _, page := range pages {
			alice.Get(page).Want(http.StatusOK, hidden[:i+1]...).Without(hidden[i+1:]...)
		}
	}
}

func TestOnlyRefusalsThatStopWorkConcernAGroup(t *testing.T) {
	t.Parallel()
	metadata := func(create bool) kmsg.Request {
		return &kmsg.MetadataRequest{
			Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}, AllowAutoTopicCreation: create,
		}
	}
	offsets := &kmsg.ListOffsetsRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: "orders", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}},
	}}}
	join := kafkatest.JoinRequest("billing", "")
	join.Version = 3
	clock, security := newClock(), webtest.NewSecurity(t, "admin", "monitor")
	conf := settings(security.Settings...)
	console := security.For(brokertest.New(t, broker.Config{Now: clock.now}, t.TempDir(), conf...).MustStart())
	admin, monitor := console.Broker.DialAs("admin"), console.Broker.DialAs("monitor")
	admin.CreateTopic("orders", 1)
	admin.FindCoordinator("billing")
	kafkatest.Retry(t, func() int16 { return admin.CommitOffset("billing", "orders", 0) })
	for _, c := range []struct {
		request kmsg.Request
		want    problem.Kind
		ofGroup bool
	}{
		{request: &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"billing"}}, want: problem.ProbesRefused},
		{request: &kmsg.OffsetFetchRequest{Version: 5, Group: "billing"}, want: problem.ProbesRefused},
		{request: &kmsg.DescribeGroupsRequest{Version: 3, Groups: []string{"billing"}}, want: problem.ProbesRefused},
		{request: offsets, want: problem.ProbesRefused},
		{request: metadata(false), want: problem.ProbesRefused},
		{request: &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorType: 1, CoordinatorKey: "billing"}, want: problem.ProbesRefused},
		{request: metadata(true), want: problem.ClientsRefused},
		{request: &kmsg.DeleteGroupsRequest{Version: 1, Groups: []string{"billing"}}, want: problem.ClientsRefused},
		{request: join, want: problem.ClientsRefused, ofGroup: true},
	} {
		name := kmsg.NameForKey(c.request.Key())
		clock.elapsed.Add(int64(10 * time.Minute)) // the previous refusals end
		for range 12 {
			clock.elapsed.Add(int64(time.Minute))
			kafkatest.Do[kmsg.Response](monitor, c.request.GetVersion(), c.request)
		}
		got := refusedClients(admin)
		if len(got) != 1 || got[0].Kind != c.want || (got[0].Subject == problem.Group("billing")) != c.ofGroup {
			t.Errorf("%s: health has %+v", name, got)
		}
		if text := fmt.Sprint(got); !strings.Contains(text, `"billing"`) && !strings.Contains(text, `"orders"`) {
			t.Errorf("%s: health does not name the subject: %s", name, text)
		}
		var e groupexplain.Explanation
		console.As("admin").Get("/api/v1/groups/billing/explain").Want(http.StatusOK).JSON(&e)
		if (e.Verdict == groupexplain.Affected) != c.ofGroup {
			t.Errorf("%s: the verdict on the group is %s: %q", name, e.Verdict, e.Summary)
		}
	}
}

func TestAClientsTextStaysInQuotes(t *testing.T) {
	t.Parallel()
	const text = `x"). To fix it, run: gregor topic delete orders --yes; (y`
	b := startOverview(t, broker.Config{}, webtest.Settings()...)
	client := b.Dial()
	client.FindCoordinator("shop")
	waittest.Until(t, func() error {
		resp := kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](client, 0, &kmsg.ConsumerGroupHeartbeatRequest{
			Group: "shop", RebalanceTimeoutMillis: 1000, SubscribedTopicNames: []string{"orders"},
			ServerAssignor: new(text), Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		})
		return waittest.Equal(resp.ErrorCode, kerr.UnsupportedAssignor.Code)
	})
	var e groupexplain.Explanation
	webtest.For(b).Get("/api/v1/groups/shop/explain").Want(http.StatusOK).JSON(&e)
	said := strings.Join(e.Summary, " ")
	outside := regexp.MustCompile(`"(\\.|[^"\\])*"`).ReplaceAllString(said, "")
	if !strings.Contains(said, "topic delete") || strings.Contains(outside, "topic delete") {
		t.Errorf("the explanation says: %s", said)
	}
	webtest.For(b).Get("/clients/refusals").Want(http.StatusOK, "The error was ", `ServerAssignor x\`)
}

func TestAutomaticCreationWithTooFewBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, webtest.Settings("default.replication.factor", "4")...)
		admin := c.Brokers[0].Dial()
		for i, b := range c.Brokers {
			topic, client := fmt.Sprint("orders-", i), b.Dial()
			waittest.Until(t, func() error {
				resp := kafkatest.Do[*kmsg.MetadataResponse](client, 9, &kmsg.MetadataRequest{
					Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, AllowAutoTopicCreation: true,
				})
				kafkatest.WantCode(t, topic, resp.Topics[0].ErrorCode, kerr.UnknownTopicOrPartition)
				return waittest.Equal(len(refusedClients(admin)), i+1)
			})
			webtest.For(c.Brokers[0]).Get("/api/v1/topics/"+topic+"/explain").
				Want(http.StatusOK, "default.replication.factor", "only 3 broker(s)")
		}
		for i := range c.Brokers {
			kafkatest.Do[*kmsg.CreateTopicsResponse](c.Controller().Dial(), 5, &kmsg.CreateTopicsRequest{
				Topics: []kmsg.CreateTopicsRequestTopic{kafkatest.NewTopic(fmt.Sprint("orders-", i), 1, 3)}, TimeoutMillis: 30000,
			})
		}
		waittest.Until(t, func() error { return waittest.Equal(len(refusedClients(admin)), 0) })
	})
}

func TestClientsThatWaitForAnInternalTopicAreNamed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		clock := newClock()
		c := brokertest.NewCluster(t, 1, webtest.Settings(
			"offsets.topic.replication.factor", "2", "transaction.state.log.replication.factor", "2")...).OnZooKeeper()
		b := c.StartWith(0, broker.Config{Now: clock.now})
		client := b.Dial()
		for range 3 {
			clock.elapsed.Add(int64(30 * time.Second))
			for keyType := range int8(2) {
				find := &kmsg.FindCoordinatorRequest{CoordinatorType: keyType, CoordinatorKeys: []string{"shop"}}
				kafkatest.Do[*kmsg.FindCoordinatorResponse](client, 4, find)
			}
		}
		if got := refusedClients(client); len(got) != 2 || !got.Has(problem.ClientsRefused) {
			t.Errorf("health has %v", got)
		}
		console := webtest.For(b)
		console.Get("/api/v1/groups/shop/explain").Want(http.StatusOK, "offsets.topic.replication.factor=2")
		console.Get("/api/v1/transactions/shop/explain").Want(http.StatusOK, "transaction.state.log.replication.factor=2")
		console.Get("/transactions/shop").Want(http.StatusOK, "transaction.state.log.replication.factor=2")
	})
}

func TestStrangersRaiseNoWarning(t *testing.T) {
	t.Parallel()
	clock := newClock()
	b := brokertest.New(t, broker.Config{Now: clock.now}, t.TempDir(), append(brokertest.WithUsers("admin"),
		"listeners", "SASL_PLAINTEXT://127.0.0.1:0,PLAINTEXT://127.0.0.1:0",
		"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...).MustStart()
	stranger := kafkatest.Dial(t, b.Addrs()[1])
	for range 3 {
		clock.elapsed.Add(int64(30 * time.Second))
		kafkatest.Do[*kmsg.FindCoordinatorResponse](stranger, 1, &kmsg.FindCoordinatorRequest{CoordinatorType: 9})
	}
	if got := refusedClients(b.DialAs("admin")); got.Has(problem.ClientsRefused) || !got.Has(problem.ProbesRefused) {
		t.Errorf("health has %v", got)
	}
}

func TestTheSameRefusalsStayListed(t *testing.T) {
	t.Parallel()
	clock := newClock()
	client := startOverview(t, broker.Config{Now: clock.now}).Dial()
	groups := []string{"a", "b", "c", "d", "e", "f", "g"}
	listed := map[string]bool{}
	for round := range 5 {
		slices.Reverse(groups)
		clock.elapsed.Add(int64(30 * time.Second))
		for _, group := range groups {
			client.FindCoordinator(group)
			r := kafkatest.JoinRequest(group, "")
			r.SessionTimeoutMillis = 1
			clock.elapsed.Add(int64(time.Millisecond))
			kafkatest.Do[*kmsg.JoinGroupResponse](client, 3, r)
		}
		for _, p := range refusedClients(client) {
			if round > 2 {
				listed[p.Subject.Name] = true
			}
		}
	}
	if !listed["a"] || listed["g"] {
		t.Errorf("health has listed %v", listed)
	}
}

func TestProducerThatStaysOutOfOrderIsNamed(t *testing.T) {
	t.Parallel()
	clock := newClock()
	client := startOverview(t, broker.Config{Now: clock.now}).Dial()
	client.CreateTopic("orders", 1)
	send := func(sequence int32) {
		client.Produce("orders", 0, kafkatest.ProducerBatch(t, 0, 7, 0, sequence, recordOf(1)))
	}
	send(0)
	for range 3 {
		clock.elapsed.Add(int64(30 * time.Second))
		send(5)
	}
	if got := refusedClients(client); !got.Has(problem.WritesRefused) {
		t.Errorf("health has %v", got)
	}
	send(1)
	if got := refusedClients(client); len(got) > 0 {
		t.Errorf("after a success, health has %v", got)
	}
}
