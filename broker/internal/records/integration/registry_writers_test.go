package integration_test

import (
	"encoding/json"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
)

func asGo(c *webtest.Client) *webtest.Client { return c.With("User-Agent", "Go-http-client/1.1") }

func TestGoGetsOnlyAVersionThatShowsWhereItsMapsAre(t *testing.T) {
	c := start(t)
	printed := protobuf(account(mapField + events))
	want := func(status int, text string) {
		t.Helper()
		asGo(c).Post("/subjects/a/versions", printed).Want(status, text)
		asGo(c).Post("/subjects/a", printed).Want(status, text)
	}
	asGo(c).Post("/subjects/a/versions", printed).Want(422, "gregor schema create")
	c.Post("/subjects/a/versions", printed).Want(200, `"id":1,`)
	want(422, "gregor schema create")
	c.Post("/subjects/a/versions", descriptor(t, account(entryField+events))).Want(200, `"id":2,`)
	want(200, `"id":2,`)
	c.Post("/subjects/a/versions", protobuf(account(events+mapField))).Want(200, `"id":3,`)
	want(422, "versions 2 and 3")
	c.Do("DELETE", "/subjects/a/versions/2", "").Want(200)
	want(200, `"id":3,`)

	asGo(c).Post("/subjects/imported.proto/versions", printed).Want(200)
	asGo(c).Post("/subjects/parts/versions", protobuf(account(mapField+events+`Credited c = 2; Debited d = 3;`))).Want(200)
}

func TestAWriterCannotChooseAVersionThatCountsDifferently(t *testing.T) {
	c := start(t)
	javaScript := c.With("Confluent-Client-Version", "javascript/1.10.1")
	compiled := descriptor(t, account(entryField+events))
	c.Post("/subjects/file/versions", protobuf(account(mapField+events))).Want(200, `"id":1,`)
	c.Post("/subjects/python/versions", compiled).Want(200, `"id":2,`)
	javaScript.Post("/subjects/js/versions", compiled).Want(200, `"id":3,`)

	// choose makes the requests of serializers with use.latest.version and use.schema.id.
	choose := func(client *webtest.Client, format, subject, id string, status int) {
		t.Helper()
		client.Get("/subjects/" + subject + "/versions/latest?format=" + format).Want(status)
		client.Get("/subjects/" + subject + "/versions/1?format=" + format).Want(200)
		body := client.Get("/schemas/ids/" + id + "?subject=" + subject + "&format=" + format).Want(200).Body
		var served struct{ Schema string }
		brokertest.Must(t, json.Unmarshal([]byte(body), &served))
		if client != javaScript {
			body = protobuf(served.Schema)
		}
		client.Post("/subjects/"+subject, body).Want(status)
	}
	want := func(subject, id string, countingMaps, skippingMaps int) {
		t.Helper()
		choose(c, "", subject, id, 200)
		choose(c, "serialized", subject, id, 200)
		choose(c.With("Confluent-Client-Version", "dotnet/2.15.0"), "", subject, id, countingMaps)
		choose(asGo(c), "", subject, id, countingMaps)
		choose(javaScript, "serialized", subject, id, skippingMaps)
	}
	want("file", "1", 422, 200)
	want("python", "2", 200, 422)
	want("js", "3", 422, 200)
	for _, subject := range []string{"file", "python", "js"} {
		c.Post("/subjects/"+subject+"/versions", protobuf(account(events+mapField))).Want(200, `"id":4,`)
		want(subject, "4", 200, 200)
	}
}
