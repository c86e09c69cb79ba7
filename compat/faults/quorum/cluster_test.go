package quorum

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/poll"
)

// patience is generous: it catches a hang, and measures nothing.
const patience = 90 * time.Second

// node is an address and a data directory. Its fields may be changed between starts.
type node struct {
	t         *testing.T
	addr, dir string
	list      []*node // nil for a single broker
	set       []string
	*harness.Broker
}

// newNodes returns nodes that list each other, in the order of their addresses. They have not been started.
func newNodes(t *testing.T, n int, set ...string) []*node {
	nodes := make([]*node, n)
	for i, config := range cluster.Configs(t, n) {
		nodes[i] = &node{t: t, addr: config.Listen, dir: filepath.Join(t.TempDir(), "data"), list: nodes}
		nodes[i].set = append([]string{"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
			"group.initial.rebalance.delay.ms=0"}, set...)
	}
	return nodes
}

func addresses(nodes []*node) (list []string) {
	for _, n := range nodes {
		list = append(list, n.addr)
	}
	return list
}

func (n *node) config() harness.Config {
	config := harness.Config{Dir: n.dir, Listen: n.addr, Set: n.set}
	if n.list != nil {
		config.Flags = []string{"--cluster", strings.Join(addresses(n.list), ",")}
	}
	return config
}

func (n *node) launch() *node {
	n.t.Helper()
	n.Broker = cluster.Launch(n.t, n.config())
	return n
}

// start starts the nodes together, and waits until they serve clients.
func start(nodes ...*node) {
	nodes[0].t.Helper()
	var configs []harness.Config
	for _, n := range nodes {
		configs = append(configs, n.config())
	}
	for i, b := range cluster.Start(nodes[0].t, configs) {
		nodes[i].Broker = b
	}
}

func kill(nodes ...*node) {
	for _, n := range nodes {
		n.Kill(n.t)
	}
}

func (n *node) wipe() {
	n.Kill(n.t)
	if err := os.RemoveAll(n.dir); err != nil {
		n.t.Fatal(err)
	}
}

// copyDir returns a copy of the directory of a node that is stopped.
func (n *node) copyDir() string {
	dir := filepath.Join(n.t.TempDir(), "copy")
	if err := os.CopyFS(dir, os.DirFS(n.dir)); err != nil {
		n.t.Fatal(err)
	}
	return dir
}

func (n *node) expectLog(texts ...string) {
	n.t.Helper()
	poll.Until(n.t, patience, func() error {
		for _, text := range texts {
			if !strings.Contains(n.Log(), text) {
				return fmt.Errorf("the log of %s lacks %q", n.addr, text)
			}
		}
		return nil
	})
}

// expectRefusal waits until the node has exited with a message.
func (n *node) expectRefusal(texts ...string) {
	n.t.Helper()
	n.expectLog(texts...)
	poll.True(n.t, n.addr+" to exit", func() bool { return !n.Alive() })
	n.Kill(n.t)
}

func (n *node) expectNoQuorumDirectory() {
	n.t.Helper()
	if _, err := os.Stat(filepath.Join(n.dir, "gregor-quorum")); err == nil {
		n.t.Errorf("%s has a quorum directory", n.addr)
	}
}

func client(nodes []*node, opts ...kgo.Opt) *kgo.Client {
	// As in Kafka, the other nodes learn of a new topic a moment after its creation is confirmed.
	base := []kgo.Opt{kgo.SeedBrokers(addresses(nodes)...), kgo.UnknownTopicRetries(-1)}
	return nodes[0].Client(nodes[0].t, append(base, opts...)...)
}

// try runs a command of gregor against the node.
func (n *node) try(args ...string) (string, error) {
	cmd := exec.CommandContext(n.t.Context(), harness.Binary(n.t), append(args, "-b", n.addr)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("gregor %s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return string(out), err
}

func (n *node) gregor(args ...string) string {
	n.t.Helper()
	out, err := n.try(args...)
	must(n.t, err)
	return out
}

// expectHealthy waits until every replica is in sync and the quorum has these members, such as "1 2 3 (4)" for three
// voters and a nonvoter.
func (n *node) expectHealthy(members string) {
	n.t.Helper()
	poll.Until(n.t, patience, func() error {
		out, err := n.try("cluster", "status", "--format", "json")
		if err != nil {
			return err
		}
		var status struct {
			Brokers []struct{}
			Quorum  struct {
				Members []struct {
					ID   int32
					Role string
				}
			}
		}
		must(n.t, json.Unmarshal([]byte(out), &status))
		var got []string
		for _, m := range status.Quorum.Members {
			if got = append(got, fmt.Sprint(m.ID)); m.Role == "observer" {
				got[len(got)-1] = fmt.Sprintf("(%d)", m.ID)
			}
		}
		if strings.Join(got, " ") != members || len(status.Brokers) != len(got) {
			return fmt.Errorf("the quorum is %v with %d brokers, want %s", got, len(status.Brokers), members)
		}
		return nil
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// recover makes a node that is stopped the only voter.
func (n *node) recover() {
	n.t.Helper()
	args := []string{"cluster", "recover", "--data-dir", n.dir, "--yes"}
	if code, out := harness.RunArgs(n.t, harness.Binary(n.t), args, patience); code != 0 {
		n.t.Fatalf("gregor cluster recover: exit code %d\n%s", code, out)
	}
}
