package zookeeper

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/peer"
)

// travellers are brokers 1 to 3, which move between a ZooKeeper and the built-in quorum. They log in to each
// other with SCRAM, so they need the metadata before there is a quorum that has it.
type travellers struct {
	*owned
	zk          string
	dirs, addrs []string
	internal    []string // the addresses of the inter-broker listeners
	brokers     []*harness.Broker
	topics      []string
	producer    int64 // the last producer id that was given out
}

func newTravellers(t *testing.T, zk string) *travellers {
	c := &travellers{owned: &owned{t: t, records: map[string]int{}}, zk: zk}
	for range 3 {
		c.dirs, c.addrs = append(c.dirs, t.TempDir()), append(c.addrs, harness.FreeAddr(t))
		c.internal = append(c.internal, harness.FreeAddr(t))
	}
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.gregor(0, "Added", "user", "add", "broker", "--password-file", password, "--zookeeper", c.zk)
	return c
}

func (c *travellers) list() string {
	return strings.Join(slices.Sorted(slices.Values(c.internal)), ",")
}

func (c *travellers) config(id int, place ...string) harness.Config {
	flags := []string{"--listen", "INTERNAL://" + c.internal[id-1]}
	return harness.Config{Dir: c.dirs[id-1], Listen: c.addrs[id-1], Flags: flags, Set: append(place,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT", "inter.broker.listener.name=INTERNAL",
		"sasl.enabled.mechanisms=SCRAM-SHA-256", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256",
		"listener.name.internal.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "+
			`required username="broker" password="secret";`,
		"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "super.users=User:ANONYMOUS;User:broker",
		"offsets.topic.num.partitions=4", "transaction.state.log.num.partitions=4",
		"offsets.topic.replication.factor=3", "transaction.state.log.replication.factor=3")}
}

func (c *travellers) onZooKeeper(id int) harness.Config {
	return c.config(id, "zookeeper.connect="+c.zk, fmt.Sprint("broker.id=", id))
}

// onQuorum has no broker.id, which must come from the directory.
func (c *travellers) onQuorum(id int) harness.Config { return c.config(id, "gregor.cluster="+c.list()) }

func (c *travellers) start(config func(int) harness.Config) {
	c.t.Helper()
	c.brokers = cluster.Start(c.t, []harness.Config{config(1), config(2), config(3)}, cluster.CleanStop)
	c.gregor(0, "", "health", "--strict", "--wait", "1m", "-b", c.addrs[0])
}

func (c *travellers) stop() {
	var wg sync.WaitGroup
	for _, b := range c.brokers {
		wg.Go(func() { b.Stop(c.t) })
	}
	wg.Wait()
}

func (c *travellers) gregor(code int, text string, args ...string) string {
	c.t.Helper()
	got, output := harness.RunArgs(c.t, harness.Binary(c.t), args, 2*time.Minute)
	c.t.Logf("gregor %s\n%s", strings.Join(args, " "), output)
	if got != code || !strings.Contains(output, text) {
		c.t.Fatalf("got exit code %d, want %d and %q", got, code, text)
	}
	return output
}

func (c *travellers) meta(id, code int, text string, args ...string) {
	c.t.Helper()
	c.gregor(code, text, append(append([]string{"meta"}, args...), "--data-dir", c.dirs[id-1], "--zookeeper", c.zk)...)
}

// change adds a topic with records, offsets and an ACL, and checks that a new producer id is really new.
func (c *travellers) change(topic string) {
	c.t.Helper()
	addr := c.addrs[0]
	admin := kadm.NewClient(c.client(addr))
	if _, err := admin.CreateTopic(c.t.Context(), 3, 3, map[string]*string{"retention.ms": kadm.StringPtr("987654321")}, topic); err != nil {
		c.t.Fatal(err)
	}
	c.topics = append(c.topics, topic)
	for _, topic := range c.topics {
		c.produce(addr, topic, 30)
	}
	c.commit(addr, "readers", c.topics, int64(len(c.topics)))
	c.gregor(0, "", "acl", "add", "--user", "ann", "--consumer", "--topic", topic, "--group", "readers", "-b", addr)
	id := c.producerID(addr, topic, "transactions")
	if id <= c.producer && len(c.topics) > 1 {
		c.t.Errorf("producer id %d was given out after %d", id, c.producer)
	}
	c.producer = id
}

