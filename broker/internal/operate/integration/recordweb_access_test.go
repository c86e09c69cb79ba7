package integration_test

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
)

// setRight allows or denies alice an operation on the topic t.
func (f recordPages) setRight(permission kmsg.ACLPermissionType, op kmsg.ACLOperation) {
	req := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal:           "User:alice", Host: "*", Operation: op, PermissionType: permission,
	}}}
	f.want(kafkatest.Do[*kmsg.CreateACLsResponse](f.kafka, 3, req).Results[0].ErrorCode, 0)
}

func TestRightsAndTheAuditLog(t *testing.T) {
	t.Parallel()
	security, logged := webtest.NewSecurity(t, "admin", "alice"), new(kafkatest.LogBuffer)
	config := broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}
	b := brokertest.New(t, config, t.TempDir(), security.Settings...).MustStart()
	f := recordPages{security.For(b).As("alice"), b.DialAs("admin")}
	f.kafka.CreateTopic("t", 1)
	f.write(0, at(1, "k", "secret"))

	reads := []string{
		"/records", "/records?key=k", "/records?text=secret", "/records?field=a&header=h", "/0/records?offset=9",
		"/7/records", "/0/records/0/value", "/tail",
	}
	for _, path := range reads {
		absent := f.Get("/api/v1/topics/absent" + path).Want(403).Body
		f.want(f.Get(topicPath+path).Want(403).Body, strings.ReplaceAll(absent, "absent", "t"))
	}
	f.Post(topicPath, "x").Want(403)
	f.Post("/api/v1/topics/absent/records", "x").Want(403)

	f.setRight(kmsg.ACLPermissionTypeAllow, api.Write)
	f.Form("/topics/t", "record_value", "mine").Follow().Want(403, "at offset 1", "record_value").Without("secret")
	f.want(strings.Count(logged.String(), "records read"), 0)

	f.setRight(kmsg.ACLPermissionTypeAllow, api.Read)
	f.want(f.read("").values(), "secret mine")
	events := f.Events(topicPath + "/tail")
	f.setRight(kmsg.ACLPermissionTypeDeny, api.Read)
	f.write(0, at(1, "k", "secret"))
	rest := events.Rest()
	f.want([]any{len(rest), strings.Contains(rest[1].Data, "TOPIC_AUTHORIZATION_FAILED")}, "[2 true]")
	f.want(strings.Count(logged.String(), `msg="records read"`), 2)
}

func TestReadsCountAgainstTheFetchQuota(t *testing.T) {
	f := startRecordPages(t, 2)
	for i, value := range []string{"first", "newest", "older"} {
		f.write(int32(min(i, 1)), at([]int64{1, 3, 2}[i], []string{"a", "a", "b"}[i], value))
	}
	f.write(0, at(2, "a", "second"))
	f.write(0, at(4, "b", "other"))
	f.kafka.SetQuota(relay.ConsoleClientID, quota.Consume, 1)

	// The quota leaves each step one batch. A command goes on after its pause, which this caller need not make.
	registry := brokertest.Part[*relay.Registry](f.Broker)
	caller := registry.NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
	for latest, want := range map[bool]string{false: "[second newest first]", true: "[second newest]"} {
		q := protocol.SearchQuery{
			Source: protocol.Source{Topic: "t", Cut: 10}, Key: []byte("a"), Limit: 9, Latest: latest,
		}
		var values []string
		for step := 0; step == 0 || q.After != ""; step++ {
			found, err := relay.Ask(t.Context(), caller, f.Broker.NodeID(), protocol.Search, q)
			brokertest.Must(t, err)
			f.want(step == 0 && found.Complete || strings.Contains(found.Summary, "No record"), false)
			for _, r := range found.Records {
				values = append(values, string(r.Value.Data))
			}
			q.After = found.Next
		}
		f.want(values, want)
	}
	f.Get(topicPath + "/records").Want(429)

	q := recordview.Query{Source: protocol.Source{Topic: "t", Cut: 1}, Limit: 9}
	p, err := recordview.Read(t.Context(), caller, q)
	f.want([]any{len(p.Records), p.Partial, p.HasNewer, err}, "[1 true true <nil>]")
}
