package integration_test

import (
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"gregor/broker"
	"gregor/broker/internal/registry"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/schema"
)

const (
	mapField   = `map<string, string> labels = 1;`
	entryField = `repeated LabelsEntry labels = 1; message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }`
	events     = `message Credited { int64 credit = 1; } message Debited { int64 debit = 1; }`
)

func account(body string) string  { return `syntax = "proto3"; message Account { ` + body + ` }` }
func protobuf(text string) string { return `{"schemaType":"PROTOBUF",` + field(text) + `}` }

func descriptor(t testing.TB, text string) string {
	parsed, err := schema.Parse(schema.Protobuf, text, nil)
	if err != nil {
		t.Fatal(err)
	}
	return protobuf(parsed.Serialized())
}

func TestWritersShareAnIDOnlyIfTheyCountAlike(t *testing.T) {
	const onePart, parts = `message Item {} Item item = 2;`, events + `Credited c = 2; Debited d = 3;`
	play(start(t), strings.NewReplacer(
		"$FILE", protobuf(account(mapField+events)), "$JAVA", protobuf(account(entryField+events)),
		"$PYTHON", descriptor(t, account(entryField+events)),
		"$ONE_FILE", protobuf(account(mapField+onePart)), "$ONE_PYTHON", descriptor(t, account(entryField+onePart)),
		"$TWO_FILE", protobuf(account(mapField+parts)), "$TWO_PYTHON", descriptor(t, account(entryField+parts)),
	).Replace(`
		POST /subjects/a/versions $FILE -> 200 "id":1,
		POST /subjects/a $JAVA -> 40403
		POST /subjects/a?normalize=true $PYTHON -> 40403
		POST /subjects/a/versions $JAVA -> 200 "id":2,
		POST /subjects/a/versions?normalize=true $PYTHON -> 200 "id":2,
		POST /subjects/a/versions?normalize=true $JAVA -> 200 "id":1,
		POST /subjects/one/versions $ONE_FILE -> 200 "id":3,
		POST /subjects/one $ONE_PYTHON -> 200 "id":3,
		POST /subjects/two/versions $TWO_FILE -> 200 "id":4,
		POST /subjects/two $TWO_PYTHON -> 200 "id":4,
		POST /subjects/two?normalize=true $TWO_PYTHON -> 200 "id":4,`))
}

func TestJavaRegistersATextThatAllCanRead(t *testing.T) {
	c := start(t)
	java := protobuf(account(entryField + events))
	c.Do("POST", "/subjects/a/versions", protobuf(account(mapField+events))).Want(200)
	c.Do("POST", "/subjects/a", java).Want(404, "version 1 has this file", "auto.register.schemas")
	c.Do("POST", "/subjects/a/versions", java).Want(200, `"id":2,`)
	c.Do("POST", "/subjects/a", java).Want(200, `"id":2,`, "LabelsEntry_Placeholder").Without("map_entry")
}

func TestAFileWithItsMapsFirstIsLoggedOnce(t *testing.T) {
	var log kafkatest.LogBuffer
	config := broker.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}
	c := clientOf(brokertest.New(t, config, t.TempDir(), on()...).MustStart())
	for i, body := range []string{events + entryField, entryField + events, entryField + events} {
		c.Do("POST", "/subjects/a/versions", descriptor(t, account(body))).Want(200)
		brokertest.Must(t, brokertest.Part[*registry.Ambiguities](c.Broker).Check(t.Context()))
		if strings.Count(log.String(), "a map above nested messages") != min(i, 1) {
			t.Fatalf("after request %d:\n%s", i, log.String())
		}
	}
}

func TestAStoredTextThatShiftsOnlyTypesOfFieldsIsLogged(t *testing.T) {
	var log kafkatest.LogBuffer
	config := broker.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}
	c := clientOf(brokertest.New(t, config, t.TempDir(), on()...).MustStart())
	c.Post("/subjects/a/versions", protobuf(account(mapField+events+`Credited c = 2; Debited d = 3;`))).Want(200)
	check := brokertest.Part[*registry.Ambiguities](c.Broker)
	for range 3 {
		brokertest.Must(t, check.Check(t.Context()))
	}
	if strings.Count(log.String(), "a map above nested messages") != 1 || len(check.Problems()) > 0 {
		t.Fatalf("got %v and\n%s", check.Problems(), log.String())
	}
}

func TestJavaScriptDoesNotCountEntries(t *testing.T) {
	c := start(t)
	sent := descriptor(t, account(entryField+events))
	c.Do("POST", "/subjects/a/versions", sent).Want(200, `"id":1,`)
	for method, path := range map[string]string{"POST": "/subjects/a/versions", "GET": "/schemas/ids/1"} {
		body := map[string]string{"POST": sent}[method]
		resp := c.With("Confluent-Client-Version", "javascript/1.10.1").Do(method, path+"?format=serialized", body).Want(200)
		var served struct{ Schema []byte }
		var file descriptorpb.FileDescriptorProto
		if err := errors.Join(json.Unmarshal([]byte(resp.Body), &served), proto.Unmarshal(served.Schema, &file)); err != nil {
			t.Fatal(err)
		}
		// It writes Credited with the index 0, and must find it at 1 in the records of Python.
		nested, index := file.MessageType[0].NestedType, map[string]int{"POST": 0, "GET": 1}[method]
		if nested[0].GetOptions().GetMapEntry() || nested[index].GetName() != "Credited" {
			t.Errorf("%s %s: got %v", method, path, nested)
		}
	}
}

func TestAmbiguousSchemaIsReportedUntilItIsReplaced(t *testing.T) {
	c := start(t)
	check := brokertest.Part[*registry.Ambiguities](c.Broker)
	want := func(count int) {
		t.Helper()
		if err := check.Check(t.Context()); err != nil || len(check.Problems()) != count {
			t.Fatalf("got %v and %v, want %d problems", check.Problems(), err, count)
		}
	}
	want(0)
	c.Do("POST", "/subjects/python/versions", descriptor(t, account(entryField+events))).Want(200)
	c.Do("POST", "/subjects/parts/versions", protobuf(account(mapField+`message Item {} Item item = 2;`))).Want(200)
	want(0)
	c.Do("POST", "/subjects/a/versions", protobuf(account(mapField+events))).Want(200)
	want(1)
	c.Do("POST", "/subjects/a/versions", protobuf(account(events+mapField))).Want(200, `"version":2`)
	c.Do("DELETE", "/subjects/a/versions/1", "").Want(200)
	want(0)
	c.Do("PUT", "/mode/old", `{"mode":"IMPORT"}`).Want(200)
	c.Do("POST", "/subjects/old/versions", `{"id":9,`+protobuf(account(entryField + events))[1:]).Want(200, "map_entry")
	want(1)
}
