package config

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// fromFile builds a configuration from the text of a server.properties.
func fromFile(t *testing.T, text string) (*Server, Report, error) {
	t.Helper()
	p, err := ParseProperties(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return NewServer(Layer{Origin: "file", Values: p.Values, Lines: p.Lines})
}

func fromValidFile(t *testing.T, text string) *Server {
	t.Helper()
	s, _, err := fromFile(t, text)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return s
}

func wantRejected(t *testing.T, text string, parts ...string) {
	t.Helper()
	_, _, err := fromFile(t, text)
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%.200q: got %.400v, want an error with %q", text, err, part)
		}
	}
}

func TestFileSavedOnWindows(t *testing.T) {
	const text = "log.dirs=/data\r\n"
	for _, saved := range []string{"\uFEFF" + text, "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"} {
		if got := fromValidFile(t, saved).LogDir; got != "/data" {
			t.Errorf("%q: data goes to %q", saved, got)
		}
	}
}

func TestRetentionTime(t *testing.T) {
	for _, key := range fallbacks("log.retention.ms") {
		wantRejected(t, key+"=0", key+"=0 (file line 1)", "-1")
		if got := fromValidFile(t, key+"=-2").Defaults.RetentionMs; got != -1 {
			t.Errorf("%s=-2: retention.ms is %d, want -1", key, got)
		}
	}
	if got := fromValidFile(t, "log.retention.hours=0\nlog.retention.minutes=1").Defaults.RetentionMs; got != minute {
		t.Errorf("minutes do not override 0 hours: retention.ms is %d", got)
	}
}

func TestLongestOffsetsRetention(t *testing.T) {
	for _, minutes := range []string{"200000000", "999999999", maxInt} {
		if got := fromValidFile(t, "offsets.retention.minutes="+minutes).OffsetsRetention; got < 200*365*24*time.Hour {
			t.Errorf("%s minutes became %v", minutes, got)
		}
	}
}

func TestWarnings(t *testing.T) {
	for text, want := range map[string]string{
		"queued.max.request.bytes=1000":    "socket.request.max.bytes",
		"connections.max.idle.ms=50":       "connection.failed.authentication.delay.ms",
		"replica.socket.timeout.ms=1":      "replica.fetch.wait.max.ms",
		"replica.lag.time.max.ms=1":        "replica.fetch.wait.max.ms",
		"group.max.session.timeout.ms=100": "no consumer can join",
		"log.cleaner.threads=0":            "log.cleaner.enable",
		"inter.broker.listener.name=X":     "is not in listeners",
		"log.dirs=/a /b":                   "commas",
		"log.dirs=/a;/b":                   "commas",
		`log.dirs="/a"`:                    "quotes",
		"log.dirs=/a # fast disk":          "comment",
		"log.dirs=~/a":                     "not expanded",
		"log.dirs=${HOME}/a":               "not expanded",
		`log.dirs=C:\kafka\data`:           "Windows",
	} {
		_, report, err := fromFile(t, text)
		if err != nil || len(report.Warnings) != 1 || !strings.Contains(report.Warnings[0].Text, want) {
			t.Errorf("%s: got %v, %v; want one warning with %q", text, report.Warnings, err, want)
		}
	}
	_, report, err := fromFile(t, "log.dirs=/my data/a, ./b\nconnections.max.idle.ms=-1\nqueued.max.request.bytes=0")
	if err != nil || len(report.Warnings) > 0 {
		t.Errorf("ordinary settings: %v, %v", report.Warnings, err)
	}
}

