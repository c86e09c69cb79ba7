package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/compat/harness"
	testcluster "gregor/compat/internal/cluster"
	"gregor/compat/internal/nameserver"
	"gregor/compat/internal/poll"
	"gregor/compat/internal/volume"
	"gregor/internal/testkit/responsetest"
)

const (
	// patience bounds requests. It catches a hang and measures nothing.
	patience = 90 * time.Second
	// requestTimeout is when clients give up on a broker that does not respond.
	requestTimeout = 3 * time.Second

	replicationFactor = 3
	minISR            = 2
	diskMiB           = 1024
)

// partition names one partition as its directory does.
type partition struct {
	topic  string
	number int32
}

func (p partition) String() string { return fmt.Sprint(p.topic, "-", p.number) }

func (p partition) compacted() bool {
	return p.topic == compactedTopic || strings.HasPrefix(p.topic, "__")
}

// cluster is three or more brokers. Methods that take no context belong to the test's goroutine.
type cluster struct {
	t      *testing.T
	store  metadataStore
	config clusterConfig
	client *kgo.Client
	admin  *kadm.Client
	events []string
	// responses sees all clients, and is nil without clusterConfig.checksResponses.
	responses *responsetest.Checker
	stalls    *stalls // nil without responses

	awaitingHealth atomic.Pointer[time.Time] // since when; nil outside awaitHealthy

	mu    sync.Mutex // guards changes of nodes, and its use by other goroutines than the test's
	nodes []*node
	gone  []*node // have left the cluster for good
}

type clusterConfig struct {
	software string // gregor, or a version of Kafka
	store    metadataStore
	disks    bool               // give each broker a disk of its own, if this machine can
	xfs      bool               // give each broker an XFS of its own, or skip the test
	size     int                // 0 means three
	names    *nameserver.Server // if not nil, the brokers reach each other by names that it resolves
	bucket   string             // the folder of the remote store, if there is one
	settings []string
	options  []testcluster.Option

	checksResponses bool
}

// asInProduction is for the tests in which brokers must detect failures, and must stop cleanly afterwards.
func asInProduction() []testcluster.Option {
	return []testcluster.Option{testcluster.RealTimeouts, testcluster.CleanStop}
}

// startCluster starts the brokers. The caller defers close, which must run before the test's cleanups stop them.
func startCluster(t *testing.T, config clusterConfig) *cluster {
	t.Helper()
	harness.Binary(t) // is built now, and not while a broker is down
	c := &cluster{t: t, store: config.store, config: config}
	if config.checksResponses {
		c.startChecker()
	}
	c.config.settings = append([]string{
		"auto.create.topics.enable=false", fmt.Sprint("min.insync.replicas=", minISR),
		"offsets.topic.num.partitions=3", "offsets.topic.replication.factor=3",
		"transaction.state.log.num.partitions=3", "transaction.state.log.replication.factor=3",
		fmt.Sprint("transaction.state.log.min.isr=", minISR), "group.initial.rebalance.delay.ms=0",
		"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
		"offsets.topic.segment.bytes=32768", "transaction.state.log.segment.bytes=32768",
		"log.cleaner.backoff.ms=1000", "log.cleaner.dedupe.buffer.size=4194304",
		"log.retention.check.interval.ms=2000", "log.segment.delete.delay.ms=1000",
	}, config.settings...)
	for i := range cmp.Or(config.size, replicationFactor) {
		c.add(int32(i + 1))
	}
	for _, n := range c.nodes {
		n.launch(config.software) // a new quorum needs them all
	}
	c.awaitReady()
	// OffsetFetch v10 names topics by id, which the client would then look up at any broker. Kafka 2.8 cannot do that.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9)
	c.client = c.newClient(kgo.MaxVersions(versions))
	t.Cleanup(c.client.Close)
	c.admin = kadm.NewClient(c.client)
	// A busy Kafka controller never finishes if its requests are given up and sent again.
	c.admin.SetTimeoutMillis(int32(patience.Milliseconds()))
	c.awaitHealthy()
	return c
}

