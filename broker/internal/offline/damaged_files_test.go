package offline_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func replaceInFile(t testing.TB, name, old, with string) {
	t.Helper()
	content, err := os.ReadFile(name)
	if !bytes.Contains(content, []byte(old)) {
		t.Fatalf("%s does not contain %q: %v", name, old, err)
	}
	brokertest.Must(t, os.WriteFile(name, bytes.ReplaceAll(content, []byte(old), []byte(with)), 0o600))
}

func produceKept(t testing.TB, b *brokertest.Broker) {
	t.Helper()
	records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("key", "kept", kafkatest.NowMillis()))
	if code := b.Dial().Produce("t", 0, records).ErrorCode; code != 0 {
		t.Fatalf("produce: error %d", code)
	}
}

func wantKept(t testing.TB, b *brokertest.Broker) {
	t.Helper()
	c := b.Dial()
	waittest.For(t, func() bool { return bytes.Contains(c.Fetch("t", 0, 0, 0).RecordBatches, []byte("kept")) })
}

// startWithRecord starts broker 7 on the directories a and b, and gives it a record in topic t.
func startWithRecord(t testing.TB) *brokertest.Broker {
	t.Chdir(t.TempDir())
	b := brokertest.Start(t, "a,b", "broker.id", "7")
	b.Dial().CreateTopic("t", 2, "retention.ms", "2592000000")
	produceKept(t, b)
	return b
}

func TestAdviceForDamagedMetadataKeepsRecords(t *testing.T) {
	startWithRecord(t).Kill()
	replaceInFile(t, "a/"+meta.FileName, "2592000000", "0592000000")
	brokertest.WantStartError(t, "a,b", "does not match its checksum; put a good copy in its place")
	brokertest.Repair(t, "a,b", "unusable_metadata", "rebuild")

	b := brokertest.Start(t, "a,b", "log.retention.ms", "1", "log.cleanup.policy", "compact")
	if c := b.Topic("t").Config(); c.RetentionMs != -1 || c.RetentionBytes != -1 || c.CleanupPolicy.Compact {
		t.Errorf("the topic can lose records: %+v", c)
	}
	wantKept(t, b)
}

func TestSingleBrokerRestoresSmallFiles(t *testing.T) {
	b := startWithRecord(t)
	cluster := b.ClusterID()
	for _, damage := range []func(){
		func() {
			replaceInFile(t, "a/gregor-identity", ` 0 7 "`+cluster+`" ""`+"\n", ` 0 6 "`+cluster+`" ""`+"\n")
		},
		func() { replaceInFile(t, "a/meta.properties", "broker.id=7", "broker.id=6") },
		func() { replaceInFile(t, "a/meta.properties", "version=0", "version=1") },
		func() { replaceInFile(t, "b/meta.properties", cluster, cluster[1:]) },
		func() { brokertest.Must(t, os.Remove("a/meta.properties"), os.Truncate("b/meta.properties", 0)) },
		func() { replaceInFile(t, "b/gregor-meta.location", "/a\n", "/b\n") },
		func() { brokertest.Must(t, os.Remove("b/gregor-meta.location")) },
	} {
		b.Kill()
		damage()
		b = brokertest.Start(t, "a,b")
		if b.NodeID() != 7 || b.ClusterID() != cluster {
			t.Fatalf("it has become broker %d of cluster %s", b.NodeID(), b.ClusterID())
		}
		wantKept(t, b)
	}
}

func TestDirectoryOfAnotherBrokerIsNotTakenForDamaged(t *testing.T) {
	startWithRecord(t).Stop()
	other := brokertest.Start(t, "other", "broker.id", "7")
	other.Dial().CreateTopic("foreign", 1)
	other.Stop()
	brokertest.Must(t, os.Remove("other/"+meta.FileName))
	brokertest.WantStartError(t, "a,b,other", "belongs to another broker or cluster")
}

func TestBrokerOnZooKeeperRestoresItsIdentity(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		zooKeeper, dir := brokertest.NewZooKeeper(t), t.TempDir()
		brokertest.NewMember(t, zooKeeper.Session(), broker.Config{}, dir, "broker.id", "1").MustStart().Stop()
		replaceInFile(t, filepath.Join(dir, "meta.properties"), "broker.id=1", "broker.id=3")
		brokertest.NewMember(t, zooKeeper.Session(), broker.Config{}, dir, "broker.id", "1").MustStart()
	})
}

func TestNodeWithDamagedFilesReturns(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3)
		q.CreateTopic("t", []int32{0, 1, 2})
		produceKept(t, q.WaitForISR("t", 0, 0, 1, 2))
		dir := q.Dirs[2]
		q.Brokers[2].Kill()
		replaceInFile(t, filepath.Join(dir, "meta.properties"), "broker.id=2", "broker.id=0")
		replaceInFile(t, filepath.Join(dir, "gregor-quorum/raft.db"), "/topics/t", "/topics/u")
		brokertest.Must(t, os.WriteFile(filepath.Join(dir, meta.FileName), []byte(strings.Repeat("damage", 9)), 0o600))
		q.Start(2)
		wantKept(t, q.WaitForISR("t", 0, 0, 1, 2))

		// This is the advice for a cluster that has neither intact metadata nor a backup.
		q.StopAll()
		brokertest.Must(t, os.RemoveAll(filepath.Join(dir, "gregor-quorum")), os.Remove(filepath.Join(dir, meta.FileName)))
		brokertest.Repair(t, dir, "unusable_metadata", "rebuild")
		wantKept(t, brokertest.Start(t, dir))
	})
}
