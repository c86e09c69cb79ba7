package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func freePorts(t *testing.T, n int) []string {
	var ports []string
	for range n {
		_, port, _ := strings.Cut(harness.FreeAddr(t), ":")
		ports = append(ports, port)
	}
	return ports
}

// awaitMatch waits until the text that get returns matches the pattern, and returns the submatches.
func awaitMatch(t *testing.T, pattern string, get func() string) []string {
	t.Helper()
	re := regexp.MustCompile(pattern)
	var match []string
	poll.Until(t, 5*time.Minute, func() error {
		text := get()
		if match = re.FindStringSubmatch(text); match == nil {
			return fmt.Errorf("nothing matches %q in:\n%s", pattern, text)
		}
		return nil
	})
	return match
}

// makeCluster runs the target in a process group of its own, as a shell would. ctrlC returns when it has ended.
func makeCluster(t *testing.T, c cluster) (output func() string, ctrlC func()) {
	out, err := os.Create(filepath.Join(t.TempDir(), "output"))
	check(t, err)
	defer out.Close()
	cmd := exec.Command("make", "-C", filepath.Dir(harness.CompatDir(t)), "cluster", "CLUSTER_DIR="+c.dir,
		"CONSOLE_PORT=0", "REGISTRY_PORT=0", "ZOOKEEPER_PORT="+c.zooKeeperPort,
		"BROKER_PORTS="+strings.Join(c.brokerPorts, ","))
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = out, out, &syscall.SysProcAttr{Setpgid: true}
	check(t, cmd.Start())
	ctrlC = func() {
		if cmd.ProcessState == nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)
			_ = cmd.Wait() // make ends by the signal
		}
	}
	t.Cleanup(ctrlC)
	output = func() string {
		text, _ := os.ReadFile(out.Name())
		return string(text)
	}
	if awaitMatch(t, `Ctrl-C stops everything|\*\*\*`, output)[0] == "***" {
		t.Fatal(output())
	}
	return output, ctrlC
}

// TestMakeCluster follows a new user, and so also runs the cluster commands against real brokers.
func TestMakeCluster(t *testing.T) {
	c := cluster{dir: t.TempDir(), brokerPorts: freePorts(t, 3)}
	output, ctrlC := makeCluster(t, c)
	gregor := func(stdin, command string) string {
		cmd := exec.CommandContext(t.Context(), harness.Binary(t),
			append(strings.Fields(command), "--timeout", "1m", "-b", c.bootstrap())...)
		cmd.Stdin = strings.NewReader(stdin)
		out, _ := cmd.CombinedOutput()
		return strings.Join(strings.Fields(string(out)), " ")
	}
	prints := func(want, command string) {
		t.Helper()
		if got := gregor("", command); !strings.Contains(got, want) {
			t.Fatalf("gregor %s: %q is missing from: %s", command, want, got)
		}
	}
	status := func() string { return gregor("", "cluster status") }

	prints("orders 6 3", "topic create orders -p 6")
	console := awaitMatch(t, `Open (http://\S+) for the console`, output)[1]
	awaitMatch(t, `"orders"`, func() string {
		resp, err := http.Get(console + "/api/v1/topics")
		check(t, err)
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body)
	})
	prints("SUBJECT", "schema list --registry "+awaitMatch(t, `schema registry is (\S+)\.`, output)[1])
	gregor(strings.Repeat("record\n", 100), "produce orders")
	awaitMatch(t, `(up 2 6 .*){3}survives the loss of 1 .*The cluster is healthy`, status)
	prints("gregor topic replicas 2 orders -b '"+c.bootstrap()+"'", "cluster drain 3")
	prints("has 2 replicas", "replicas 2")
	prints("No replicas are left on broker 3", "cluster drain 3 --throttle 10MB")
	prints("The cluster is balanced", "cluster balance")
	awaitMatch(t, `(up 2 4 \S+ \S+ \d \S+ - ){2}up 2 4 .*The cluster is up, but the loss of one node would stop`, status)
	awaitMatch(t, `^\[stop writes to 6\]$`, func() string { // all brokers agree, also those that gave up replicas
		return fmt.Sprint(regexp.MustCompile(`stop writes to \d+`).FindAllString(status(), -1))
	})
	prints("has 3 replicas", "replicas 3 orders")

	pid, err := strconv.Atoi(awaitMatch(t, `kill -9 (\d+)`, output)[1])
	check(t, err)
	check(t, syscall.Kill(pid, syscall.SIGKILL))
	awaitMatch(t, `(?s)has ended.*serve --config .*broker-[23]`, output)
	awaitMatch(t, `6 6 0 0 .*the cluster is degraded`, status)
	gregor(strings.Repeat("record\n", 100), "produce orders")
	if n := strings.Count(gregor("", "consume orders --to end"), "record"); n < 200 {
		t.Errorf("read %d of 200 records", n)
	}

	ctrlC()
	if err := c.checkPorts(); err != nil {
		t.Fatalf("after Ctrl-C: %v\n%s", err, output())
	}
	makeCluster(t, c)
	awaitMatch(t, `(up \d 6 .*){3}The cluster is healthy`, status)
}

func TestMakeClusterOnZooKeeper(t *testing.T) {
	ports := freePorts(t, 4)
	c := cluster{dir: t.TempDir(), zooKeeperPort: ports[0], brokerPorts: ports[1:]}
	output, ctrlC := makeCluster(t, c)
	ctrlC()
	if err := c.checkPorts(); err != nil {
		t.Errorf("after Ctrl-C: %v\n%s", err, output())
	}
	again := cluster{dir: c.dir}
	if err := again.followEarlierRun(); err != nil || !again.usesZooKeeper() {
		t.Errorf("a run without ZOOKEEPER_PORT leaves ZooKeeper out, or fails: %v", err)
	}
}

func TestProblemsNameTheirFix(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	ports := freePorts(t, 4)
	c := cluster{dir: t.TempDir(), zooKeeperPort: ports[0], brokerPorts: ports[1:]}
	fails := func(want string) {
		t.Helper()
		if err := c.run(context.Background()); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	fails("ZooKeeper needs Java")

	lock, err := c.lockDir()
	check(t, err)
	defer lock.Close()
	fails("another cluster is running")

	taken, err := net.Listen("tcp", address(ports[2]))
	check(t, err)
	defer taken.Close()
	fails("port " + ports[2] + " is not free")

	check(t, os.MkdirAll(filepath.Join(c.dir, "broker-1", "gregor-quorum"), 0o755))
	fails("leave out ZOOKEEPER_PORT")
	_, err = c.writeSettings("broker-1", "log.dirs", "gregor.cluster="+c.bootstrap())
	check(t, err)
	c.zooKeeperPort, c.brokerPorts = "", ports
	fails("set BROKER_PORTS=" + strings.Join(ports[1:], ","))
	c.brokerPorts = append(ports[1:], ports[0])
	check(t, c.followEarlierRun())
}

func TestSparePortsCannotBeTakenByConnections(t *testing.T) {
	const firstEphemeral = 32768
	var c cluster
	seen := map[int]bool{}
	for id := 1; id <= 6; id++ {
		chosen, err := c.httpAddress(0, id)
		check(t, err)
		port, err := strconv.Atoi(strings.TrimPrefix(chosen, address("")))
		check(t, err)
		if port >= firstEphemeral || seen[port] {
			t.Errorf("broker %d gets the port %d, which is ephemeral or among %v", id, port, seen)
		}
		seen[port] = true
	}
}
