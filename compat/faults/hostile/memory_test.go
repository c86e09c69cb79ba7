package hostile

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/poll"
)

var (
	cgroup   = flag.String("cgroup", "", "directory of a cgroup with a limit of 256 MiB, in place of GOMEMLIMIT")
	loadTime = flag.Duration("load", 2*time.Second, "the least time for which TestFullLoadIn256MiB keeps up its load")
)

// client is a kind of load. Run sends requests until ctx ends or one fails, and calls served for each good response.
type client struct {
	name  string
	count int
	run   func(ctx context.Context, served func()) error
}

// TestFullLoadIn256MiB loads all listeners of one node of a cluster at once, with requests that are large or become so.
// Every kind of client must be served, and the node must stay within its memory.
func TestFullLoadIn256MiB(t *testing.T) {
	if harness.Race() {
		t.Skip("the race detector multiplies the memory")
	}
	n := startLimitedNode(t)
	clients := n.clients(t)
	served, failed := make([]atomic.Int64, len(clients)), make([]atomic.Value, len(clients))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	stops := make([]func(), len(clients))
	for i, c := range clients {
		ctx, stop := context.WithCancel(ctx)
		stops[i] = stop
		for range c.count {
			running.Go(func() {
				for ctx.Err() == nil {
					if err := c.run(ctx, func() { served[i].Add(1) }); err != nil && ctx.Err() == nil {
						failed[i].Store(err.Error())
						pause(ctx, time.Second) // as Retry-After asks
					}
				}
			})
		}
	}
	pause(ctx, *loadTime)
	// From here on, each kind stops once it has been served, which leaves the CPU to the others.
	for waiting, deadline := true, time.Now().Add(3*time.Minute); waiting && n.Alive() && time.Now().Before(deadline); {
		waiting = false
		for i, stop := range stops {
			if served[i].Load() == 0 {
				waiting = true
			} else {
				stop()
			}
		}
		pause(ctx, 50*time.Millisecond)
	}
	cancel()
	running.Wait()
	for i, c := range clients {
		t.Logf("%3d %s: %d served; last failure: %v", c.count, c.name, served[i].Load(), failed[i].Load())
		if served[i].Load() == 0 {
			t.Errorf("%s were never served", c.name)
		}
	}
	// The kernel maps most of the executable around the pages that are used, and drops it again when a cgroup is full.
	// So only the rest is limited: to Go's limit and the largest request, which can arrive before the next collection.
	const allowed = (192 + 32) << 20
	peak, mapped := statusBytes(t, n.PID(), "VmHWM"), statusBytes(t, n.PID(), "RssFile")
	t.Logf("peak RSS: %d MiB, with %d MiB of mapped files", peak>>20, mapped>>20)
	if peak-mapped > allowed {
		t.Errorf("that is more than %d MiB besides the files", allowed>>20)
	}
}

// statusBytes returns a size from the status of a process.
func statusBytes(t *testing.T, pid int, field string) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	size := regexp.MustCompile(field + `:\s*(\d+)`).FindSubmatch(status)
	if size == nil {
		t.Fatal("the broker has died")
	}
	kib, _ := strconv.Atoi(string(size[1]))
	return kib << 10
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// limitedNode leads one partition of each topic, and follows the others.
type limitedNode struct {
	*harness.Broker
	plain, secure, console, metrics string
	partition                       map[string]int32
}

