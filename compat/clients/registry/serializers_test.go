package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/compat/deps"
	"gregor/compat/harness"
)

// job tells a client to write one value to each topic, or to read records and print "TOPIC JSON" for each. A topic's name
// gives the format and the place of the id.
type job struct {
	Bootstrap, Registry string
	Topics              []string
	Descriptors         []byte
	Write               string
	Read                int
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T) (broker *harness.Broker, url string) {
	address := harness.FreeAddr(t)
	return harness.Start(t, harness.Config{
		Flags: []string{"--registry", address},
		Set:   []string{"group.initial.rebalance.delay.ms=0"},
	}), "http://" + address
}

func toJSON(t *testing.T, value any) string {
	text, err := json.Marshal(value)
	check(t, err)
	return string(text)
}

// call sends a GET, or a POST if there is a request.
func call(t *testing.T, url string, request, response any) {
	t.Helper()
	method, body := http.MethodGet, ""
	if request != nil {
		method, body = http.MethodPost, toJSON(t, request)
	}
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	check(t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "Java/21") // the registry treats the Protobuf schemas of Go differently
	res, err := http.DefaultClient.Do(req)
	check(t, err)
	defer res.Body.Close()
	var raw json.RawMessage
	check(t, json.NewDecoder(res.Body).Decode(&raw))
	if res.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s", url, body, raw)
	}
	check(t, json.Unmarshal(raw, response))
}

// run runs a program in testdata and returns its output.
func run(t *testing.T, input string, command ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = "testdata", strings.NewReader(input), &stderr
	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%.100q: %v\n%s", command, err, &stderr)
	}
	return string(output)
}

type client struct {
	name string
	run  func(*testing.T, job) string
}

func program(name string, command ...string) client {
	return client{name, func(t *testing.T, j job) string { return run(t, "", append(command, toJSON(t, j))...) }}
}

func runCommands(t *testing.T, j job) (output string) {
	for _, topic := range j.Topics {
		args := []string{"consume", topic, "--decode", "--count", fmt.Sprint(j.Read / len(j.Topics))}
		if j.Write != "" {
			args = []string{"produce", topic, "--schema", topic + "-value"}
			if strings.HasPrefix(topic, "protobuf") {
				args = append(args, "--message", "Events.Order")
			}
		}
		for line := range strings.Lines(run(t, j.Write, slices.Concat([]string{harness.Binary(t)}, args, []string{"-b", j.Bootstrap})...)) {
			output += topic + " " + line
		}
	}
	return output
}

func TestEveryClientReadsEveryClient(t *testing.T) {
	python, err := deps.PythonSerializers(t.Context())
	check(t, err)
	golang, err := deps.ConfluentGo(t.Context(), "../registry/confluent")
	check(t, err)
	node, kafkajs, err := deps.Node(t.Context())
	check(t, err)
	serializers, err := deps.NodeSerializers(t.Context())
	check(t, err)
	t.Setenv("NODE_PATH", kafkajs+string(os.PathListSeparator)+serializers)
	clients := []client{
		program("Python", python, "serializers.py"), // first, because the others take its Avro and JSON schemas
		program("Go", golang),
		program("JavaScript", node, "serializers.js"),
		{"gregor", runCommands},
	}

	broker, url := start(t)
	j := job{Bootstrap: broker.Addr(), Registry: url, Descriptors: []byte(run(t, "", golang)),
		Topics: []string{"avro-prefix", "avro-header", "protobuf-prefix", "protobuf-header", "json-prefix", "json-header"}}
	broker.Create(t, 1, []string{"gregor.value.schema.validation=true"}, j.Topics...)
	var want []string
	for i, c := range clients {
		j.Write = fmt.Sprintf(`{"amount":%d,"customer":{"name":"Zoë"},"labels":{"by":%q}}`, -1-i, c.name)
		c.run(t, j)
		for _, topic := range j.Topics {
			want = append(want, topic+" "+j.Write)
		}
	}
	slices.Sort(want)

	// Python and JavaScript have registered a descriptor, and Go has registered text.
	var versions []int
	if call(t, url+"/subjects/protobuf-prefix-value/versions", nil, &versions); len(versions) != 1 {
		t.Errorf("one .proto file became the versions %v", versions)
	}

	broker.Kill(t)
	broker.Up(t)
	j.Write, j.Read = "", len(want)
	for _, c := range clients {
		t.Run(c.name, func(t *testing.T) {
			var got []string
			for line := range strings.Lines(c.run(t, j)) {
				topic, text, _ := strings.Cut(line, " ")
				var value any
				check(t, json.Unmarshal([]byte(text), &value))
				got = append(got, topic+" "+toJSON(t, value))
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		})
	}
}
