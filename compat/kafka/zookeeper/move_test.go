package zookeeper

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/peer"
)

// credentials and transactions fill what describe does not see: users, and the producer ids that are given out.
func (o *owned) credentials(addr string) {
	o.t.Helper()
	results, err := kadm.NewClient(o.client(addr)).AlterUserSCRAMs(o.t.Context(), nil, []kadm.UpsertSCRAM{{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
	if err == nil {
		err = results.Error()
	}
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *owned) users(addr string) string {
	o.t.Helper()
	users, err := kadm.NewClient(o.client(addr)).DescribeUserSCRAMs(o.t.Context())
	if err != nil {
		o.t.Fatal(err)
	}
	return fmt.Sprint(users)
}

// producerID is the one with which id produces a record in a transaction.
func (o *owned) producerID(addr, id, topic string) int64 {
	o.t.Helper()
	client := o.client(addr, kgo.TransactionalID(id))
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		o.t.Fatal(err)
	}
	if err := client.ProduceSync(o.t.Context(), &kgo.Record{Topic: topic, Value: []byte(id)}).FirstErr(); err != nil {
		o.t.Fatal(err)
	}
	producer, _, err := client.ProducerID(o.t.Context())
	if err == nil {
		err = client.EndTransaction(o.t.Context(), kgo.TryCommit)
	}
	if err != nil {
		o.t.Fatal(err)
	}
	return producer
}

// testMoveMetadata takes a broker's metadata from its data directory to ZooKeeper with gregor data meta, and back: the
// broker serves the same on either, and does not start on what was moved away.
func testMoveMetadata(t *testing.T, zk string) {
	server, _, _ := strings.Cut(zk, "/")
	zk += "/here"
	dir := t.TempDir()
	embedded := []string{"broker.id=1", "offsets.topic.num.partitions=4", "group.initial.rebalance.delay.ms=0"}
	meta := func(want int, texts []string, args ...string) string {
		t.Helper()
		code, output := harness.RunArgs(t, harness.Binary(t), append([]string{"meta"}, args...), time.Minute)
		for _, text := range texts {
			if code != want || !strings.Contains(output, text) {
				t.Fatalf("gregor data meta %s: exit code %d, does not say %q:\n%s", strings.Join(args, " "), code, text, output)
			}
		}
		return output
	}
	there := []string{"--data-dir", dir, "--zookeeper", zk}
	do := func(want int, text, verb string, more ...string) {
		t.Helper()
		meta(want, []string{text}, append(append([]string{verb}, there...), more...)...)
	}

	b := harness.Start(t, harness.Config{Dir: dir, Set: embedded})
	o := &owned{t: t, records: map[string]int{}}
	var topics []string
	for n := range 12 {
		topics = append(topics, o.create(b.Addr(), fmt.Sprintf("topic-%d", n), n))
		o.produce(b.Addr(), topics[n], 20)
	}
	o.limits(b.Addr())
	o.credentials(b.Addr())
	o.create(b.Addr(), "transactions", 0)
	users, producer := o.users(b.Addr()), o.producerID(b.Addr(), "first", "transactions")
	o.commit(b.Addr(), "readers", topics, 7)
	before := o.describe(b.Addr())
	do(1, "in use", "export")
	b.Stop(t)
	refused(t, 20*time.Second, harness.Config{Dir: dir, Set: onZooKeeper(zk, 1)}, "has no cluster", "gregor data meta export")

	do(0, "nothing was changed", "export", "--dry-run")
	meta(0, []string{"nothing was changed"}, "export", "--data-dir", dir, "--zookeeper", server+"/elsewhere", "--dry-run")
	meta(1, []string{"does not exist"}, "ls", "/", "--zookeeper", server+"/elsewhere")
	awaitNode(t, server, "/elsewhere", false) // only looking must not create the path
	do(0, "15 topics", "export")
	do(0, "was moved before", "export")
	local := meta(0, nil, "get", "/brokers/topics/topic-2", "--data-dir", dir)
	meta(0, []string{local}, "get", "/brokers/topics/topic-2", "--zookeeper", zk)
	meta(0, []string{"topic-0\ntopic-1\n"}, "ls", "/brokers/topics", "--zookeeper", zk)
	refused(t, 20*time.Second, harness.Config{Dir: dir, Set: embedded}, "was moved to ZooKeeper at "+zk)

	b = harness.Start(t, harness.Config{Dir: dir, Set: onZooKeeper(zk, 1)})
	o.same("on ZooKeeper", before, o.describe(b.Addr()))
	if got := o.users(b.Addr()); got != users || !strings.Contains(got, "ann") {
		t.Errorf("users on ZooKeeper: %s; before %s", got, users)
	}
	second := o.producerID(b.Addr(), "second", "transactions")
	if again := o.producerID(b.Addr(), "first", "transactions"); again != producer || second <= producer {
		t.Errorf("producer id %d, on ZooKeeper %d; a new one is %d", producer, again, second)
	}
	for _, topic := range topics {
		o.read(b.Addr(), topic)
	}
	if got := peer.ZooKeeperShell(t, zk, "get /config/topics/topic-1\n"); !strings.Contains(got, `"config"`) {
		t.Errorf("Kafka's shell finds %s", got)
	}
	o.remove(b.Addr(), topics[11])
	topics = append(topics[:11], o.create(b.Addr(), "made-on-zookeeper", 1))
	o.produce(b.Addr(), "made-on-zookeeper", 15)
	o.alter(b.Addr(), topics[0], "retention.ms", "123456789")
	o.commit(b.Addr(), "readers", topics, 9)
	before = o.describe(b.Addr())
	do(1, "stop that process first", "import")
	b.Stop(t)

	do(0, "nothing was changed", "import", "--dry-run")
	wrong := t.TempDir()
	for _, mode := range [][]string{{"--dry-run"}, nil} {
		meta(1, []string{"records are"}, append([]string{"import", "--data-dir", wrong, "--zookeeper", zk}, mode...)...)
		meta(1, []string{"no metadata to be moved"}, append([]string{"import", "--data-dir", wrong, "--zookeeper", server + "/typo"}, mode...)...)
	}
	if files, err := os.ReadDir(wrong); err != nil || len(files) > 0 {
		t.Errorf("refused, but made %v, %v", files, err)
	}
	do(0, "done", "import")
	refused(t, 20*time.Second, harness.Config{Dir: dir, Set: onZooKeeper(zk, 1)}, "was moved to "+dir)
	b = harness.Start(t, harness.Config{Dir: dir, Set: embedded})
	o.same("home again", before, o.describe(b.Addr()))
	if third := o.producerID(b.Addr(), "third", "transactions"); o.users(b.Addr()) != users || third <= second {
		t.Errorf("home again: users %s, a new producer id %d after %d", o.users(b.Addr()), third, second)
	}
	for _, topic := range topics {
		o.read(b.Addr(), topic)
	}
}

// TestMoveBesideOthers: in a ZooKeeper that is used without a path, what others have there stays as they wrote it when the metadata is taken home and brought back.
func TestMoveBesideOthers(t *testing.T) {
	t.Parallel()
	zk, dir := peer.ZooKeeper(t), t.TempDir()
	run := func(verb string) {
		t.Helper()
		if code, output := harness.RunArgs(t, harness.Binary(t), []string{"meta", verb, "--data-dir", dir, "--zookeeper", zk}, time.Minute); code != 0 {
			t.Fatalf("gregor data meta %s: exit code %d: %s", verb, code, output)
		}
	}
	b := harness.Start(t, harness.Config{Dir: dir, Set: onZooKeeper(zk, 1)})
	o := &owned{t: t, records: map[string]int{}}
	o.produce(b.Addr(), o.create(b.Addr(), "orders", 0), 10)
	b.Stop(t)
	peer.ZooKeeperShell(t, zk, "create /hbase \"\"\ncreate /hbase/master old\n")
	run("import")
	peer.ZooKeeperShell(t, zk, "set /hbase/master new\ncreate /hbase/table mine\n")
	run("export")
	if got := peer.ZooKeeperShell(t, zk, "get /hbase/master\nget /hbase/table\n"); !strings.Contains(got, "new") || !strings.Contains(got, "mine") {
		t.Errorf("the others' nodes are now\n%s", got)
	}
	b = harness.Start(t, harness.Config{Dir: dir, Set: onZooKeeper(zk, 1)})
	o.read(b.Addr(), "orders")
}
