package integration_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

// ask does what its parameter says, and otherwise tells who has asked.
const ask = relay.Question[string, string]("test")

// testCluster is two brokers that answer ask. Broker 1 hangs if asked to, and reports when that begins and ends.
type testCluster struct {
	*brokertest.Cluster
	hanging chan bool
}

func startCluster(t testing.TB, settings ...string) *testCluster {
	c := &testCluster{brokertest.NewCluster(t, 2, settings...).OnZooKeeper().StartAll(), make(chan bool, 2)}
	for id, b := range c.Brokers {
		registry := brokertest.Part[*relay.Registry](b)
		relay.Answer(registry, ask, func(ctx context.Context, req api.Request, what string) (string, error) {
			switch {
			case what == "hang" && id == 1:
				c.hanging <- true
				<-ctx.Done()
				c.hanging <- false
			case what == "panic":
				panic("a bug")
			case what == "read":
				registry.ChargeFetch(req, 1<<20)
			case what == "secret":
				return "", req.Check(api.Describe, api.Topic("secret"))
			}
			return fmt.Sprint(req.Principal, " ", req.Conn.Remote, " ", req.ClientID), nil
		})
	}
	return c
}

func secured(superUsers string) []string {
	return append(brokertest.WithUsers("broker", "admin", "alice"),
		"authorizer.class.name", config.StandardAuthorizer, "super.users", superUsers)
}

func (c *testCluster) caller(user string) relay.Caller {
	return brokertest.Part[*relay.Registry](c.Brokers[0]).
		NewCaller(api.Principal{Type: "User", Name: user}, netip.MustParseAddrPort("192.0.2.1:5"))
}

func question(c *kafkatest.Client, q *protocol.QuestionRequest) *protocol.QuestionResponse {
	return kafkatest.Do[*protocol.QuestionResponse](c, 0, q)
}

func TestEveryBrokerActsWithTheRightsOfTheUser(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, secured("User:broker;User:admin")...)
		alice, admin := c.caller("alice"), c.caller("admin")
		topic := kafkatest.NewTopic("t", -1, -1)
		topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 0}}}
		_, err := relay.Send[*kmsg.CreateTopicsResponse](t.Context(), admin, 0, kafkatest.CreateTopicsRequest(topic))
		brokertest.Must(t, err)
		c.WaitForISR("t", 0, 0, 1)

		const who = "User:alice 192.0.2.1:5 gregor-http"
		replies, silent, err := relay.AskAll(t.Context(), alice, ask, "")
		want := []relay.Reply[string]{{Broker: 0, Value: who}, {Broker: 1, Value: who}}
		if err != nil || len(silent) > 0 || !slices.Equal(replies, want) {
			t.Errorf("got %v, %v, %v", replies, silent, err)
		}
		for id := range int32(2) {
			_, err := relay.Ask(t.Context(), alice, id, ask, "secret")
			if kafkaerr.Of(err) != kerr.TopicAuthorizationFailed || !strings.Contains(*kafkaerr.Message(err), "User:alice") {
				t.Errorf("broker %d: got %v", id, err)
			}
		}

		produce := func(as relay.Caller) int16 {
			req := kafkatest.ProduceRequest("t", 0, -1, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1)))
			req.Version = 9
			resp, err := relay.Send[*kmsg.ProduceResponse](t.Context(), as, 1, req)
			brokertest.Must(t, err)
			return resp.Topics[0].Partitions[0].ErrorCode
		}
		kafkatest.WantCode(t, "alice", produce(alice), kerr.TopicAuthorizationFailed)
		if code := produce(admin); code != 0 || c.Brokers[1].LastStable("t", 0) != 1 {
			t.Errorf("admin got code %d, and the record must be committed when the response arrives", code)
		}
		if _, err := relay.Send[*kmsg.CreateACLsResponse](t.Context(), admin, 1, kmsg.NewPtrCreateACLsRequest()); err == nil {
			t.Error("a change of ACLs was forwarded")
		}
	})
}

