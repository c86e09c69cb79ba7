package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/config"
)

func TestAnonymousConsoleHasTheRightsOfTheKafkaPort(t *testing.T) {
	c := webtest.Start(t, "gregor.http.allow.anonymous", "true", "broker.id", "0",
		"authorizer.class.name", config.StandardAuthorizer, "allow.everyone.if.no.acl.found", "true",
		"sasl.enabled.mechanisms", "SCRAM-SHA-256")
	c.Get("/api/v1/clients").Want(200)
	c.With("Host", "rebound.example.com").Get(brokers).Want(421)
	c.With("Origin", "http://other.example.com").Post("/api/v1/topics", `{"name":"a"}`).Want(403, "another site")

	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:ANONYMOUS", Host: "127.0.0.1",
		Operation: kmsg.ACLOperationAlterConfigs, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	kafkatest.Do[*kmsg.CreateACLsResponse](c.Broker.Dial(), 1, req)
	c.Get("/api/v1/clients").Want(403, "User:ANONYMOUS")

	t.Log(c.Broker.Dial().IncrementalAlter(kmsg.ConfigResourceTypeBroker, "0", false,
		kafkatest.Set("listeners", "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://localhost:0")))
	c.Get("/api/v1/topics").Want(403, "the console is closed")
}

// Without TLS, browsers send Sec-Fetch-* only to localhost.
func TestOtherSitesWithoutFetchHeaders(t *testing.T) {
	c := webtest.Start(t)
	c.With("Referer", c.URL+"/topics").Get(brokers).Want(200)
	c.With("Origin", c.URL).Get(brokers).Want(200)
	c.With("Origin", "null").Get(brokers).Want(403, "another site")
	elsewhere := c.With("Referer", "http://other.example.com/")
	elsewhere.Get(brokers).Want(403, "another site")
	elsewhere.Get("/brokers").Want(200) // a link
}

func TestLoginBehindAProxy(t *testing.T) {
	c := webtest.Start(t, "gregor.http.behind.tls.proxy", "true", "gregor.http.allowed.hosts", "kafka.example.com")
	webtest.SetPassword(c.Broker, c.Broker.Dial(), "alice", brokertest.Password("alice"))
	c.Get(brokers).Want(401)
	c.As("alice").Get(brokers).Want(200)

	browser := c.With("Host", "kafka.example.com").With("Origin", "https://kafka.example.com")
	browser.With("X-Forwarded-Proto", "http").Get("/login").Want(403, "without TLS")
	browser = browser.With("X-Forwarded-Proto", "https")
	resp := browser.Form("/login", "user", "alice", "password", brokertest.Password("alice")).Want(303)
	cookie, attributes, _ := strings.Cut(resp.Header.Get("Set-Cookie"), ";")
	if !strings.Contains(attributes, "Secure") {
		t.Errorf("the cookie has only %s", attributes)
	}
	browser.With("Cookie", cookie).Get("/brokers").Want(200, "Log out")
}
