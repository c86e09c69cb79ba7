package quorum

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// offline runs a command that needs no broker, and checks its exit code and output.
func offline(t *testing.T, wantCode int, want string, args ...string) string {
	t.Helper()
	code, out := harness.RunArgs(t, harness.Binary(t), args, patience)
	if code != wantCode || !strings.Contains(out, want) {
		t.Fatalf("gregor %v: exit code %d, want %d and %q\n%s", args, code, wantCode, want, out)
	}
	return out
}

// lastEntry returns the term and index that a dry run shows, in a form that sorts as text.
func (n *node) lastEntry() string {
	n.t.Helper()
	out := offline(n.t, 0, "nothing was changed", "cluster", "recover", "-d", n.dir, "--dry-run")
	found := regexp.MustCompile(`Last entry: term (\d+), index (\d+)`).FindStringSubmatch(out)
	if found == nil {
		n.t.Fatalf("no last entry in:\n%s", out)
	}
	return fmt.Sprintf("%020s %020s", found[1], found[2])
}

func producerID(t *testing.T, nodes ...*node) int64 {
	t.Helper()
	id, _, err := client(nodes).ProducerID(t.Context())
	must(t, err)
	return id
}

func TestRecoverAfterTwoOfThreeAreLost(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	a, b, c := nodes[0], nodes[1], nodes[2]
	start(nodes...)
	records := newLedger(a)
	records.write(nodes...)
	c.expectHealthy("1 2 3")
	offline(t, 1, "in use by another process", "cluster", "recover", "-d", c.dir, "--yes")

	kill(c, b, a)
	a.wipe()
	b.wipe()
	offline(t, 1, "still has its data", "cluster", "recover", "-d", a.dir, "--yes")
	before := c.lastEntry()
	offline(t, 1, "add --yes", "cluster", "recover", "-d", c.dir)
	if after := c.lastEntry(); after != before {
		t.Errorf("without --yes, the last entry changed from %s to %s", before, after)
	}
	offline(t, 0, "What may be lost", "cluster", "recover", "-d", c.dir, "--yes")

	start(nodes...)
	c.expectHealthy("1 2 3")
	c.Kill(t)
	records.write(a, b)
	records.verify(a, b)
}

// The survivor has missed a topic, records and elections. The node that has them returns after the recovery.
func TestRecoverFromANodeThatIsBehind(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	survivor, old, lost := nodes[0], nodes[1], nodes[2]
	start(nodes...)
	records := newLedger(survivor)
	records.write(nodes...)
	survivor.expectHealthy("1 2 3")

	survivor.Kill(t)
	admin := kadm.NewClient(client(nodes[1:]))
	poll.Until(t, patience, func() error {
		if brokers, err := admin.ListBrokers(t.Context()); err != nil || len(brokers) != 2 {
			return fmt.Errorf("the brokers are %v: %v", brokers, err)
		}
		_, err := old.try("topic", "create", "late", "--replication-factor", "2", "--if-not-exists")
		return err
	})
	for _, name := range []string{topic, "late"} {
		record := &kgo.Record{Topic: name, Value: []byte("unseen in " + name)}
		must(t, client(nodes[1:]).ProduceSync(t.Context(), record).FirstErr())
	}
	usedID := max(producerID(t, old), producerID(t, lost))
	kill(old, lost)
	lost.wipe()
	if behind, ahead := survivor.lastEntry(), old.lastEntry(); behind >= ahead {
		t.Errorf("the dry runs show %s and %s, so the second node does not seem newer", behind, ahead)
	}

	survivor.recover()
	start(survivor)
	start(old, lost)
	old.expectLog("metadata was older than this node's", "replica is set aside after a recovery")
	for _, name := range []string{topic, "late"} {
		strays, err := filepath.Glob(filepath.Join(old.dir, name+"-0.*-stray"))
		if err != nil || len(strays) != 1 {
			t.Fatalf("the strays of %s are %q: %v", name, strays, err)
		}
		offline(t, 0, "unseen in "+name, "log", "dump", "--records", strays[0])
	}
	old.deleteStrays(t)
	survivor.expectHealthy("1 2 3")
	if id := producerID(t, survivor); id <= usedID {
		t.Errorf("producer id %d is not above %d", id, usedID)
	}
	survivor.Kill(t)
	records.write(old, lost)
	records.verify(old, lost)
}

// deleteStrays gives up the replicas that a recovery has set aside, which keep the status degraded.
func (n *node) deleteStrays(t *testing.T) {
	strays, err := filepath.Glob(filepath.Join(n.dir, "*-stray"))
	must(t, err)
	for _, dir := range strays {
		must(t, os.RemoveAll(dir))
	}
}

func TestRecoverFromANodeThatIsNotInSync(t *testing.T) {
	t.Parallel()
	nodes := newNodes(t, 3)
	a, b, c := nodes[0], nodes[1], nodes[2]
	start(nodes...)
	records := newLedger(a)
	records.write(nodes...)
	a.expectHealthy("1 2 3")

	// A broken link keeps one replica offline, so that the node learns that it has left that ISR.
	a.Stop(t)
	replica, parked := filepath.Join(a.dir, topic+"-0"), filepath.Join(t.TempDir(), "parked")
	must(t, os.Rename(replica, parked))
	must(t, os.Symlink(parked+".absent", replica))
	start(a)
	kill(nodes...)
	must(t, os.Remove(replica))
	must(t, os.Rename(parked, replica))
	b.wipe()
	c.wipe()

	offline(t, 0, "elect --unclean TOPIC", "cluster", "recover", "-d", a.dir, "--yes")
	start(a)
	poll.Until(t, patience, func() error {
		_, err := a.try("cluster", "elect", "--unclean", topic)
		return err
	})
	start(b, c)
	a.expectHealthy("1 2 3")
	records.verify(nodes...)
}
