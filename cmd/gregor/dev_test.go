package main

import (
	"bufio"
	"encoding/json"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/config"
)

func noError(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// devFlags are those of a fixture, followed by more.
func devFlags(more ...string) []string {
	return append([]string{"--dev", "--listen", "0", "--format", "json"}, more...)
}

func startDev(t *testing.T, environ []string, flags ...string) (s *served, at addresses) {
	t.Helper()
	s = startServe(t, environ, devFlags(flags...)...)
	noError(t, json.Unmarshal([]byte(s.line), &at))
	return s, at
}

// startProcess runs a command that starts the test binary as a broker.
func startProcess(tb testing.TB, c *exec.Cmd) (at addresses, output io.Reader) {
	tb.Helper()
	c.Env = append(os.Environ(), asProgram+"=1")
	output, err := c.StdoutPipe()
	noError(tb, err)
	noError(tb, c.Start())
	line, err := bufio.NewReader(output).ReadBytes('\n')
	noError(tb, err)
	noError(tb, json.Unmarshal(line, &at))
	return at, output
}

func TestDev(t *testing.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	s, at := startDev(t, nil, "--set", "gregor.metrics.listener=127.0.0.1:0")
	if filepath.Dir(at.DataDirs[0]) != temporary || !strings.HasPrefix(at.BootstrapServers, "127.0.0.1:") {
		t.Errorf("the broker is not temporary and local: %s", s.line)
	}
	for _, url := range []string{at.Console + "/topics", at.Registry + "/subjects", at.Metrics + "/metrics"} {
		resp, err := http.Get(url)
		noError(t, err)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", url, resp.Status)
		}
	}
	_, out, errs := call(nil, "topic", "create", "t", "-r", "3", "--format", "json", "-b", at.BootstrapServers)
	if !strings.Contains(out, `"replication_factor":1`) {
		t.Error("want a topic with one replica: ", out, errs)
	}
	for flags, want := range map[string]string{
		"--listen " + at.BootstrapServers:  "in use",
		"--cluster " + at.BootstrapServers: "gregor.dev.mode=true (--dev): is for a single broker",
	} {
		if _, _, errs := call(nil, strings.Fields("serve --dev "+flags)...); !strings.Contains(errs, want) {
			t.Errorf("%s: want %q in\n%s", flags, want, errs)
		}
	}
	s.signals <- syscall.SIGHUP
	s.end(t, 0)
	if want := `"in force"="" "need a restart"=""`; !strings.Contains(s.log.String(), want) {
		t.Errorf("a reload has changed settings:\n%s", s.log)
	}
	if left, _ := filepath.Glob(filepath.Join(temporary, "gregor-dev-*")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestDevKeepsANamedDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct{ variable, flags string }{
		{flags: "--data-dir PATH"},
		{flags: "--set log.dir=PATH"},
		{flags: "--set metadata.log.dir=PATH"},
		{variable: "GREGOR_LOG_DIRS=PATH"},
	} {
		dir := t.TempDir()
		fill := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, "PATH", dir)) }
		s, at := startDev(t, fill(c.variable), fill(c.flags)...)
		s.end(t, 0)
		for _, kept := range append(at.DataDirs, dir) {
			if _, err := os.Stat(filepath.Join(kept, "meta.properties")); err != nil {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
}

func TestDevAppliesAFileWrittenForACluster(t *testing.T) {
	const state = `
topics: [{name: orders, replication-factor: 3, config: {min.insync.replicas: 2}}]
queues: [{name: jobs, group: workers, replication-factor: 3}]
schemas: [{subject: orders-value, schema: '"string"'}]
`
	file := filepath.Join(t.TempDir(), "state.yaml")
	noError(t, os.WriteFile(file, []byte(state), 0o600))
	s, at := startDev(t, nil, "--apply", file)
	defer s.end(t, 0)
	if code, out, errs := call(nil, "apply", "-f", file, "-b", at.BootstrapServers); code != 0 ||
		!strings.Contains(out+errs, "Nothing to change") {
		t.Errorf("a second apply has ended with %d:\n%s%s", code, out, errs)
	}
}

func TestDevAddresses(t *testing.T) {
	logger := slog.New(slog.DiscardHandler)
	for want, o := range map[string]*options{
		"127.0.0.1:9308 127.0.0.1:8081": {},
		"127.0.0.1:0 127.0.0.1:0":       {listen: []string{":9093"}},
		"7 127.0.0.1:8081":              {http: "7"},
		":9308 :8081":                   {kafkaEnv: true, listen: []string{"9093"}},
		" ":                             {set: []string{"authorizer.class.name=" + config.StandardAuthorizer}},
	} {
		layers, err := o.layers(nil, logger)
		noError(t, err)
		dev, err := newDevMode(layers, o.kafkaEnv, logger)
		noError(t, err)
		maps.Copy(dev.defaults.Values, dev.busy) // other programs may have the usual ports
		settings := config.Merge(append(layers, dev.defaults)...)
		if got := settings[consoleKey] + " " + settings[registryKey]; got != want {
			t.Errorf("the console and the registry are at %q, want %q", got, want)
		}
	}
}

func TestDevAvoidsOnlyItsOwnBusyPorts(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	defer other.Close()
	busy := other.Addr().String()
	dev := devMode{busy: map[string]string{}}
	dev.defaults.Values = map[string]string{consoleKey: busy, registryKey: busy}
	dev.avoidBusyPorts(map[string]string{consoleKey: "7"})
	var log strings.Builder
	dev.warnOfBusyPorts("console:7", "registry:8", slog.New(slog.NewTextHandler(&log, nil)))
	if dev.defaults.Values[registryKey] != "127.0.0.1:0" || strings.Contains(log.String(), "console") ||
		!strings.Contains(log.String(), "address=registry:8 usual="+busy) {
		t.Errorf("want only the registry on a free port: %v\n%s", dev.defaults.Values, &log)
	}
	code, _, errs := call(nil, append([]string{"serve"}, devFlags("--registry", busy)...)...)
	if code != 1 || !strings.Contains(errs, "the port is in use") {
		t.Errorf("with a given port that is in use, serve has ended with %d:\n%s", code, errs)
	}
}

func TestDevByVariables(t *testing.T) {
	sh := newShell(t)
	sh.write("state.yaml", `schemas: [{subject: s, schema: '"int"'}]`)
	s := startServe(t, []string{
		"GREGOR_DEV=true", "GREGOR_APPLY_FILE=state.yaml", "GREGOR_LISTENERS=A://127.0.0.1:0,B://127.0.0.1:0",
		"GREGOR_ADVERTISED_LISTENERS=A://kafka:9092,B://Second.Example:9093",
		"GREGOR_LISTENER_SECURITY_PROTOCOL_MAP=A:PLAINTEXT,B:PLAINTEXT",
	}, "--format", "json")
	var at addresses
	noError(t, json.Unmarshal([]byte(s.line), &at))
	for _, url := range []string{at.Console + "/topics", at.Registry + "/subjects/s/versions"} {
		for host, want := range map[string]int{
			"kafka:8081": 200, "second.example": 200, "kafka.example": 421, "x.second.example": 421,
		} {
			req, err := http.NewRequest(http.MethodGet, url, nil)
			noError(t, err)
			req.Host = host
			resp, err := http.DefaultClient.Do(req)
			noError(t, err)
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("%s as %s: %s, want %d", url, host, resp.Status, want)
			}
		}
	}
	s.end(t, 0)
	if strings.Contains(s.log.String(), "are ignored") {
		t.Errorf("a variable is reported as ignored:\n%s", s.log)
	}
	if _, err := devInEnvironment([]string{"GREGOR_DEV=maybe"}); err == nil {
		t.Error("GREGOR_DEV=maybe is accepted")
	}
}

