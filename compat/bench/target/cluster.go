package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/compat/bench/raw"
)

// ClusterSize is the number of brokers in a Cluster, unless its configuration has another. Their ids start at 1.
const ClusterSize = 3

// maxVoters is how many nodes vote in gregor's quorum, if it has at least as many.
const maxVoters = 5

// Cluster is gregors on their built-in quorum or on a ZooKeeper, or Kafkas that are also their KRaft controllers.
type Cluster struct {
	Brokers []*Broker // in the order of their ids
	Keeper  *Keeper   // nil without ZooKeeper
	Metrics []string  // addresses of the metrics listeners, if there are any
}

// ClusterConfig says where a Cluster runs.
type ClusterConfig struct {
	Dir     string
	Keeper  string // folder with the jars of ZooKeeper; empty: gregors use their built-in quorum
	Metrics bool   // whether gregors get a metrics listener
	Size    int    // of a cluster of gregors: 0 for ClusterSize, or at least 5
	// DefaultRetentionCheck keeps gregor from visiting every log each second, which only the workloads on retention need.
	DefaultRetentionCheck bool
}

// NewCluster prepares fresh directories and starts ZooKeeper if it is needed. Heal starts the brokers.
func (k *Kind) NewCluster(ctx context.Context, conf ClusterConfig) (_ *Cluster, err error) {
	c := &Cluster{}
	defer func() {
		if err != nil {
			_ = c.Remove()
		}
	}()
	if !k.JVM() && conf.Keeper != "" {
		if c.Keeper, err = k.StartKeeper(conf.Keeper, filepath.Join(conf.Dir, k.Name+"-zookeeper")); err != nil {
			return nil, err
		}
	}
	var addrs, voters []string
	for len(addrs) < cmp.Or(conf.Size, ClusterSize) {
		addr, err := freeAddr()
		if err != nil {
			return nil, err
		}
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
			voters = append(voters, fmt.Sprintf("%d@%s", len(addrs), nextPort(addr)))
		}
	}
	clusterID := newClusterID()
	for i, addr := range addrs {
		b := &Broker{Kind: k, Addr: addr, Dir: filepath.Join(conf.Dir, fmt.Sprintf("%s-%d", k.Name, i+1))}
		c.Brokers = append(c.Brokers, b)
		if err := errors.Join(os.RemoveAll(b.Dir), os.MkdirAll(b.Dir, 0o755)); err != nil {
			return nil, err
		}
		if k.formatVoter != nil {
			set := []string{fmt.Sprint("node.id=", i+1), "controller.quorum.voters=" + strings.Join(voters, ",")}
			if err := k.formatVoter(ctx, b.Dir, addr, clusterID, set); err != nil {
				return nil, err
			}
			continue
		}
		store := "gregor.cluster=" + strings.Join(addrs, ",")
		if c.Keeper != nil {
			store = "zookeeper.connect=" + c.Keeper.Addr
		}
		set := []string{store, fmt.Sprint("broker.id=", i+1)}
		if !conf.DefaultRetentionCheck {
			set = append(set, retentionCheck)
		}
		if conf.Metrics {
			c.Metrics = append(c.Metrics, nextPort(addr))
			set = append(set, "gregor.metrics.listener="+nextPort(addr))
		}
		b.Kind = k.with(set)
	}
	return c, nil
}

// Broker returns the broker with an id.
func (c *Cluster) Broker(id int32) *Broker { return c.Brokers[id-1] }

// Heal starts the brokers that do not run, and waits until each knows the others, all vote, and all replicas
// are in sync.
func (c *Cluster) Heal() error {
	for _, b := range c.Brokers {
		if b.Running() {
			continue
		}
		if _, err := b.Exec(); err != nil {
			return err
		}
	}
	checks := []func(*raw.Conn) error{(*raw.Conn).Versions, c.whole}
	if c.Keeper == nil {
		checks = append(checks, c.allVote)
	}
	// Each broker is first asked about itself, so that an error shows the log of the one that has failed to start.
	for _, check := range checks {
		for _, b := range c.Brokers {
			if _, err := b.Ready(time.Now(), check); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *Cluster) whole(conn *raw.Conn) error {
	resp, err := conn.Metadata()
	if err != nil {
		return err
	}
	if len(resp.Brokers) != len(c.Brokers) || resp.ControllerID < 0 {
		return fmt.Errorf("%d brokers are live, and the controller is %d", len(resp.Brokers), resp.ControllerID)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				return fmt.Errorf("%s-%d has leader %d and ISR %v", *t.Topic, p.Partition, p.Leader, p.ISR)
			}
		}
	}
	return nil
}

// allVote fails while a new quorum would not yet survive the loss of a broker.
func (c *Cluster) allVote(conn *raw.Conn) error {
	q, err := conn.Quorum()
	if err == nil && len(q.CurrentVoters) != min(len(c.Brokers), maxVoters) {
		err = fmt.Errorf("the quorum has %d voters", len(q.CurrentVoters))
	}
	return err
}

// Controller returns the id of the active controller. The cluster must be healed.
func (c *Cluster) Controller() (int32, error) {
	if c.Brokers[0].Kind.JVM() {
		return c.askLeader((*raw.Conn).QuorumLeader)
	}
	return c.askLeader((*raw.Conn).Controller)
}

func (c *Cluster) askLeader(ask func(*raw.Conn) (int32, error)) (id int32, err error) {
	_, err = c.Brokers[0].Ready(time.Now(), func(conn *raw.Conn) (err error) {
		if id, err = ask(conn); err == nil && id < 1 {
			err = errors.New("none is elected")
		}
		return err
	})
	return id, err
}

// UniteLeaders restarts brokers until the controller also leads the quorum, as it always does in Kafka. Its death is
// then the worst case, with two elections. The cluster must be healed, and is healed afterwards.
func (c *Cluster) UniteLeaders() error {
	if c.Keeper != nil {
		return nil
	}
	const attempts = 30
	for range attempts {
		controller, err := c.Controller()
		if err != nil {
			return err
		}
		leader, err := c.askLeader((*raw.Conn).QuorumLeader)
		if err != nil || leader == controller {
			return err
		}
		// Each role may pass back and forth between the same two brokers, so the choice is random.
		if err := c.Broker([]int32{controller, leader}[rand.IntN(2)]).Stop(); err != nil {
			return err
		}
		if err := c.Heal(); err != nil {
			return err
		}
	}
	return fmt.Errorf("the controller does not lead the quorum after %d restarts", attempts)
}

// Pause stops all brokers that run until Resume.
func (c *Cluster) Pause() error { return c.eachRunning((*Broker).Pause) }

// Resume undoes Pause. The brokers' timeouts have expired meanwhile, so they may hold an election.
func (c *Cluster) Resume() error { return c.eachRunning((*Broker).Resume) }

func (c *Cluster) eachRunning(f func(*Broker) error) (err error) {
	for _, b := range c.Brokers {
		if b.Running() {
			err = errors.Join(err, f(b))
		}
	}
	return err
}

// Remove ends all processes and deletes their directories.
func (c *Cluster) Remove() (err error) {
	for _, b := range c.Brokers {
		if b.Running() {
			b.Kill() // all of them first, or the others would fail over while a directory is deleted
		}
	}
	for _, b := range c.Brokers {
		err = errors.Join(err, b.Remove())
	}
	if c.Keeper != nil {
		err = errors.Join(err, c.Keeper.Remove())
	}
	return err
}
