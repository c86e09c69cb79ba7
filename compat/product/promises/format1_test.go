package promises

import (
	"archive/zip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
	"gregor/compat/peer"
	"gregor/internal/meta"
)

// fixture is a directory in testdata/format1.
type fixture struct {
	name      string
	logDirs   []string
	killed    bool
	zooKeeper bool
}

func fixtures() []fixture {
	return []fixture{
		{name: "clean", logDirs: []string{"data"}},
		{name: "killed", logDirs: []string{"data"}, killed: true},
		{name: "two-disks", logDirs: []string{"disk1", "disk2"}},
		{name: "zookeeper", logDirs: []string{"data"}, zooKeeper: true},
	}
}

func (f fixture) path(file string) string { return testdata("format1", f.name, file) }

// site is where a broker of a fixture keeps its state during one test.
type site struct {
	root      string
	logDirs   []string
	zooKeeper string // address, or empty
}

func newSite(t *testing.T, f fixture) site {
	s := site{root: t.TempDir()}
	for _, dir := range f.logDirs {
		s.logDirs = append(s.logDirs, filepath.Join(s.root, dir))
	}
	if f.zooKeeper {
		s.zooKeeper = peer.ZooKeeper(t)
	}
	return s
}

// restore returns a site with a copy of the fixture.
func restore(t *testing.T, f fixture) site {
	s := newSite(t, f)
	archive, err := zip.OpenReader(f.path("data.zip"))
	check(t, err)
	defer archive.Close()
	check(t, os.CopyFS(s.root, archive))
	if f.zooKeeper {
		loadTree(t, dialZooKeeper(t, s.zooKeeper), readLines(t, f.path("tree.txt")))
	}
	return s
}

func (s site) start(t *testing.T, overrides ...string) *harness.Broker {
	settings := []string{
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
		// Retention and compaction run all the time, and must find nothing to remove.
		"log.retention.check.interval.ms=50", "log.cleaner.backoff.ms=50",
		// A segment of an internal topic must not roll because of its age: it would then be compacted.
		"log.roll.ms=" + twoCenturies,
		// Stored groups and transactions must not expire, however old they are. The limits for transactions cannot
		// exceed 25 days, so their checks are postponed instead.
		"offsets.retention.minutes=105192000", "offsets.retention.check.interval.ms=50",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=2147483647",
		"transaction.remove.expired.transaction.cleanup.interval.ms=2147483647",
	}
	if s.zooKeeper != "" {
		settings = append(settings, "zookeeper.connect="+s.zooKeeper+chroot)
	}
	return harness.Start(t, harness.Config{Dir: strings.Join(s.logDirs, ","), Set: append(settings, overrides...)})
}

// credentials returns the node with a user's SCRAM salts and keys, which no request or command shows. The broker must
// be stopped.
func (s site) credentials(t *testing.T) []string {
	const node = "/config/users/alice"
	if s.zooKeeper != "" {
		data, _, err := dialZooKeeper(t, s.zooKeeper).Get(chroot + node)
		check(t, err)
		return []string{string(data)}
	}
	tree, err := meta.OpenLocal(filepath.Join(s.logDirs[0], "gregor-meta.db"))
	check(t, err)
	defer tree.Close()
	data, _, err := tree.Get(t.Context(), node)
	check(t, err)
	return []string{string(data)}
}

func TestFormat1(t *testing.T) {
	for _, f := range fixtures() {
		t.Run(f.name, func(t *testing.T) {
			if recording(t) && !t.Run("generate", func(t *testing.T) { generate(t, f) }) {
				return
			}
			s := restore(t, f)
			b := s.start(t)
			c := connect(t, b)
			recorded := readLines(t, f.path("served.txt"))
			requireEqual(t, "the state after the upgrade", c.served(), recorded)

			c.resumeProducer()
			c.resumeTransaction()
			c.appendAndAlter()
			changed := c.served()
			for _, line := range without(recorded, changed) {
				if strings.HasPrefix(line, "record ") || strings.HasPrefix(line, "setting ") {
					t.Errorf("lost after new writes: %s", line)
				}
			}

			if f.zooKeeper {
				b.Stop(t) // after a kill, the next start would wait for the session to expire
			} else {
				b.Kill(t)
			}
			b.Up(t)
			requireEqual(t, "the state after new writes and a restart", connect(t, b).served(), changed)
			b.Stop(t)
			requireEqual(t, "the SCRAM user", s.credentials(t), readLines(t, f.path("alice.json")))

			b = s.start(t, "transaction.abort.timed.out.transaction.cleanup.interval.ms=50")
			connect(t, b).checkTransactionOutcomes()
		})
	}
}

