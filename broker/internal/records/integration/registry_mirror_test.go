package integration_test

import (
	"encoding/json"
	"testing"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

func ask(c *kafkatest.Client, question string, in any) {
	c.T.Helper()
	body, _ := json.Marshal(in)
	if resp := kafkatest.Do[*protocol.QuestionResponse](c, 0, &protocol.QuestionRequest{Name: question, Body: body}); resp.ErrorCode != 0 {
		c.T.Fatalf("%s: %s", question, resp.ErrorMessage)
	}
}

func awaitHighest(b *brokertest.Broker, id int32) {
	b.T.Helper()
	waittest.For(b.T, func() bool {
		highest, _ := metanode.SchemaIDs(b.T.Context(), b.Tree())
		return highest["."] == id
	})
}

func TestFollowsAMirrorUntilItIsPromoted(t *testing.T) {
	t.Parallel()
	source, target := start(t), start(t)
	await := func(path string, status int) {
		waittest.For(t, func() bool { return target.Get(path).Status == status })
	}
	play(source, "POST /subjects/s/versions {$A} -> 200")
	play(target, "GET /subjects -> 200 []")
	ask(target.Broker.Dial(), mirrorapi.Create, mirrorapi.LinkRequest{
		Link: "old", Source: &mirrorapi.Source{Servers: []string{source.Broker.Addr()}}, Topics: new(".*"),
	})
	await("/schemas/ids/1", 200)
	play(source, "POST /subjects/gone/versions {$B} -> 200")
	await("/schemas/ids/2", 200)
	play(source, "DELETE /subjects/gone -> 200\nDELETE /subjects/gone?permanent=true -> 200")
	await("/schemas/ids/2", 404)
	play(target, `
		POST /subjects/s/versions {$SPACED} -> 200 "id":1
		POST /subjects/s/versions {$AB} -> 42205 mirror
		DELETE /subjects/s -> 42205`)
	awaitHighest(target.Broker, 2)

	ask(target.Broker.Dial(), mirrorapi.Failover, mirrorapi.StopRequest{})
	waittest.For(t, func() bool { return target.Broker.Topic("_schemas").Config().Mirror == "" })
	play(target, `POST /subjects/s/versions {$AB} -> 200 "version":2,"id":100003`)
}
