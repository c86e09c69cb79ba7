package main

import (
	"bytes"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"gregor/broker"
	"gregor/cmd/gregor/internal/serve"
)

func TestOnlyAWrongSettingFailsTheUnit(t *testing.T) {
	t.Chdir(t.TempDir()) // the absolute path may be too long for a socket
	running := startServe(t, nil, "-l", "0", "-d", "used", "-s", "node.id=1")
	running.end(t, 0)
	systemd, err := net.ListenPacket("unixgram", "notify")
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", "notify")
	busy := startServe(t, nil, "-l", "0", "-d", "busy")
	defer busy.end(t, 0)
	// This notification follows the ready line, and must not be taken for that of a later start.
	for state := ""; state != "READY=1"; {
		state = nextState(t, systemd)
	}
	const lateStore = "-l SSL://127.0.0.1:0 -s inter.broker.listener.name=SSL -s ssl.keystore.location=/run/gregor-test/late"
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, c := range []struct {
		flags, mainPID, reason string
		code                   int
	}{
		{"-s num.partitions=0", "", "num.partitions", exitWrongSetting},
		{"-l SSL://127.0.0.1:0 -s inter.broker.listener.name=SSL -s ssl.keystore.location=typo", "", "typo", exitWrongSetting},
		{"-l 0 -d used -s node.id=2", "", "another broker", exitWrongSetting},
		{"-s num.partitions=0", "0", "num.partitions", 1},
		{"-l " + taken.Addr().String(), "", "another process", 1},
		{"-c /run/gregor-test/late", "", "late", 1},
		{lateStore, "", "late", 1},
		// The start fails for a reason that passes. Neither a late file nor an absent folder may make it final.
		{lateStore + " -d busy", "", "in use", 1},
		{"-l 0 -d busy -s gregor.remote.url=file:///gregor-test/absent", "", "in use", 1},
	} {
		t.Setenv("SYSTEMD_EXEC_PID", c.mainPID)
		code, _, _ := call(nil, strings.Fields("serve "+c.flags)...)
		state := nextState(t, systemd)
		if code != c.code || !strings.HasPrefix(state, "STATUS=") || !strings.Contains(state, c.reason) {
			t.Errorf("%s: code %d, state %q; want %d and %q", c.flags, code, state, c.code, c.reason)
		}
	}
}

// nextState waits for a notification.
func nextState(t *testing.T, systemd net.PacketConn) string {
	t.Helper()
	if err := systemd.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	state := make([]byte, 4096)
	n, _, err := systemd.ReadFrom(state)
	if err != nil {
		t.Fatalf("waiting for a notification: %v", err)
	}
	return string(state[:n])
}

func TestOnlyAWaitForOthersReportsAnEarlyStart(t *testing.T) {
	states := make(chan string, 8)
	status := &systemdStatus{notify: func(state string) { states <- state }}
	status.show("looking for the other nodes")
	status.waiting.Reset(0)
	for <-states != "READY=1" {
	}
	if status.show(broker.StepRecovering); status.waiting != nil {
		t.Error("a recovery would be reported as a finished start")
	}
	status.endStart()
	if status.show("uploading"); status.waiting != nil {
		t.Error("a stop would be reported as a start")
	}
}

func TestJournalGetsPriorities(t *testing.T) {
	want := map[slog.Level]string{slog.LevelDebug: "<7>", slog.LevelInfo: "<6>", slog.LevelWarn: "<4>", slog.LevelError: "<3>"}
	for _, format := range []string{"text", "json"} {
		var out bytes.Buffer
		logger, err := (&options{logLevel: "debug", logFormat: format}).logger(serve.Journal{Out: &out})
		if err != nil {
			t.Fatal(err)
		}
		for level, prefix := range want {
			out.Reset()
			logger.Log(t.Context(), level, "message", "level", "WARN")
			if !strings.HasPrefix(out.String(), prefix) {
				t.Errorf("want %s before %s", prefix, &out)
			}
		}
	}
	if serve.IsJournal(os.Stderr, []string{"JOURNAL_STREAM=0:0"}) {
		t.Error("redirected output counts as the journal")
	}
}

func TestHealthReportsAnUnusableDirectoryAtOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	startServe(t, nil, "-l", "0", "-d", "first").end(t, 0)
	if err := os.Symlink("absent", "second"); err != nil {
		t.Fatal(err)
	}
	running := startServe(t, nil, "-l", "0", "-d", "first,second")
	defer running.end(t, 0)
	_, address, _ := strings.Cut(strings.TrimSpace(running.line), " -b ")
	if code, out, errs := call(nil, "health", "--strict", "-b", address); code != 1 || !strings.Contains(out+errs, "second of broker") {
		t.Errorf("code %d: %s%s", code, out, errs)
	}
	if code, out, errs := call(nil, "health", "--ready", "-b", address); code != 0 {
		t.Errorf("not ready: %s%s", out, errs)
	}
}
