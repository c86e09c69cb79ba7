package integration_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/protocol/registryapi"
)

func on(more ...string) []string {
	return append([]string{"gregor.registry.listener", "127.0.0.1:0"}, more...)
}

func clientOf(b *brokertest.Broker) *webtest.Client {
	c := webtest.NewClient(b.T, "http://"+b.RegistryAddr()).With("User-Agent", "Java/21")
	c.Broker = b
	return c
}

func start(t testing.TB, settings ...string) *webtest.Client {
	t.Helper()
	return clientOf(brokertest.Start(t, t.TempDir(), on(settings...)...))
}

// field returns the member "schema" of a body.
func field(text string) string {
	quoted, _ := json.Marshal(text)
	return `"schema":` + string(quoted)
}

func record(name, fields string) string {
	return field(fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, fields))
}

// play runs one request a line: METHOD PATH BODY -> CODE TEXT & TEXT, where the response must have each text.
// In bodies, $A has the field a, $AB adds b with a default, $B has only b without one, and $USER references $A.
func play(c *webtest.Client, script string) {
	c.T.Helper()
	const a = `{"name":"a","type":"int"}`
	script = strings.NewReplacer(
		"$AB", record("R", a+`,{"name":"b","type":"int","default":0}`), "$A", record("R", a),
		"$SPACED", record("R", " "+a+"\n"), "$B", record("R", `{"name":"b","type":"int"}`),
		"$USER", record("User", `{"name":"r","type":"R"}`),
	).Replace(strings.TrimSpace(script))
	for line := range strings.Lines(script) {
		request, want, _ := strings.Cut(strings.TrimSpace(line), " -> ")
		words := append(strings.SplitN(request, " ", 3), "")
		number, texts, _ := strings.Cut(want, " ")
		status, _ := strconv.Atoi(number[:3])
		if status != 200 {
			texts += ` & {"error_code":` + number + `,"message":"`
		}
		resp := c.Do(words[0], words[1], words[2]).Want(status, strings.Split(texts, " & ")...)
		if got := resp.Header.Get("Content-Type"); got != registryapi.ContentType {
			c.T.Fatalf("%s: the content type is %s", request, got)
		}
	}
}

func wantCode(t testing.TB, code int16, want *kerr.Error) {
	t.Helper()
	if got := kerr.TypedErrorForCode(code); got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}