// The baseline kept the metadata in the first of log.dirs. An operator may change the order during the upgrade.
func TestFormat1WithReorderedLogDirs(t *testing.T) {
	f := fixture{name: "two-disks", logDirs: []string{"new-disk", "disk2", "disk1"}}
	c := connect(t, restore(t, f).start(t))
	requireEqual(t, "the state after the upgrade", c.served(), readLines(t, f.path("served.txt")))
}

// resumeProducer checks that the stored idempotent producer can retry and continue, and that no id is reused.
func (c *client) resumeProducer() {
	last := c.read(c.firstPartition("idempotent"), readUncommitted)[1]
	p := producer{id: last.ProducerID, epoch: last.ProducerEpoch}
	if got := c.produce(p, "idempotent", 1, string(last.Value)); got != 1 {
		c.t.Errorf("a retry of the stored batch got offset %d, want its original offset 1", got)
	}
	if got := c.produce(p, "idempotent", 2, "new"); got != 2 {
		c.t.Errorf("the stored producer's next batch got offset %d, want 2", got)
	}
	if got, used := c.newProducer(nil).id, c.transaction("abandoned").ProducerID; got <= used {
		c.t.Errorf("a new producer got id %d, but ids up to %d are in use", got, used)
	}
}

func (c *client) resumeTransaction() {
	open := c.transaction("resumed")
	p := producer{&open.TxnID, open.ProducerID, open.ProducerEpoch}
	c.produce(p, "ledger", 1, "new")
	c.endTransaction(p, true)
	poll.True(c.t, "the resumed transaction's group offset", func() bool {
		return c.committed("copier")["orders"][0].At == pendingOffset
	})
}

// appendAndAlter adds records, a topic, settings and a group offset to the stored ones.
func (c *client) appendAndAlter() {
	c.broker.Create(c.t, 1, nil, "new")
	topics := []string{"orders", "trimmed", "compacted", "append-time", "magic0", "magic1", "inherits", "new"}
	for _, topic := range topics {
		p := c.firstPartition(topic)
		end := c.offsetAt(p, latest, readUncommitted)
		c.writeBatch(kgo.NoCompression(), &kgo.Record{Topic: topic, Key: []byte("new"), Value: []byte(topic)})
		appended := func(r *kgo.Record) bool { return r.Offset == end && string(r.Value) == topic }
		if !slices.ContainsFunc(c.read(p, readCommitted), appended) {
			c.t.Errorf("%s-0: the new record is not at the previous log end, %d", topic, end)
		}
	}
	c.set(kmsg.ConfigResourceTypeTopic, "orders", "max.message.bytes=1000")
	c.set(kmsg.ConfigResourceTypeBroker, "", "max.connections.per.ip=3000")
	c.commit("billing", 0, 20)
	if got := c.committed("billing")["orders"][0].At; got != 20 {
		c.t.Errorf("the group billing is at offset %d after committing 20", got)
	}
}

// checkTransactionOutcomes waits for the abandoned transaction to time out, which makes the resumed one visible.
func (c *client) checkTransactionOutcomes() {
	c.awaitCompletion("abandoned")
	var values []string
	for _, r := range c.read(c.firstPartition("ledger"), readCommitted) {
		values = append(values, string(r.Value))
	}
	requireEqual(c.t, "the committed content of ledger", values, []string{"committed", "resumed", "new"})
	if got := c.committed("copier")["orders"][0].At; got != pendingOffset {
		c.t.Errorf("the group copier is at offset %d, want %d from the resumed transaction", got, pendingOffset)
	}
}
