package integration_test

import (
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/registry"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/schema/schemaclient"
	"gregor/internal/testkit/waittest"
)

const registryListener = "gregor.registry.listener"

func startWithRegistry(t *testing.T) recordPages {
	t.Parallel()
	c := webtest.Start(t, registryListener, "127.0.0.1:0", "log.retention.ms", "-1")
	f := recordPages{c, c.Broker.Dial()}
	f.kafka.CreateTopic("t", 1)
	return f
}

func (f recordPages) registry() schemaclient.Client {
	admin, from := api.Principal{Type: "User", Name: "admin"}, netip.MustParseAddrPort("127.0.0.1:1")
	return schemaclient.Over(registry.Transport(brokertest.Part[*relay.Registry](f.Broker).NewCaller(admin, from)))
}

// register adds an Avro record with one field.
func (f recordPages) register(subject, field, fieldType string) {
	f.T.Helper()
	text := fmt.Sprintf(`{"type":"record","name":"R","doc":"<b>","fields":[{"name":%q,"type":%q}]}`, field, fieldType)
	_, _, err := f.registry().Register(f.T.Context(), subject, schemaclient.Schema{Text: text})
	brokertest.Must(f.T, err)
}

func TestTheConsoleWithoutARegistry(t *testing.T) {
	f := startRecordPages(t, 1)
	f.write(0, at(1, "k", "\x00\x00\x00\x00\x01\x02"))
	f.Get("/schemas").Want(200, "registry is off")
	f.Get("/api/v1/schemas/t-value").Want(404, registryListener)
	f.Get("/topics/t?produce=1").Want(200, "00 01 02").Without("Not decoded", "key_schema")
	f.Post(topicPath+"?schema=t-value", "1").Want(400, registryListener)
}

func TestSubjectPages(t *testing.T) {
	f := startWithRegistry(t)
	f.register("a/<b>", "n", "int")
	f.register("a/<b>", "n", "long")
	const path = "/schemas/a%2F%3Cb%3E"
	f.Get("/schemas").Want(200, path).Without("<b>")
	f.Get("/api/v1"+path).Want(200, `"version":2`, `"versions":[1,2]`, `"compatibility":"BACKWARD"`, `"mode":"READWRITE"`)
	f.Get(path+"?compare=1").Want(200, "int&#34;</del>", "long&#34;</ins>").Without("<b>")
	f.Get(path+"?compare=2").Want(200, "the same text")
	f.Get(path + "?compare=3").Want(404)
	_, err := f.registry().DeleteSubject(t.Context(), "a/<b>", sr.SoftDelete)
	brokertest.Must(t, err)
	f.Get(path).Want(404)
	f.Get(path+"?version=1").Want(200, "Version 1 is deleted").Without("<b>")
}

func TestAKeySchemaWithUnknownRules(t *testing.T) {
	f := startWithRegistry(t)
	odd := schemaclient.Schema{Text: `"int"`, RuleSet: []byte(`{"domainRules":[{"name":"r","kind":"FUTURE"}]}`)}
	_, _, err := f.registry().Register(t.Context(), "t-key", odd)
	brokertest.Must(t, err)
	f.Get("/schemas").Want(200, "t-key")
	f.Post(topicPath+"?key_schema=t-key&key=7", "v").Want(400, "cannot run its rule")
	f.write(0, at(1, "\x00\x00\x00\x00\x01\x0e", "v"))
	f.Get("/topics/t").Want(200, "<bdi>7</bdi>")
	f.Get("/topics/t?key=7").Want(200, "<bdi>7</bdi>")
	f.Get("/topics/t?key=8").Want(200, "No record has this key")
}

