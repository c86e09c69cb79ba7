package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
)

func register(t *testing.T, registry, subject string, request map[string]any) {
	t.Helper()
	body, err := json.Marshal(request)
	check(t, err)
	resp, err := http.Post("http://"+registry+"/subjects/"+url.PathEscape(subject)+"/versions", "application/json",
		bytes.NewReader(body))
	check(t, err)
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		t.Fatalf("registering %q: %s", subject, resp.Status)
	}
}

func schemas(t *testing.T, b *browser, registry string) {
	const invoice = `{"type":"record","name":"Invoice","fields":[{"name":"id","type":%q},{"name":"total","type":"Money"}%s]}`
	money := []map[string]any{{"name": "Money", "subject": "money", "version": 1}}
	register(t, registry, "money", map[string]any{
		"schema": `{"type":"record","name":"Money","fields":[{"name":"cents","type":"int"}]}`,
	})
	register(t, registry, "invoices-value", map[string]any{"schema": fmt.Sprintf(invoice, "int", ""), "references": money})
	register(t, registry, "invoices-value", map[string]any{
		"schema": fmt.Sprintf(invoice, "long", `,{"name":"note","type":"string","default":""}`), "references": money,
	})
	register(t, registry, "invoices-key", map[string]any{"schema": `"string"`})
	for _, field := range []string{"", "int32 n = 1;"} {
		register(t, registry, hostile, map[string]any{
			"schemaType": "PROTOBUF", "schema": "syntax = \"proto3\";\nmessage M {" + field + "} // " + hostile,
		})
	}

	b.follow("Schemas")
	b.see("invoices-value", "Protobuf")
	b.audit("schemas")
	b.follow(shownHostile)
	b.see("} // " + shownHostile)
	b.follow("Changes")
	b.see("- message M {} // " + shownHostile)

	b.follow("Schemas")
	b.filter("value")
	b.miss("invoices-key")
	b.follow("invoices-value")
	b.see("Version 2", "BACKWARD", `"name": "note"`)
	b.audit("schema")
	b.submit("Show", "compare", "1")
	b.waitFor(`document.querySelector("del").innerText.includes('"int"')`)
	b.audit("schema-changes")
	b.follow("money, version 1")
	b.see(`"cents"`)

	b.follow("New version")
	b.submit("Check compatibility", "schema", `"string"`)
	b.see("not compatible")
	b.audit("schema-register")
	b.submit("Register", "subject", "names")
	b.see("is version 1")
	b.follow("Delete subject")
	b.follow("Permanent")
	b.audit("schema-delete")
	b.submit("Delete permanently", "confirm", "names")
	b.see("Deleted 1 version")
}

func decodedRecords(t *testing.T, b *browser, broker *harness.Broker) {
	broker.Create(t, 1, nil, "invoices")
	producer := broker.Client(t)
	produce(t, producer, &kgo.Record{Topic: "invoices", Value: []byte("\x00\x00\x00\x00\x63unknown")})
	b.open("/topics/invoices?produce=1")
	b.fill("Produce", "record_key", `"a-7"`, "record_value", `{"id":7}`)
	b.load(http.StatusBadRequest, b.mouse("Produce"))
	b.see("does not fit version 2 of invoices-value")
	b.submit("Produce", "record_value", `{"id":7,"total":{"cents":1250},"note":"<img data-injected>"}`)
	b.follow("Produce a record")
	b.expand(0)
	b.expand(1)
	b.see(`"cents": 1250`, "invoices-value, version 2", "Not decoded: Schema 99")
	b.audit("decoded")
	b.follow("Find this key")
	b.topRow(`"a-7"`)

	b.open("/topics/invoices")
	b.click("Live tail")
	b.see("new records appear")
	produce(t, producer, &kgo.Record{Topic: "invoices", Value: []byte{0, 0, 0, 0, 2, 16, 2}})
	b.topRow(`{"id":8,"total":{"cents":1}}`)
	b.open("/topics/invoices?field=total.cents=1250")
	b.topRow(`{"id":7,`)
}