// add prepares a new machine, and does not start its broker.
func (c *cluster) add(id int32) *node {
	c.t.Helper()
	var disk *volume.Disk
	if c.config.xfs {
		disk = volume.New(c.t, volume.FormatXFS, diskMiB)
	} else if c.config.disks {
		var err error
		if disk, err = volume.NewDisk(c.t, diskMiB); err != nil {
			c.t.Logf("no disk faults: %v", err)
		}
	}
	n := newNode(c.t, id, disk, c.config.names)
	n.options, n.stalls = c.config.options, c.stalls
	c.setNodes(append(slices.Clone(c.nodes), n))
	client := c.newClient(kgo.SeedBrokers(n.addr), kgo.MetadataMaxAge(time.Hour))
	c.t.Cleanup(client.Close)
	n.direct = client.SeedBrokers()[0]
	return n
}

// retire forgets a broker that is down and will not return.
func (c *cluster) retire(n *node) {
	c.gone = append(c.gone, n)
	c.setNodes(c.others(n))
}

// setNodes also brings the settings of the brokers up to date for their next start.
func (c *cluster) setNodes(nodes []*node) {
	c.mu.Lock()
	c.nodes = nodes
	c.mu.Unlock()
	for _, n := range nodes {
		n.configure(slices.Concat(c.store.settings(c, n.id), c.config.settings))
	}
}

// members returns the nodes to any goroutine.
func (c *cluster) members() []*node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes
}

func (c *cluster) ids() (ids []int32) {
	for _, n := range c.members() {
		ids = append(ids, n.id)
	}
	return ids
}

// start starts the brokers that are down, in the given order. Each is ready before the next starts, if the store
// allows that.
func (c *cluster) start(software string, order []*node) {
	c.t.Helper()
	for _, n := range order {
		if n.running != nil {
			continue
		}
		n.launch(software)
		running := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.running == nil })
		if len(running) >= c.store.brokersNeeded(len(c.nodes)) {
			c.awaitReady()
		}
	}
}

func (c *cluster) awaitReady() {
	c.t.Helper()
	for _, n := range c.nodes {
		n.awaitReady()
	}
}

// close keeps the logs and directories of a failed test, with the goroutines of each gregor at the end of its log.
// It also prints their problems, because CI keeps no files.
func (c *cluster) close() {
	if !c.t.Failed() && !flags.keep {
		return
	}
	for _, n := range c.nodes {
		n.resumeDisk()
		n.signal(syscall.SIGCONT)
		n.signal(syscall.SIGQUIT)
	}
	time.Sleep(time.Second)
	dir, err := os.MkdirTemp("", "gregor-replication-")
	must(c.t, err)
	err = os.WriteFile(filepath.Join(dir, "events"), []byte(strings.Join(c.events, "\n")+"\n"), 0o644)
	for i, n := range slices.Concat(c.nodes, c.gone) {
		n.kill()
		var log []byte
		for _, p := range n.all {
			log = append(log, p.Log()...)
		}
		name := filepath.Join(dir, fmt.Sprint("broker-", n.id))
		if i < len(c.nodes) {
			c.t.Logf("the last warnings and errors of %v:\n%s", n, lastProblems(string(log), n.dir))
		} else {
			name += fmt.Sprint("-gone-", i-len(c.nodes)+1) // a replacement has the same id
		}
		err = errors.Join(err, os.WriteFile(name+".log", log, 0o644), os.CopyFS(name, os.DirFS(n.dir)))
	}
	c.t.Logf("the logs and directories of the brokers are kept in %s", dir)
	if err != nil {
		c.t.Logf("but not all: %v", err)
	}
}

// note logs an event with the time of day, by which it can be found in the logs of the brokers.
func (c *cluster) note(format string, args ...any) {
	c.t.Helper()
	c.events = append(c.events, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
	c.t.Log(c.events[len(c.events)-1])
}

func (c *cluster) node(id int32) *node {
	c.t.Helper()
	i := slices.Index(c.ids(), id)
	if i < 0 {
		c.t.Fatalf("the cluster names broker %d, but its members are %v", id, c.ids())
	}
	return c.nodes[i]
}

func (c *cluster) others(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(other *node) bool { return other == n })
}

func (c *cluster) hasDisks() bool {
	return !slices.ContainsFunc(c.nodes, func(n *node) bool { return n.disk == nil })
}

