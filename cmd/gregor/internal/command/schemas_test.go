package command_test

import (
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/text/encoding/unicode"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/command/schemas"
)

const withRegistry = "gregor.registry.listener=127.0.0.1:0"

func orderSchema(moreFields string) string {
	return `{"type":"record","name":"Order","doc":"Größe",` + "\n" + `"fields":[{"name":"id","type":"int"}` + moreFields + "]}\n"
}

func register(b *embedtest.Broker, subject, text string, flags ...string) {
	c := b.Command(schemas.Command)
	c.Stdin = text
	c.Output(append([]string{"register", subject, "-"}, flags...)...)
}

func TestCompatibilityLevels(t *testing.T) {
	b := embedtest.StartBroker(t, withRegistry)
	c := b.Command(schemas.Command)
	register(b, "orders-value", orderSchema(""))
	bad := clitest.WriteFile(t, orderSchema(`,{"name":"total","type":"int"}`))
	c.Prints("orders-value: BACKWARD (the default)", "compatibility", "orders-value")
	c.Prints("Dry run", "compatibility", "orders-value", "--set=forward", "--dry-run")
	c.Fails("total", "create", "orders-value", bad)
	c.Prints("orders-value BACKWARD (the default) FORWARD", "compatibility", "orders-value", "--set=forward")
	c.Prints("version 2", "create", "orders-value", bad)
	c.Prints("(default) BACKWARD FULL", "compatibility", "--set=FULL")
	c.Prints("orders-value: FORWARD\n", "compatibility", "orders-value")
	c.Prints("Changed the level", "compatibility", "orders-value", "--unset")
	c.Prints("The level is unchanged", "compatibility", "orders-value", "--unset")
	c.Prints(`"level":"FULL","inherited":true`, "compatibility", "orders-value", "--format=json")
	c.Fails("must be one of", "compatibility", "--set=strict", "--dry-run")
	c.Fails("is empty", "compatibility", "", "--set=NONE")
	c.Fails("needs a subject", "compatibility", "--unset")
}

func TestTheLifeOfASubject(t *testing.T) {
	for _, overHTTP := range []bool{false, true} {
		b := embedtest.StartBroker(t, withRegistry)
		c := b.Command(schemas.Command)
		if overHTTP {
			c.Flags = append(c.Flags, "--registry", "http://"+b.RegistryAddr()+"/")
		}
		const subject = "shop/o?%"
		first := clitest.WriteFile(t, orderSchema(""))
		good := clitest.WriteFile(t, orderSchema(`,{"name":"note","type":"string","default":""}`))
		bad := clitest.WriteFile(t, orderSchema(`,{"name":"total","type":"int"}`))
		c.Prints("[]", "list", "--format=json")
		c.Prints("is compatible", "check", subject, first)
		c.Prints("version 1 of shop/o?%, with id 1", "register", subject, first)
		c.Prints("is compatible", "check", subject+":1", good)
		if out, _, err := c.Run("check", subject, bad); err == nil || !strings.Contains(out, "total") {
			t.Errorf("the check of a field without a default printed %q, and returned %v", out, err)
		}
		c.Fails("total", "register", subject, bad)
		c.Fails("chooses the version", "register", subject+":2", good)
		c.Prints(`"version":2`, "register", subject, good, "--format=json")
		c.Prints("note", "get", subject)
		c.Prints(orderSchema(""), "get", "--id=1")
		c.Prints("with id 1", "register", "copy", clitest.WriteFile(t, c.Output("get", subject+":1", "--format=json")))
		c.Prints("TYPE\nshop/o?% 2 2 AVRO\n", "list", "--prefix=shop")

		c.Previews("delete", subject)
		c.Fails("must be latest", "delete", subject+":")
		c.Fails("is empty", "delete", ":all")
		c.Fails("no version 3", "delete", subject+":3")
		c.Prints("Deleted 1 version.", "delete", subject+":latest")
		c.Prints("1 1 AVRO\nshop/o?% 2 2 AVRO (deleted)", "list", subject, "--deleted")
		c.Prints("note", "get", subject+":2", "--deleted")
		c.Prints("Deleted 2 versions permanently", "delete", subject, "--permanent")
		c.Output("delete", "copy")
		c.Prints(`[{"subject":"copy","version":1,"id":1,"type":"AVRO","deleted":true}]`, "list", "--deleted", "--format=json")
		c.Prints("Deleted 1 version permanently", "delete", "copy:all", "--permanent")
	}
}