func TestOnlyBrokersSpeakForOthers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		forged := func() *protocol.QuestionRequest {
			return &protocol.QuestionRequest{
				Name: "test", Body: []byte(`""`), PrincipalType: "User", PrincipalName: "admin", Address: "192.0.2.1:5",
			}
		}
		refused := func(what string, c *kafkatest.Client) {
			t.Helper()
			kafkatest.WantCode(t, what, question(c, forged()).ErrorCode, kerr.PrincipalDeserializationFailure)
		}
		b := startCluster(t, secured("User:broker")...).Brokers[0]
		refused("without CLUSTER_ACTION", b.DialAs("alice"))
		if resp := question(b.DialAs("broker"), forged()); !strings.Contains(string(resp.Body), "User:admin") {
			t.Errorf("a broker got %+v", resp)
		}
		resp := question(b.DialAs("alice"), &protocol.QuestionRequest{Name: "kafka.request", Body: []byte(`{"Key":3}`)})
		kafkatest.WantCode(t, "a client that forwards", resp.ErrorCode, kerr.InvalidRequest)

		refused("without a cluster", brokertest.Start(t, t.TempDir()).Dial())
		b = startCluster(t, "listeners", "PLAINTEXT://127.0.0.1:0,INTERNAL://127.0.0.1:0",
			"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT",
			"inter.broker.listener.name", "INTERNAL").Brokers[0]
		refused("on the clients' listener", b.Dial())
	})
}

func TestBadQuestionsLeaveTheConnectionOpen(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		client := startCluster(t).Brokers[0].Dial()
		for _, tc := range []struct {
			name, body string
			want       *kerr.Error
		}{
			{"other", `""`, kerr.UnsupportedVersion},
			{"brokers.bootstrap", `{}`, kerr.UnsupportedVersion}, // it would tell of another listener
			{"test", `{`, kerr.InvalidRequest},
			{"test", `"` + strings.Repeat("x", 2<<20) + `"`, kerr.InvalidRequest},
			{"test", `"panic"`, kerr.UnknownServerError},
		} {
			resp := question(client, &protocol.QuestionRequest{Name: tc.name, Body: []byte(tc.body)})
			kafkatest.WantCode(t, resp.ErrorMessage, resp.ErrorCode, tc.want)
		}
	})
}

func TestTheKeyIsAdvertisedOnlyToGregor(t *testing.T) {
	client := brokertest.New(t, broker.Config{}, t.TempDir()).MustStart().Dial()
	for software, want := range map[string]bool{protocol.SoftwareName: true, "librdkafka": false} {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = software, "1"
		keys := kafkatest.Do[*kmsg.ApiVersionsResponse](client, 3, req).ApiKeys
		if got := keys[len(keys)-1].ApiKey == protocol.QuestionKey; got != want {
			t.Errorf("listed for %s: %v", software, got)
		}
	}
}

func TestSilentBrokersAreNamedAndTheirWorkIsCancelled(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t)
		replies, silent, err := relay.AskEach(t.Context(), c.caller("a"), []int32{0, 1, 9}, ask, func(int32) string {
			return "hang"
		})
		want := []relay.Unreachable{
			{Broker: 1, Reason: "the request timed out"}, {Broker: 9, Reason: "it is not registered in the cluster"},
		}
		if err != nil || len(replies) != 1 || !slices.Equal(silent, want) {
			t.Fatalf("got %v, %v, %v", replies, silent, err)
		}

		c = startCluster(t)
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			<-c.hanging
			cancel()
		}()
		if _, err := relay.Ask(ctx, c.caller("a"), 1, ask, "hang"); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
		<-c.hanging
	})
}

func TestAQuotaOnAnotherBrokerThrottlesOnlyThatUser(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t)
		c.Brokers[1].Dial().SetQuota(relay.ConsoleClientID, quota.Consume, 1)
		waittest.For(t, func() bool {
			_, err := relay.Ask(t.Context(), c.caller("a"), 1, ask, "read")
			brokertest.Must(t, err)
			return c.caller("a").Throttled() > 0
		})
		if _, err := relay.Ask(t.Context(), c.caller("b"), 1, ask, ""); err != nil || c.caller("b").Throttled() > 0 {
			t.Errorf("another user got %v, throttled for %v", err, c.caller("b").Throttled())
		}
	})
}