func TestProducingWithASchema(t *testing.T) {
	f := startWithRegistry(t)
	f.register("t-value", "n", "int")
	const batch = topicPath + "/records?schema=t-value"
	f.Post(batch, `{"records":[{"value":{"n":1}},{"value":{"n":"x"}}]}`).Want(400, "records[1]", "nothing was written")
	f.Post(batch, `{"records":[{"value":"AA==","value_encoding":"base64"}]}`).Want(400, "must be JSON")
	f.Post(topicPath+"?schema=absent", "{}").Want(404)
	f.Post(topicPath+"?message=M", "{}").Want(400, "no schema")
	f.Post(batch, `{"records":[{"key":"k","value":{"n":21}},{"value":null}]}`).Want(200, `"offset":"0"`)
	f.want(f.Get(topicPath+"/0/records/0/value").Body, "\x00\x00\x00\x00\x01\x2a")
	f.Get(topicPath + "/0/records/1/value").Want(204)
	f.Get(topicPath + "/records").Want(200).Without("decoded")
	f.Get("/topics/t?format=hex").Want(200, "00 01 2a").Without("version 1")
}

func TestARecordWithoutItsSchemaIsMarked(t *testing.T) {
	f := startWithRegistry(t)
	f.write(0, at(1, "k", `{"n":1}`))
	f.Get("/topics/t").Want(200).Without("Not decoded")
	f.register("t-value", "n", "int")
	f.Get("/topics/t").Want(200, "Not decoded</span>", "expect one of t-value").Without("one of t-key")
}

func TestPagesOfRecordsThatExpandLoseNone(t *testing.T) {
	f := startWithRegistry(t)
	f.register("t-value", "n", "string")
	records := make([]kafkatest.Record, 50)
	for i := range records {
		// A string of 16 KiB, each byte of which takes six in JSON.
		records[i] = at(1, "k", "\x00\x00\x00\x00\x01\x80\x80\x02"+strings.Repeat("\x01", 16<<10))
	}
	f.write(0, records...)
	next, pages := int64(len(records)), 0
	for p := (page{More: true}); p.More; pages++ {
		p = f.read("decode&order=newest&after=%s", p.Next)
		for _, r := range p.Items {
			next--
			f.want(r.Offset, next)
		}
	}
	f.want([]any{next, pages > 1}, "[0 true]")
}

func TestDecodingNeedsTheRightToReadTheSchema(t *testing.T) {
	t.Parallel()
	security := webtest.NewSecurity(t, "admin", "alice")
	settings := append(security.Settings, registryListener, "127.0.0.1:0", "gregor.http.behind.tls.proxy", "true")
	b := brokertest.New(t, broker.Config{}, t.TempDir(), settings...).MustStart()
	f := recordPages{security.For(b).As("admin"), b.DialAs("admin")}
	f.kafka.CreateTopic("t", 1)
	f.register("private", "salary", "int")
	f.Post(topicPath+"?schema=private", `{"salary":7}`).Want(200)
	f.Get("/topics/t").Want(200, "salary", "private?version=1") // the schema is in the cache now

	f.setRight(kmsg.ACLPermissionTypeAllow, kmsg.ACLOperationAll)
	alice := f.As("alice")
	alice.Get("/topics/t").Want(200, "00 01 0e", "Not decoded: schema 1").Without("salary", "private")
	alice.Get(topicPath+"/records?field=salary").Want(200, `"items":[]`, `"not_json":true`)
	alice.Get(topicPath+"/records?text=salary").Want(200, `"items":[]`)
	alice.Get("/schemas").Want(200).Without("private")
	alice.Get("/schemas/private").Want(403)
	alice.Post(topicPath+"?schema=private", "{}").Want(403)

	f.register("t-value", "salary", "int")
	alice.Get("/topics/t").Want(200, "salary", "t-value?version=1").Without("private")
}

func TestTheLeaderDecodesWholeValues(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, webtest.Settings(registryListener, "127.0.0.1:0")...).OnZooKeeper().StartAll()
		c.CreateTopic("t", []int32{1})
		f := recordPages{Client: webtest.For(c.Brokers[0])}
		waittest.For(t, func() bool { return f.Get(topicPath+"/0/records").Status == 200 })
		f.register("t-value", "name", "string")
		f.Post(topicPath+"?schema=t-value", `{"name":"a long name"}`).Want(200)
		for _, condition := range []string{"", "field=name=a+long+name", "text=%22name%22"} {
			waittest.For(t, func() bool { // a lookup on a busy machine can run out of time
				body := f.Get(topicPath + "/records?decode&max_field_bytes=10&" + condition).Body
				return strings.Contains(body, `"value_decoded":{"json":"{\"name\":\"a","truncated":true`)
			})
		}
	})
}