func startLimitedNode(t *testing.T) limitedNode {
	configs := cluster.Configs(t, 3, "auto.create.topics.enable=false",
		"controlled.shutdown.enable=false", // all nodes stop
		// The load may keep a node from the CPU for seconds, and its partitions must stay where they are.
		"gregor.cluster.session.timeout.ms=120000", "gregor.broker.heartbeat.timeout.ms=120000")
	c := &configs[0]
	n := limitedNode{
		plain: c.Listen, secure: harness.FreeAddr(t), console: harness.FreeAddr(t), metrics: harness.FreeAddr(t),
		partition: map[string]int32{},
	}
	key := filepath.Join(t.TempDir(), "broker.pem")
	if err := os.WriteFile(key, localKey(t), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Flags = append(c.Flags, "--listen", "SSL://"+n.secure, "--http", n.console)
	c.Set = append(c.Set, "gregor.metrics.listener="+n.metrics, "ssl.keystore.type=PEM", "ssl.keystore.location="+key)
	if c.Cgroup = *cgroup; c.Cgroup == "" {
		c.Env = []string{"GOMEMLIMIT=192MiB"} // what the broker chooses in such a cgroup
		// The limit that GOMEMLIMIT implies is a few bytes lower. The requests of 31 MiB would then be spilled.
		c.Set = append(c.Set, "gregor.memory.limit.bytes=268435456")
	}
	n.Broker = cluster.Start(t, configs, cluster.CleanStop)[0]
	admin := kadm.NewClient(n.Client(t))
	poll.Until(t, poll.Limit, func() error {
		created, err := admin.CreateTopics(t.Context(), 3, 3, nil, "plain", "packed") // fails until all nodes are known
		metadata, _ := admin.Metadata(t.Context(), "plain", "packed")
		n.notePartitions(metadata)
		if len(n.partition) < 2 {
			return fmt.Errorf("the node leads no partition of the topics: %v, %v", created, err)
		}
		return nil
	})
	for range 20 { // something to read
		dial(t, n.plain).ask(t, 1, n.produce("plain", packedBatch(t, kgo.NoCompression(), 900<<10)))
	}
	return n
}

func (n limitedNode) notePartitions(cluster kadm.Metadata) {
	cluster.Topics.EachPartition(func(p kadm.PartitionDetail) {
		for _, b := range cluster.Brokers {
			if b.NodeID == p.Leader && fmt.Sprintf("%s:%d", b.Host, b.Port) == n.plain {
				n.partition[p.Topic] = p.Partition
			}
		}
	})
}

func (n limitedNode) produce(topic string, records []byte) *kmsg.ProduceRequest {
	return produceRequest(1, topic, map[int32][]byte{n.partition[topic]: records})
}

func (n limitedNode) fetch(version int16) *kmsg.FetchRequest {
	r, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.PartitionMaxBytes = n.partition["plain"], 16<<20
	r.Version, r.MinBytes, r.MaxWaitMillis = version, 1, 500
	r.Topics = []kmsg.FetchRequestTopic{{Topic: "plain", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return r
}

func (n limitedNode) clients(t *testing.T) []client {
	plain, secure := dialer(n.plain, false), dialer(n.secure, true)
	batch := n.produce("plain", packedBatch(t, kgo.NoCompression(), 900<<10))
	huge := n.produce("plain", make([]byte, 31<<20)) // refused, but only once it is in memory
	names := kmsg.NewPtrMetadataRequest()
	names.Version = 4
	for i := range 50_000 {
		names.Topics = append(names.Topics, kmsg.MetadataRequestTopic{Topic: new(fmt.Sprint("absent-", i))})
	}
	record := `{"key":"%d","value":"` + strings.Repeat("x", 1500) + `\n"},`
	body := []byte(`{"records":[`)
	for i := range 10_000 {
		body = fmt.Appendf(body, record, i)
	}
	body = append(bytes.TrimSuffix(body, []byte(",")), "]}"...)
	topic, metrics := "http://"+n.console+"/api/v1/topics/plain", "http://"+n.metrics+"/metrics"
	return []client{
		{"producers of 900 KiB", 64, repeat(plain, batch, written)},
		{"producers of 900 KiB over TLS", 64, repeat(secure, batch, written)},
		{"senders of 31 MiB", 4, repeat(plain, huge, nil)},
		{"zstd producers of 8 MiB", 64, repeat(plain, n.produce("packed", packedBatch(t, kgo.ZstdCompression(), 8<<20)), written)},
		{"snappy producers of 8 MiB", 32, repeat(plain, n.produce("packed", packedBatch(t, kgo.SnappyCompression(), 8<<20)), written)},
		{"askers for 50,000 topics", 8, repeat(plain, names, nil)},
		{"consumers over TLS", 8, repeat(secure, n.fetch(11), fetched)},
		{"stalled consumers over TLS", 200, stall(secure, n.fetch(11))},
		{"consumers of format 0", 8, repeat(plain, n.fetch(1), fetched)},
		{"stalled consumers of format 0", 20, stall(plain, n.fetch(1))},
		{"HTTP posts of 15 MB", 48, request(topic+"/records", body)},
		{"HTTP reads", 6, request(topic+"/records?limit=1000", nil)},
		{"HTTP searches", 2, request(topic+"/records?key=7", nil)},
		{"HTTP tails", 16, request(topic+"/tail", nil)},
		{"scrapers", 8, request(metrics, nil)},
	}
}