func TestSchemaFilesAsTheyAreSaved(t *testing.T) {
	c := embedtest.StartBroker(t, withRegistry).Command(schemas.Command)
	clean := orderSchema("")
	windows := strings.ReplaceAll(clean, "\n", "\r\n")
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(windows)
	clitest.Check(t, err)
	for _, text := range []string{wide, clean, "\uFEFF" + windows, clean + "\n\n"} {
		c.Prints("version 1 of", "register", "s", clitest.WriteFile(t, text))
	}
	c.Prints(clean, "get", "s")
	for text, want := range map[string]string{
		strings.ReplaceAll(clean, "ö", "\xf6"): "line 1 is not UTF-8",
		orderSchema(","):                       "line 2",
		`{"type":"string"}`:                    "--type",
		"\n":                                   "empty",
	} {
		c.Fails(want, "register", "s", clitest.WriteFile(t, text))
	}
}

func TestRecordsWithSchemas(t *testing.T) {
	b := embedtest.StartBroker(t, withRegistry)
	const value = `{"price":{"cents":3}}`
	for _, tc := range []struct{ topic, context, name, money, order, message, stored string }{
		{
			"avro", "", "Money", `{"type":"record","name":"Money","fields":[{"name":"cents","type":"int"}]}`,
			`{"type":"record","name":"Order","fields":[{"name":"price","type":"Money"}]}`, "", "\x02\x06",
		},
		{
			"protobuf", ":.other:", "money.proto", `syntax = "proto3"; message Money { int32 cents = 1; }`,
			`syntax = "proto3"; import "money.proto"; message First {} message Order { Money price = 1; }`,
			"Order", "\x02\x02\x02\x0a\x02\x08\x03",
		},
		{
			"json", "", "money.json", `{"properties":{"cents":{"type":"integer"}}}`,
			`{"type":"object","properties":{"price":{"$ref":"money.json"}}}`, "", "\x04" + value,
		},
	} {
		subject := tc.context + tc.topic + "-value"
		register(b, tc.context+tc.topic+"-money", tc.money)
		register(b, subject, tc.order, "--reference", tc.name+"="+tc.topic+"-money")
		args := []string{tc.topic, "--schema", subject, "--message", tc.message}
		piped(b, "\uFEFF"+value+"\r\n\r\n").Output(args...)
		piped(b, `{"price":{"cents":"x"}}`).Fails("line 1: the value does not fit version 1", args...)
		if got := read(b, tc.topic) + read(b, tc.topic, "--decode"); got != "\x00\x00\x00\x00"+tc.stored+"\n"+value+"\n" {
			t.Errorf("%s: stored and decoded: %q", tc.topic, got)
		}
		b.Command(find.Command).Prints(value, tc.topic, "--field=price.cents=3", "--decode")
	}
}

func TestDecodedJSONCanBeProducedAgain(t *testing.T) {
	b := embedtest.StartBroker(t, withRegistry)
	register(b, "k", `"string"`)
	register(b, "v", `["null","string"]`)
	flags := []string{"--key-schema=k", "--schema=v:1"}
	piped(b, `"a"="b"`+"\n=null\n\"c\"=\n").Output(append(flags, "from", "-K", "=", "-Z")...)
	decoded := piped(b, read(b, "from", "--decode", "--format=json"))
	decoded.Fails("printed with --decode", "to", "--format=json")
	decoded.Output(append(flags, "to", "--format=json", "-H", "__value_schema_id=stale")...)
	if from, to := read(b, "from", "-f", "%K %k %S %s %h"), read(b, "to", "-f", "%K %k %S %s %h"); from != to {
		t.Errorf("%q became %q", from, to)
	}
	piped(b, "a=null").Fails("quotes around a string", append(flags, "to", "-K", "=")...)
	register(b, ":.other:n", `"int"`)
	piped(b, "1").Fails("register it under :.other:to-value too", "to", "--schema=:.other:n")
	piped(b, "{\n}").Fails("--whole-file", "to", "--schema=v")
	piped(b, "1").Fails("registered first", "to", "--schema=absent")
	piped(b, "1").Fails("is empty", "to", "--schema=")
	piped(b, "1").Fails("needs --schema", "to", "--message=M")
}

func TestDecodeTakesAnyRecord(t *testing.T) {
	b := embedtest.StartBroker(t, withRegistry)
	b.CreateTopic("t", 1)
	register(b, "t-value", `"string"`)
	var registered struct{ GUID string }
	clitest.Check(t, json.Unmarshal([]byte(b.Command(schemas.Command).Output("get", "t-value", "--format=json")), &registered))
	header, err := hex.DecodeString("01" + strings.ReplaceAll(registered.GUID, "-", ""))
	clitest.Check(t, err)
	b.Produce(
		&kgo.Record{Topic: "t", Value: []byte("\x04\u009b"), Headers: []kgo.RecordHeader{{Key: "__value_schema_id", Value: header}}},
		&kgo.Record{Topic: "t", Value: []byte("plain")},
		&kgo.Record{Topic: "t", Value: []byte("\x00\x00\x00\x00\x09\xff")},
		&kgo.Record{Topic: "t", Value: []byte("\x00\x00\x00\x00\x01\x02a and more")},
	)
	c := b.Command(consume.Command)
	c.Terminal = true
	out, warnings, err := c.Run("t", "-e", "--decode", "--format=json")
	for _, want := range []string{
		`"value":"\u009b","value_schema":{"id":1,"guid":"` + registered.GUID + `","type":"AVRO","subject":"t-value"`,
		`"value":"plain"}`, `"value_base64":"AAAAAAn/"`, `"value_error":"Schema 9`, "offset 3 of t-0 is not decoded",
		"offset 1 of t-0 is not decoded: it names no schema",
	} {
		if err != nil || !strings.Contains(out+warnings, want) {
			t.Errorf("the output lacks %s: %v\n%s%s", want, err, out, warnings)
		}
	}
}

