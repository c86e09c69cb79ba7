//go:build linux || darwin

package main

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"gregor/internal/config"
)

func TestListenChoosesTheEntryOfACluster(t *testing.T) {
	for _, c := range []struct{ flag, variable, listen, want string }{
		{"a,b,c", "", "9092", "[PLAINTEXT://:9092]"},
		{"", "a,b,c", "9092", "[PLAINTEXT://:9092]"},
		{"a,b,c", "localhost", "", "[PLAINTEXT://:9092]"},
		{"localhost:1,localhost:2,localhost:3", "", "2", "[PLAINTEXT://127.0.0.1:2]"},
		{"127.0.0.1:1,127.0.0.2:2,[::1]:3", "", "3", "[PLAINTEXT://[::1]:3]"},
		{"a,b,c", "", "10.0.0.2:9092", "[PLAINTEXT://10.0.0.2:9092]"},
		{"", "", "2", "[PLAINTEXT://127.0.0.1:2]"},
	} {
		o := options{cluster: strings.Fields(c.flag), listen: strings.Fields(c.listen)}
		layers, err := o.layers([]string{"GREGOR_CLUSTER=" + c.variable}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		if conf, _, err := config.NewServer(layers...); err != nil || fmt.Sprint(conf.Listeners) != c.want {
			t.Errorf("%+v: got %v, %v", c, conf.Listeners, err)
		}
	}
}

func TestMistakesInTheClusterFlag(t *testing.T) {
	const list = "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3"
	for args, want := range map[string]string{
		"--cluster=":      "--cluster is empty",
		"--cluster a, b":  "without spaces",
		"--cluster 1,2,3": "write 127.0.0.1:1",
		"--cluster " + list + " -s zookeeper.connect=127.0.0.1:4": "gregor data meta import",
		"--cluster " + list:                 "--listen PORT",
		"--cluster " + list + " --listen 4": "not in --cluster",
	} {
		dir := t.TempDir()
		code, _, errs := call(nil, append([]string{"serve", "-d", dir}, strings.Fields(args)...)...)
		if left, _ := os.ReadDir(dir); code == 0 || !strings.Contains(errs, want) || len(left) > 0 {
			t.Errorf("%s: code %d, files %v, %q; want %q", args, code, left, errs, want)
		}
	}
}

func TestWaitingNodeTellsSystemdAndStopsOnASignal(t *testing.T) {
	t.Chdir(t.TempDir()) // the absolute path may be too long for a socket
	systemd, err := net.ListenPacket("unixgram", "notify")
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", "notify")
	nodes := unusedAddresses(t, 3)
	signals, code, log := make(chan os.Signal, 1), make(chan int, 1), new(bytes.Buffer)
	go func() {
		args := []string{"serve", "--cluster", strings.Join(nodes, ","), "--listen", nodes[0]}
		code <- run(args, streams{out: io.Discard, err: log, signals: sent(signals)})
	}()
	if err := systemd.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	var state string
	for buffer := make([]byte, 4096); err == nil && !strings.Contains(state, nodes[2]); {
		var n int
		n, _, err = systemd.ReadFrom(buffer)
		state = string(buffer[:n])
	}
	signals <- os.Interrupt
	if got := <-code; got != 0 || !strings.HasPrefix(state, "STATUS=") || !strings.Contains(state, "\nEXTEND_TIMEOUT_USEC=") {
		t.Errorf("code %d, state %q, %v; log:\n%s", got, state, err, log)
	}
}

func unusedAddresses(t *testing.T, n int) (addresses []string) {
	t.Helper()
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses
}
