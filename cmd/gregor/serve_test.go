//go:build linux || darwin

package main

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/config"
)

func TestReloadReportsChanges(t *testing.T) {
	file, data := filepath.Join(t.TempDir(), "server.properties"), t.TempDir()
	write := func(settings string) {
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(settings, " ", "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("log.retention.ms=1000")
	defer startServe(t, nil, "-c", file, "-d", data, "-l", "0").end(t, 0)
	for _, step := range []struct {
		settings, format string
		code             int
		want             string
	}{
		{"log.retention.ms=1000", "text", 0, "no settings changed"},
		{"log.retention.ms=2000", "text", 0, "log.retention.ms 1000 2000 applied"},
		{"log.retention.ms=7d", "text", 1, "line 1): not a number"},
		{"log.retention.ms=3000", "json", 0,
			`{"applied":[{"key":"log.retention.ms","old":"2000","new":"3000"}],"need_restart":[],"no_effect":[]}`},
		{"log.retention.ms=3000 gregor.zookeeper.digest=a:b", "text", 0, "digest - [hidden] needs a restart"},
		{"log.retention.ms=3000 num.partition=2", "text", 0, "did you mean num.partitions?"},
	} {
		write(step.settings)
		code, out, errs := call(nil, "reload", "-d", data, "--format", step.format)
		if got := strings.Join(strings.Fields(out+errs), " "); code != step.code || !strings.Contains(got, step.want) {
			t.Errorf("%s: got code %d and %q, want %d and %q", step.settings, code, got, step.code, step.want)
		}
	}
}

func TestReloadReportsOverriddenKeys(t *testing.T) {
	dir, data := t.TempDir(), t.TempDir()
	file, addressFile := filepath.Join(dir, "server.properties"), filepath.Join(dir, "address")
	write := func(settings string) {
		if err := os.WriteFile(file, []byte("broker.id=7\n"+settings), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("log.retention.ms=1000")
	defer startServe(t, nil, "-c", file, "-d", data, "-l", "0", "--address-file", addressFile).end(t, 0)
	address, err := os.ReadFile(addressFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ configSet, settings, want string }{
		{"log.retention.ms=86400000", "log.retention.ms=2000",
			"1000 2000 overridden log.retention.ms is overridden by a dynamic setting; " +
				"to use the file's value, run: gregor config set --unset log.retention.ms"},
		{"log.retention.ms=5000 --broker 7", "log.retention.hours=1", "log.retention.hours - 1 overridden"},
		{"--unset log.retention.ms", "log.retention.ms=3000", "--unset log.retention.ms --broker 7"},
		{"--unset log.retention.ms --broker 7", "log.retention.ms=4000", "log.retention.ms 3000 4000 applied"},
	} {
		args := append(strings.Fields("config set "+step.configSet), "-b", strings.TrimSpace(string(address)))
		if code, _, errs := call(nil, args...); code != 0 {
			t.Fatal(errs)
		}
		write(step.settings)
		_, out, errs := call(nil, "reload", "-d", data)
		if got := strings.Join(strings.Fields(out+errs), " "); !strings.Contains(got, step.want) {
			t.Errorf("%s: got %q, want %q", step.settings, got, step.want)
		}
	}
}

func TestStartUpLogAsJSON(t *testing.T) {
	addressFile := filepath.Join(t.TempDir(), "address")
	s := startServe(t, []string{"KAFKA_NUM_PARTITIONS=many", "KAFKA_HOME=/opt/kafka"},
		"-d", t.TempDir(), "--listen", "0", "--log-format", "json", "--address-file", addressFile)
	s.end(t, 0)
	for line := range strings.Lines(s.log.String()) {
		if !json.Valid([]byte(line)) {
			t.Errorf("not JSON: %s", line)
		}
	}
	for _, want := range []string{"loopback", `--kafka-env to use them as settings","names":"KAFKA_NUM_PARTITIONS"`} {
		if strings.Count(s.log.String(), want) != 1 {
			t.Errorf("want %s once in the log:\n%s", want, s.log)
		}
	}
	addr, err := os.ReadFile(addressFile)
	if err != nil || !strings.Contains(s.line, "listening on "+strings.TrimSpace(string(addr))+",") {
		t.Errorf("address file: %q, %v; ready line: %s", addr, err, s.line)
	}
}

func TestReadyLineNamesTheConsole(t *testing.T) {
	s := startServe(t, nil, "-d", t.TempDir(), "--listen", "0", "--http", "0")
	defer s.end(t, 0)
	_, rest, _ := strings.Cut(s.line, "; open ")
	url, _, _ := strings.Cut(rest, " ")
	resp, err := http.Get(url + "/api/v1/brokers")
	if err != nil {
		t.Fatalf("%v; ready line: %s", err, s.line)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("%s: %s", url, resp.Status)
	}
}

func TestSystemdIsNotified(t *testing.T) {
	t.Chdir(t.TempDir()) // the absolute path may be too long for a socket
	systemd, err := net.ListenPacket("unixgram", "notify")
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", "notify")
	startServe(t, nil, "-l", "0").end(t, 0)
	if err := systemd.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"READY=1", "STOPPING=1"} {
		state := make([]byte, 64)
		if n, _, err := systemd.ReadFrom(state); err != nil || string(state[:n]) != want {
			t.Fatalf("got %q, %v, want %s", state, err, want)
		}
	}
}

func TestKafkaEnvironment(t *testing.T) {
	const zooKeeper = "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181 "
	for environ, want := range map[string]string{
		"":                             "[PLAINTEXT://0.0.0.0:9092]",
		"KAFKA_PORT=tcp://192.0.2.1:1": "[PLAINTEXT://0.0.0.0:9092]",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://[::1]:7":     "[PLAINTEXT://:7]",
		"KAFKA_CFG_LISTENERS=PLAINTEXT://:7,CONTROLLER://:8": "[PLAINTEXT://:7]",
		"KAFKA_CFG_PORT=7 KAFKA_PORT=8":                      "0.0.0.0:7]",
		"KAFKA_CFG_PORT=7 GREGOR_PORT=8":                     "0.0.0.0:8]",
		"KAFKA_DATA_DIR=/a":                                  "[/a]",
		"KAFKA_DATA_DIR=/a KAFKA_LOG_DIR=/b":                 "[/b]",
		"KAFKA_LISTENER_NAME_A__B___C_MAX_CONNECTIONS=3":     "A_B-C:{3 0}",
		"KAFKA_ADVERTISED_LISTENERS=SASL_SSL://kafka:7":      "[SASL_SSL://:7]",
		"KAFKA_AUTHORIZER_CLASS_NAME=Authorizer":             "is not supported",
		"KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:7,2@b:7":         "is not supported",
		zooKeeper + "KAFKA_ZOOKEEPER_PROTOCOL=SSL":           "is not supported",

		zooKeeper + "KAFKA_OPTS=-Dzookeeper.client.secure=true": "is not supported",
	} {
		o := options{kafkaEnv: true}
		layers, err := o.layers(strings.Fields(environ), slog.New(slog.DiscardHandler))
		server, _, invalid := config.NewServer(layers...)
		got := fmt.Sprint(err, invalid)
		if err == nil && invalid == nil {
			got = fmt.Sprint(server.Listeners, server.LogDirs, server.OfListener)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", environ, got, want)
		}
	}
}