func TestExitWithParent(t *testing.T) {
	shell := []string{"-c", `"$0" serve "$@" & wait`, os.Args[0]}
	parent := exec.Command("sh", append(shell, devFlags("--exit-with-parent")...)...)
	log, err := parent.StderrPipe()
	noError(t, err)
	at, output := startProcess(t, parent)
	noError(t, log.Close()) // as if the parent had been its reader
	noError(t, parent.Process.Kill())
	_, err = io.ReadAll(output) // ends with the broker
	noError(t, err)
	_ = parent.Wait() // reports the kill
	if _, err := os.Stat(at.DataDirs[0]); !os.IsNotExist(err) {
		t.Errorf("%s is left behind (%v)", at.DataDirs[0], err)
	}
}

// BenchmarkDevFirstRecord measures from exec until a member of a new group has read a record from a new topic.
func BenchmarkDevFirstRecord(b *testing.B) {
	var untilReady time.Duration
	for b.Loop() {
		began := time.Now()
		broker := exec.CommandContext(b.Context(), os.Args[0], append([]string{"serve"}, devFlags()...)...)
		at, _ := startProcess(b, broker)
		untilReady += time.Since(began)
		seed := kgo.SeedBrokers(at.BootstrapServers)
		producer, err := kgo.NewClient(seed, kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic("t"))
		noError(b, err)
		noError(b, producer.ProduceSync(b.Context(), kgo.StringRecord("hello")).FirstErr())
		consumer, err := kgo.NewClient(seed, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
		noError(b, err)
		if fetched := consumer.PollRecords(b.Context(), 1); fetched.NumRecords() != 1 {
			b.Fatal("no record: ", fetched.Err())
		}

		b.StopTimer()
		producer.Close()
		consumer.Close()
		noError(b, broker.Process.Signal(syscall.SIGTERM))
		noError(b, broker.Wait())
		b.StartTimer()
	}
	b.ReportMetric(untilReady.Seconds()*1000/float64(b.N), "ms-until-ready")
}

func TestTemporaryDataNeedsDev(t *testing.T) {
	code, _, errs := call(nil, "serve", "--listen", "0", "--set", temporaryKey+"=TRUE")
	if code == 0 || !strings.Contains(errs, "add --dev") {
		t.Errorf("serve has ended with %d: %s", code, errs)
	}
	s, _ := startDev(t, nil, "--set", temporaryKey+"=TRUE")
	s.end(t, 0)
}
