package replication

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
)

// membershipFaults change the machines of the cluster. Each leaves as many as it found.
func (c *campaign) membershipFaults() []fault {
	faults := []fault{
		{name: "add a node, and drain another", begin: act(c.addAndDrain)},
		{name: "replace a machine", begin: c.replaceMachine},
		{name: "lose a node for good", begin: act(c.lose)},
	}
	for i := range faults {
		f := &faults[i]
		f.alone, f.long, f.unattended, f.tolerated = true, true, true, true
	}
	return faults
}

// operate runs a command of gregor until it succeeds.
func (c *cluster) operate(args ...string) {
	c.t.Helper()
	var running []string
	for _, n := range c.nodes {
		if n.running != nil {
			running = append(running, n.addr)
		}
	}
	command := "gregor " + strings.Join(args, " ")
	took := c.await(command, func(ctx context.Context) error {
		cmd := exec.CommandContext(ctx, harness.Binary(c.t), append(args, "-b", strings.Join(running, ","))...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	c.note("  %s took %v", command, took)
}

// join starts a broker on a new machine.
func (c *campaign) join(id int32) {
	n := c.add(id)
	c.note("  %v starts on a new machine", n)
	n.start(gregor)
	c.readers.run(func(ctx context.Context) { c.watchLeaders(ctx, n) })
}

func (c *campaign) unusedID() (id int32) {
	for _, n := range slices.Concat(c.nodes, c.gone) {
		id = max(id, n.id)
	}
	return id + 1
}

func (c *campaign) addAndDrain(n *node) {
	c.join(c.unusedID())
	c.awaitHealthy()
	c.operate("cluster", "balance", "--yes")
	c.operate("cluster", "drain", fmt.Sprint(n.id), "--yes")
	n.stop()
	c.retire(n)
	c.store.remove(c.cluster, n.id)
}

// replaceMachine gives the id of a dead broker to one with another address and an empty disk.
func (c *campaign) replaceMachine(n *node) func() {
	n.kill()
	return func() {
		c.retire(n)
		c.join(n.id)
	}
}

// lose kills a broker, and waits until the others have rebuilt its replicas by themselves. Only then does the operator
// come, to remove it and to add a new one.
func (c *campaign) lose(n *node) {
	size := len(c.nodes)
	if size == replicationFactor {
		c.join(c.unusedID()) // or no broker could take the replicas
	}
	before := c.awaitHealthy()
	n.kill()
	c.retire(n)
	took := c.await(fmt.Sprintf("the replicas of %v to be rebuilt", n), func(ctx context.Context) error {
		return c.each(ctx, func(name partition, p kmsg.MetadataResponseTopicPartition) error {
			want := len(before.partitions[name].Replicas)
			if slices.Contains(p.Replicas, n.id) || len(p.Replicas) != want || len(p.ISR) != want {
				return fmt.Errorf("%v has replicas %v and ISR %v, want %d on other brokers", name, p.Replicas, p.ISR, want)
			}
			return nil
		})
	})
	c.note("  its replicas are rebuilt after %v", took)
	c.store.remove(c.cluster, n.id)
	if len(c.nodes) < size {
		c.join(c.unusedID())
		c.awaitHealthy()
		c.operate("cluster", "balance", "--yes")
	}
}