// Apache Kafka 3.9.1 or 4.4.0 accepts each of these.
func TestValuesAsPeopleTypeThem(t *testing.T) {
	s := fromValidFile(t, strings.Join([]string{
		"log.dirs=/a, ,/b,",
		"listeners=A://:1, B://:2,",
		"advertised.listeners=A://h:1,B://h:1,",
		"listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT,",
		"max.connections.per.ip.overrides=h:1,",
		"node.id=1 ",
		"broker.id=1",
		"log.cleaner.min.cleanable.ratio=0.25d",
		"inter.broker.protocol.version=4.0",
	}, "\n"))
	got := fmt.Sprint(s.LogDirs, s.Listeners, s.Advertised, s.ConnectionOverrides, s.NodeID, s.Defaults.MinCleanableDirtyRatio)
	if want := "[/a /b] [A://:1 B://:2] [A://h:1 B://h:1] [{h 1}] 1 0.25"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	wantRejected(t, "log.dirs=,", "is empty")
	wantRejected(t, `listeners="PLAINTEXT://:1"`, "quotes")
	wantRejected(t, "log.retention.hours=24 # a day", "a line of its own")
}

func TestAddresses(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"port=9093":                                               "[PLAINTEXT://127.0.0.1:9093] []",
		"host.name=h":                                             "[PLAINTEXT://h:9092] []",
		"port=1\nadvertised.host.name=a":                          "[PLAINTEXT://127.0.0.1:1] [PLAINTEXT://a:1]",
		"host.name=h\nadvertised.port=2":                          "[PLAINTEXT://h:9092] [PLAINTEXT://h:2]",
		"port=1\nhost.name=h\nlisteners=PLAINTEXT://:2":           "[PLAINTEXT://:2] []",
		"advertised.listeners=PLAINTEXT://:3":                     "[PLAINTEXT://127.0.0.1:9092] [PLAINTEXT://" + host + ":3]",
		"advertised.listeners=PLAINTEXT://b:3\nadvertised.port=4": "[PLAINTEXT://127.0.0.1:9092] [PLAINTEXT://b:3]",
	} {
		s := fromValidFile(t, text)
		if got := fmt.Sprint(s.Listeners, s.Advertised); got != want {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
	wantRejected(t, "port=70000", "port=70000", "65535")
	wantRejected(t, "advertised.host.name=0.0.0.0", "advertised.host.name=0.0.0.0", "cannot connect")
	wantRejected(t, "zookeeper.connect=z\ninter.broker.listener.name=internal", "add INTERNAL://HOST:PORT")
}

func TestServiceVariables(t *testing.T) {
	layer, unknown := Environment([]string{
		"GREGOR_PORT=tcp://10.0.0.1:9092", "GREGOR_PORT_9092_TCP=tcp://10.0.0.1:9092", "GREGOR_PORT_9092_TCP_PORT=9092",
		"GREGOR_SERVICE_HOST=10.0.0.1", "GREGOR_SERVICE_PORT_KAFKA=9092", "GREGOR_ADVERTISED_PORT=tcp://10.0.0.2:1",
		"GREGOR_LISTENERS=tcp://:1", "GREGOR_TYPO=1",
	})
	if len(layer.Values) != 1 || layer.Values["listeners"] == "" || !slices.Equal(unknown, []string{"GREGOR_TYPO"}) {
		t.Errorf("got %v and unknown %v", layer.Values, unknown)
	}
	if layer, _ := Environment([]string{"GREGOR_PORT=9093"}); layer.Values["port"] != "9093" {
		t.Errorf("a port number gives %v", layer.Values)
	}
}

func TestInvalidStoredDefaultsKeepRecords(t *testing.T) {
	s, report, err := NewServer(
		Layer{Source: SourceDynamicDefault, Values: map[string]string{
			"log.retention.ms": "forever", "log.retention.bytes": "1TB", "log.cleanup.policy": "compacted", "max.connections": "x",
		}},
		Layer{Values: map[string]string{"log.retention.hours": "1", "log.retention.bytes": "1", "max.connections": "5"}})
	if err != nil || len(report.Warnings) != 4 {
		t.Fatal(report, err)
	}
	if d := s.Defaults; d.RetentionMs != -1 || d.RetentionBytes != -1 || d.CleanupPolicy.Delete || s.MaxConnections != 5 {
		t.Errorf("got %+v and max.connections %d", d, s.MaxConnections)
	}
}