func (c *cluster) seeds() (addrs []string) {
	for _, n := range c.members() {
		addrs = append(addrs, n.addr)
	}
	return addrs
}

// seedHost is the host of bootstrap addresses whose port is a position among the members. Like names in DNS, they stay
// valid while a long campaign replaces every machine. A client that has lost its brokers could otherwise find no other.
const seedHost = "member:"

func (c *cluster) seedNames() (names []string) {
	for i := range c.members() {
		names = append(names, seedHost+strconv.Itoa(i+1))
	}
	return names
}

// dial connects a client to a broker, or to the member that a bootstrap address stands for.
func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if port, isSeed := strings.CutPrefix(address, seedHost); isSeed {
		position, _ := strconv.Atoi(port) // from seedNames
		addrs := c.seeds()
		address = addrs[position%len(addrs)]
	}
	dialer := net.Dialer{Timeout: 10 * time.Second} // the client's default
	conn, err := dialer.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return c.watch(conn, address), nil
}

// newClient returns a client that notices changes quickly. It may be called from any goroutine.
func (c *cluster) newClient(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.seedNames()...), kgo.Dialer(c.dial),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.MetadataMaxAge(5 * time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.RequestRetries(int(patience / (100 * time.Millisecond))), kgo.RetryTimeout(patience),
		kgo.RequestTimeoutOverhead(requestTimeout), kgo.ProduceRequestTimeout(requestTimeout),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.DisableClientMetrics(),
		kgo.FetchMaxWait(500 * time.Millisecond),
		// Otherwise kgo suspects a missing login, and gives up, if a broker stops before its first response.
		kgo.AlwaysRetryEOF(),
	}, opts...)...)
	if err != nil {
		panic(err) // the options contradict each other
	}
	return client
}

// await is poll.For that also fails if a broker has crashed. It returns how long it has waited.
func (c *cluster) await(what string, try func(context.Context) error) time.Duration {
	c.t.Helper()
	began := time.Now()
	poll.For(c.t, what, func(ctx context.Context) error {
		err := try(ctx)
		if err != nil {
			must(c.t, c.crashed())
		}
		return err
	})
	return time.Since(began).Round(10 * time.Millisecond)
}

func (c *cluster) crashed() error {
	for _, n := range c.nodes {
		if n.pid() > 0 && !n.gregor.Alive() {
			return fmt.Errorf("%v has ended by itself", n)
		}
	}
	return nil
}

// snapshot is the cluster as one broker describes it.
type snapshot struct {
	controller int32
	brokers    int
	partitions map[partition]kmsg.MetadataResponseTopicPartition
}

func (c *cluster) describe(ctx context.Context, n *node) (snapshot, error) {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, n.direct)
	if err != nil {
		return snapshot{}, fmt.Errorf("%v: %w", n, err)
	}
	s := snapshot{resp.ControllerID, len(resp.Brokers), map[partition]kmsg.MetadataResponseTopicPartition{}}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			s.partitions[partition{*topic.Topic, p.Partition}] = p
		}
	}
	return s, nil
}

// awaitHealthy waits until every broker says that all brokers are alive and all replicas are in sync,
// and the store has recovered.
func (c *cluster) awaitHealthy() (last snapshot) {
	c.t.Helper()
	c.awaitingHealth.Store(new(time.Now()))
	defer c.awaitingHealth.Store(nil)
	c.await("all replicas to be in sync", func(ctx context.Context) (err error) {
		for _, n := range c.nodes {
			if last, err = c.describe(ctx, n); err != nil {
				return err
			}
			if last.brokers != len(c.nodes) || last.controller < 0 {
				return fmt.Errorf("%v knows %d brokers and controller %d", n, last.brokers, last.controller)
			}
			for name, p := range last.partitions {
				if p.Leader < 0 || len(p.ISR) != len(p.Replicas) || len(p.OfflineReplicas) > 0 {
					return fmt.Errorf("%v says that %v has leader %d, epoch %d, replicas %v, ISR %v, offline %v",
						n, name, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR, p.OfflineReplicas)
				}
			}
		}
		return c.store.check(ctx, c)
	})
	return last
}