// state is what must survive a move, apart from the records.
func (c *travellers) state() string {
	c.t.Helper()
	addr := c.addrs[0]
	return strings.Join(append(c.describe(addr), c.users(addr), c.gregor(0, "ann", "acl", "list", "-b", addr)), "\n")
}

func (c *travellers) expect(where, state string) {
	c.t.Helper()
	if now := c.state(); now != state {
		c.t.Fatalf("%s, the metadata differs:\nbefore\n%s\nnow\n%s", where, state, now)
	}
	for _, topic := range c.topics {
		c.read(c.addrs[1], topic)
	}
}

// openInKafka has Apache Kafka load a broker's partitions and register in its place.
func (c *travellers) openInKafka(id int) {
	c.t.Helper()
	kafka := peer.StartAt(c.t, c.addrs[id-1], "3.9.1", c.zk, c.dirs[id-1], fmt.Sprint("broker.id=", id))
	defer kafka.Stop(c.t)
	admin := kadm.NewClient(c.client(c.addrs[id-1]))
	poll.For(c.t, "Kafka loads second-0", func(ctx context.Context) error {
		dirs, err := admin.DescribeBrokerLogDirs(ctx, int32(id), nil)
		if _, ok := dirs.LookupPartition("second", 0); !ok {
			return fmt.Errorf("got %v, %v", dirs, err)
		}
		return nil
	})
}

// testMoveToQuorumAndBack takes three brokers from ZooKeeper to the built-in quorum, back, and there again.
func testMoveToQuorumAndBack(t *testing.T, zk string) {
	const limit = time.Minute
	c := newTravellers(t, zk)
	c.start(c.onZooKeeper)
	c.credentials(c.addrs[0])
	c.limits(c.addrs[0])
	c.create(c.addrs[0], "transactions", 0)
	c.change("first")
	state := c.state()
	c.stop()

	c.meta(2, 0, "nothing was changed", "import", "--cluster", c.list(), "--dry-run")
	c.meta(2, 0, "start every broker with --cluster "+c.list(), "import", "--cluster", c.list())
	c.meta(1, 0, "not needed", "import", "--cluster", c.list())
	c.meta(3, 0, "not needed", "import", "--cluster", c.list())
	refused(t, limit, c.onZooKeeper(1), "was moved to the built-in quorum")
	refused(t, limit, c.config(2), "--cluster "+c.list())
	c.start(c.onQuorum)
	c.expect("on the quorum", state)

	// Broker 1 misses the last changes, and is the first to be exported.
	c.brokers[0].Stop(t)
	c.alter(c.addrs[1], "first", "retention.ms", "123456789")
	state = strings.Replace(state, "987654321", "123456789", 1)
	c.stop()
	c.gregor(0, "123456789", "meta", "get", "/config/topics/first", "--data-dir", c.dirs[1])
	refused(t, limit, c.onZooKeeper(1), "gregor data meta export")
	c.meta(1, 0, "nothing was changed", "export", "--dry-run")
	c.meta(1, 0, "at least 1 of the nodes 2, 3", "export")
	refused(t, limit, c.onQuorum(1), "--cancel")
	refused(t, limit, c.onZooKeeper(1), "is not complete")
	c.meta(1, 0, "starts with --cluster again", "export", "--cancel")
	c.start(c.onQuorum)
	c.expect("after a cancelled export", state)
	c.change("second")
	state = c.state()

	c.brokers[0].Stop(t)
	c.alter(c.addrs[1], "first", "retention.ms", "234567890")
	state = strings.Replace(state, "123456789", "234567890", 1)
	c.stop()
	c.meta(1, 0, "not complete", "export")
	c.meta(3, 0, "the export is complete", "export")
	c.meta(1, 1, "the export is complete", "export", "--cancel")
	c.meta(2, 0, "the export is complete", "export")
	refused(t, limit, c.config(2), "was moved to ZooKeeper")
	if long.Enabled() {
		c.openInKafka(3)
	}
	c.start(c.onZooKeeper) // broker 1 still has its quorum directory
	c.expect("back on ZooKeeper", state)
	c.change("third")
	state = c.state()
	c.stop()

	c.meta(1, 0, "start every broker", "import", "--cluster", c.list())
	c.start(c.onQuorum)
	c.expect("on the second quorum", state)
	c.change("fourth")
	c.stop()
}
