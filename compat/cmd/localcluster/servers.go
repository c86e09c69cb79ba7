package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"gregor/compat/jars"
)

const (
	replicationFactor = 3
	minISR            = 2

	debianZooKeeper = "/usr/share/java/zookeeper.jar" // its manifest names the jars that it needs
	kafkaVersion    = "3.9.1"                         // the last that comes with ZooKeeper

	startLimit = 2 * time.Minute
	stopLimit  = time.Minute
)

// server is a running ZooKeeper or broker.
type server struct {
	name, address, log string
	console, registry  string // the HTTP addresses of a broker
	cmd                *exec.Cmd
	done               chan struct{} // closed when the process has ended
}

func (c *cluster) startZooKeeper(ctx context.Context) (*server, error) {
	classPath, err := zooKeeperClassPath(ctx)
	if err != nil {
		return nil, err
	}
	settings, err := c.writeSettings("zookeeper", "dataDir",
		"clientPortAddress=127.0.0.1", "clientPort="+c.zooKeeperPort, "tickTime=2000", "admin.enableServer=false")
	if err != nil {
		return nil, err
	}
	cmd := jars.Java(context.WithoutCancel(ctx), classPath, "org.apache.zookeeper.server.ZooKeeperServerMain", settings)
	return start("ZooKeeper", c.zooKeeperPort, filepath.Join(c.dir, "zookeeper.log"), cmd)
}

func zooKeeperClassPath(ctx context.Context) (string, error) {
	const install = "on Debian and Ubuntu, apt-get install zookeeper"
	if _, err := exec.LookPath("java"); err != nil {
		return "", errors.New("ZooKeeper needs Java, and there is no java in PATH; " + install +
			"; elsewhere install a JDK and Maven")
	}
	if _, err := os.Stat(debianZooKeeper); err == nil {
		fmt.Println("Starting ZooKeeper from " + debianZooKeeper + ".")
		return debianZooKeeper, nil
	}
	fmt.Println("Starting ZooKeeper from the jars of Kafka " + kafkaVersion + ", which Maven downloads the first time.")
	dir, err := jars.Tools(kafkaVersion).Ensure(ctx)
	if err != nil {
		return "", fmt.Errorf("%w\nto do without Maven %s", err, install)
	}
	return filepath.Join(dir, "*"), nil
}

func (c *cluster) startBroker(id int, port string) (*server, error) {
	name := fmt.Sprint("broker-", id)
	console, err := c.httpAddress(c.consolePort, id)
	if err != nil {
		return nil, err
	}
	registry, err := c.httpAddress(c.registryPort, id)
	if err != nil {
		return nil, err
	}
	lines := []string{
		fmt.Sprint("broker.id=", id), "listeners=PLAINTEXT://" + address(port),
		"gregor.http.listener=" + console, "gregor.registry.listener=" + registry,
	}
	if c.usesZooKeeper() {
		lines = append(lines, "zookeeper.connect="+address(c.zooKeeperPort),
			fmt.Sprint("default.replication.factor=", replicationFactor), fmt.Sprint("min.insync.replicas=", minISR))
	} else { // which has those two as its defaults
		lines = append(lines, "gregor.cluster="+c.bootstrap())
	}
	settings, err := c.writeSettings(name, "log.dirs", lines...)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(c.gregor, "serve", "--config", settings)
	s, err := start(fmt.Sprint("broker ", id), port, filepath.Join(c.dir, name+".log"), cmd)
	if err == nil {
		s.console, s.registry = console, registry
	}
	return s, err
}

// writeSettings writes NAME.properties, in which dirKey names the folder NAME, and returns its path.
func (c *cluster) writeSettings(name, dirKey string, settings ...string) (string, error) {
	dir, err := filepath.Abs(filepath.Join(c.dir, name))
	if err != nil {
		return "", err
	}
	path := filepath.Join(c.dir, name+".properties")
	text := fmt.Sprintf("# Written by make cluster at every start.\n%s=%s\n%s\n", dirKey, dir, strings.Join(settings, "\n"))
	return path, os.WriteFile(path, []byte(text), 0o644)
}

func start(name, port, log string, cmd *exec.Cmd) (*server, error) {
	out, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not reach all servers at once
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("starting %s: %w", name, err)
	}
	s := &server{name: name, address: address(port), log: log, cmd: cmd, done: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(s.done)
	}()
	return s, nil
}

// await returns when all servers are ready. Each may be waiting for another, so it reports the one that has ended.
func await(ctx context.Context, servers []*server, ready func(*server) bool) error {
	limit := time.After(startLimit)
	for _, s := range servers {
		for !ready(s) {
			if i := slices.IndexFunc(servers, (*server).hasEnded); i >= 0 {
				return servers[i].failure("did not start")
			}
			select {
			case <-time.After(100 * time.Millisecond):
			case <-limit:
				return s.failure(fmt.Sprint("is not ready after ", startLimit))
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	return nil
}

func (s *server) hasEnded() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

func (s *server) failure(what string) error {
	const shown = 5
	text, _ := os.ReadFile(s.log) // without it, the message still names the file
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return fmt.Errorf("%s %s; %s ends with:\n%s", s.name, what, s.log, strings.Join(lines[max(len(lines)-shown, 0):], "\n"))
}

// takesSessions asks ZooKeeper, whose port opens before it is ready.
func (s *server) takesSessions() bool {
	conn, err := net.DialTimeout("tcp", s.address, time.Second)
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	if _, err := io.WriteString(conn, "srvr"); err != nil {
		return false
	}
	reply, _ := io.ReadAll(conn)
	return bytes.Contains(reply, []byte("Mode: "))
}

// seesAllBrokers does not ask for health: data from an earlier run may have partitions on brokers that are gone.
func (c *cluster) seesAllBrokers(ctx context.Context, b *server) bool {
	out, _ := exec.CommandContext(ctx, c.gregor, "health", "--format", "json", "-b", b.address).Output()
	var health struct{ Brokers int }
	return json.Unmarshal(out, &health) == nil && health.Brokers >= len(c.brokerPorts)
}

// victim returns a broker for the user to kill. It is not the first, which the commands connect to, and not the
// controller, whose successor has to wait, on ZooKeeper, for a session to expire.
func (c *cluster) victim(ctx context.Context, brokers []*server) *server {
	out, _ := exec.CommandContext(ctx, c.gregor, "cluster", "status", "--format", "json", "-b", brokers[0].address).Output()
	var status struct{ Controller int }
	if json.Unmarshal(out, &status) == nil && status.Controller == len(brokers) {
		return brokers[len(brokers)-2]
	}
	return brokers[len(brokers)-1]
}

// stopAll stops the servers one after the other, which lets each broker hand its leaders to one that still runs.
func stopAll(servers ...*server) {
	for _, s := range servers {
		_ = s.cmd.Process.Signal(syscall.SIGTERM) // fails if it has ended already
		select {
		case <-s.done:
		case <-time.After(stopLimit):
			fmt.Printf("%s did not stop within %v and is killed.\n", s.name, stopLimit)
			_ = s.cmd.Process.Kill()
			<-s.done
		}
	}
}