func TestSchemasAreRegisteredCheckedAndDeleted(t *testing.T) {
	t.Parallel()
	security, logged := webtest.NewSecurity(t, "admin", "alice"), new(kafkatest.LogBuffer)
	settings := append(security.Settings, registryListener, "127.0.0.1:0", "gregor.http.behind.tls.proxy", "true")
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}, t.TempDir(), settings...)
	admin := security.For(b.MustStart()).As("admin")
	alice := admin.As("alice")
	const subject, path = "a/<b>", "/schemas/a%2F%3Cb%3E"
	const clean = "{\"type\":\"record\",\"name\":\"R\",\"doc\":\"</textarea><b>\",\n\"fields\":[{\"name\":\"n\",\"type\":\"int\"}]}"
	submit := func(c *webtest.Client, action, text string, more ...string) *webtest.Response {
		return c.Form("/schemas", append(more, "action", action, "subject", subject, "schema", text)...)
	}
	submit(admin, "check", clean).Want(200, "nothing was compared").Without("<b>", "is compatible")
	admin.Get(path).Want(404)
	submit(alice, "register", clean).Want(403)
	submit(admin.With("Sec-Fetch-Site", "cross-site"), "register", clean).Want(403)
	submit(admin, "register", clean).Follow().Want(200, "is version 1")
	pasted := "\uFEFF" + strings.ReplaceAll(clean, "\n", "\r\n") + "\r\n"
	submit(admin, "register", pasted).Follow().Want(200, "is version 1")
	submit(admin, "check", clean).Want(200, "is compatible")
	submit(admin, "check", `"string"`).Want(200, "not compatible")
	submit(admin, "register", `"string"`).Want(400, "&#34;string&#34;</textarea>")
	submit(admin, "register", "{").Want(400)
	submit(admin, "register", clean, "references", "R").Want(400, "NAME=SUBJECT")
	admin.Get("/schemas?register=1&subject=a/%3Cb%3E").Want(200, "&lt;/textarea&gt;").Without("<b>")

	list := []string{"action", "register", "subject", "list", "schema", `{"type":"array","items":"R"}`}
	admin.Form("/schemas", append(list, "references", "\uFEFFR="+subject+"\r\n\r\n")...).Follow().Want(200, "version 1")
	admin.Do("DELETE", "/api/v1"+path, "").Want(400, "reference")
	admin.Do("DELETE", "/api/v1/schemas/list?version=", "").Want(400)
	admin.Do("DELETE", "/api/v1/schemas/list?permanent", "").Want(200, `"versions":[1]`)

	stale := planOf(admin.Get(path+"/delete").Want(200, "can still be decoded"))
	submit(admin, "register", strings.Replace(clean, `"int"`, `"long"`, 1)).Follow().Want(200, "is version 2")
	admin.Form(path+"/delete", "plan", stale, "confirm", subject).Want(409)
	admin.Form(path+"/delete?version=1", "confirm", "other").Want(400, "to confirm")
	alice.Form(path+"/delete?version=1", "confirm", subject).Want(403)
	admin.Form(path+"/delete?version=1", "confirm", subject).Follow().Want(200, "Deleted 1 version").Without("<b>")
	admin.Get(path+"?version=1").Want(200, "is deleted")
	plan := planOf(admin.Get(path+"/delete?permanent=true").Want(200, "2 versions", "can no longer be decoded"))
	admin.Form(path+"/delete?permanent=true", "plan", plan, "confirm", subject).Follow().Want(200, "Deleted 2 versions")
	admin.Get(path + "?version=1").Want(404)
	for _, change := range []string{`change="register schema"`, `change="delete schema"`} {
		if !strings.Contains(logged.String(), change) {
			t.Errorf("the audit log lacks %s", change)
		}
	}
}