func TestProduceWarnsOfAMissingSchema(t *testing.T) {
	b := embedtest.StartBroker(t, withRegistry)
	register(b, "t-value", `"int"`)
	for args, want := range map[string]int{"t -k k": 1, "t -k k --schema t-value": 0, "other": 0} {
		_, warnings, err := piped(b, "1\n2\n").Run(strings.Fields(args)...)
		if err != nil || strings.Count(warnings, "warning") != want || strings.Count(warnings, "add --schema t-value") != want {
			t.Errorf("%s: got %q, %v", args, warnings, err)
		}
	}
}

func TestProduceDoesNotWaitForEachWarningInTurn(t *testing.T) {
	var asked atomic.Int32
	both := make(chan struct{})
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1) == 2 {
			close(both)
		}
		select {
		case <-both:
			w.Write([]byte("[1]"))
		case <-r.Context().Done():
		}
	}))
	defer slow.Close()
	file := clitest.WriteFile(t, "schema.registry.url="+slow.URL)
	_, warnings, err := piped(embedtest.StartBroker(t), "1\n").Run("t", "-k", "k", "-F", file)
	if err != nil || strings.Count(warnings, "is sent as it is") != 2 {
		t.Errorf("got %q, %v", warnings, err)
	}
}

func TestAnotherRegistry(t *testing.T) {
	var failures atomic.Int32
	other := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, password, _ := r.BasicAuth(); {
		case user+":"+password != "me:s3cret" && r.Header.Get("Authorization") != "Bearer s3cret":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path != "/v7/schemas/ids/1":
			w.Write([]byte("[]"))
		case failures.Add(-1) == 1:
			http.Redirect(w, r, r.URL.Path, http.StatusFound)
		case failures.Load() == 0:
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			w.Write([]byte(`{"schema":"\"int\""}`))
		}
	}))
	defer other.Close()
	ca := clitest.WriteFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: other.Certificate().Raw})))
	url, trust := other.URL+"/v7", "schema.registry.ssl.truststore.location="+ca+"\n"
	const login = "basic.auth.user.info=me:s3cret\n"
	b := embedtest.StartBroker(t)
	for _, tc := range []struct{ url, file, problem string }{
		{url, trust + login, ""},
		{url, trust + "schema.registry." + login, ""},
		{url, trust + "bearer.auth.token=s3cret", ""},
		{strings.Replace(url, "//", "//me:s3cret@", 1), trust, ""},
		{strings.Replace(url, "//", "//you:s3cret@", 1), trust, "valid login"},
		{strings.Replace(url, "//", "//me:s3cret%@", 1), trust, "percent-encode"},
		{strings.Replace(url, "https", "http", 1), trust + login, "has no TLS"},
		{url, login, "schema.registry.ssl.truststore.location"},
		{url, trust + login + "schema.registry.ssl.keystore.locaton=x", "never ignored"},
		{url, trust + login + "schema.registry.url=" + other.URL, "names another"},
	} {
		_, _, err := b.Command(schemas.Command).Run("list", "--registry", tc.url, "-F", clitest.WriteFile(t, tc.file))
		if (err == nil) != (tc.problem == "") ||
			err != nil && (!strings.Contains(err.Error(), tc.problem) || strings.Contains(err.Error(), "s3cret")) {
			t.Errorf("%s with %q: got %v, want %q", tc.url, tc.file, err, tc.problem)
		}
	}

	// A group does not move past a record while the registry gives no verdict on it.
	piped(b, "\x00\x00\x00\x00\x01\x54").Output("t", "--whole-file")
	c := b.Command(consume.Command)
	c.Fails("gregor.registry.listener", "t", "-e", "--decode")
	args := []string{"t", "-e", "--decode", "-g", "g", "-F", clitest.WriteFile(t, trust+login+"schema.registry.url="+url)}
	failures.Store(2)
	c.Fails("302 Found", args...)
	c.Prints("42\n", args...)
}
