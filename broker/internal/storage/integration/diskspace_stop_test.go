package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func TestProduceStopsAndResumes(t *testing.T) {
	t.Parallel()
	f := start(t, append(webtest.Settings(), "gregor.metrics.listener", "127.0.0.1:0")...)
	c := f.Dial()
	c.CreateTopic("small", 1)
	c.CreateTopic("large", 1)
	write(c, "small", 0)
	f.fill(900)
	f.guard().Stop() // only written bytes cause measurements

	sequence := int32(0)
	send := func() kmsg.ProduceResponseTopicPartition {
		return c.Produce("large", 0, kafkatest.ProducerBatch(t, batch.None, 5, 0, sequence, record(0)))
	}
	for ; send().ErrorCode == 0; sequence++ {
		if sequence == 7 {
			t.Fatal("a batch was written above 97%")
		}
	}
	const largest = "large (69 KiB), small (9.8 KiB)"
	if got := wantRejected(c, "small"); !strings.HasSuffix(got, "largest topics: "+largest) {
		t.Errorf("message: %s", got)
	}
	f.wantLog(1, largest)
	console := webtest.For(f.Broker)
	console.Get("/").Want(200, "rejects produce requests", largest)
	console.Do("POST", "/api/v1/topics/small", "v").Want(503, largest)
	dir := `{dir="` + f.dir + `"}`
	for _, want := range []string{"disk_produce_stopped" + dir + " 1", "disk_rejected_batches_total" + dir + " 3"} {
		if !strings.Contains(f.Scrape(), want) {
			t.Errorf("the metrics lack %s", want)
		}
	}

	f.fill(955)
	wantRejected(c, "large")
	f.disk.fill(f.dir, 945)
	waittest.For(t, func() bool { return send().ErrorCode == 0 })
	if got := send(); got.ErrorCode != 0 || got.BaseOffset != int64(sequence) {
		t.Errorf("the rejected sequence %d is at offset %d, error %d", sequence, got.BaseOffset, got.ErrorCode)
	}
	f.wantLog(1, "enough space again")
	console.Get("/").Want(200).Without("rejects produce requests")
}

func TestEverythingElseGoesOn(t *testing.T) {
	t.Parallel()
	settings := kafkatest.QuickGroups("transaction.state.log.num.partitions", "1")
	f := start(t, settings...)
	c := f.Dial()
	c.CreateTopic("a", 1)
	c.CreateTopic("b", 1)
	c.FindTxnCoordinator("t")
	txn := c.InitTxn("t", true)
	kafkatest.WantCode(t, "write", txn.Write(12, "a", 0, "v"), nil)
	f.fill(995)
	wantRejected(c, "b")
	kafkatest.WantCode(t, "commit of the transaction", txn.End(true), nil)
	waittest.For(t, func() bool { return f.LastStable("a", 0) == 2 })
	c.FindCoordinator("g")
	kafkatest.WantCode(t, "offset commit", kafkatest.Retry(t, func() int16 { return c.CommitOffset("g", "a", 1) }), nil)
	deleted := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 5, kafkatest.DeleteTopicsRequest("b"))
	kafkatest.WantCode(t, "deletion", deleted.Topics[0].ErrorCode, nil)

	f.Kill()
	f.start(t, settings...)
	c = f.Dial()
	wantRejected(c, "a")
	c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("gregor.disk.write.stop.percent", "0"))
	write(c, "a", 0)
}

func TestMessageNamesOnlyVisibleTopics(t *testing.T) {
	t.Parallel()
	f := start(t, append(brokertest.WithUsers("admin", "alice"),
		"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...)
	admin := f.DialAs("admin")
	admin.CreateTopic("secret", 1)
	admin.CreateTopic("own", 1)
	write(admin, "secret", 0, 0)
	write(admin, "own", 0)
	grant := kmsg.NewPtrCreateACLsRequest()
	grant.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "own",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal:           "User:alice", Host: "*",
		Operation: kmsg.ACLOperationWrite, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	kafkatest.WantCode(t, "grant", kafkatest.Do[*kmsg.CreateACLsResponse](admin, 2, grant).Results[0].ErrorCode, nil)
	f.fill(980)

	alice := f.DialAs("alice")
	got := wantRejected(alice, "own")
	if !strings.HasSuffix(got, "topics: own (9.8 KiB)") || strings.Contains(got, f.dir) {
		t.Errorf("alice is told: %s", got)
	}
	kafkatest.WantCode(t, "another's topic", produce(alice, "secret", 0), kerr.TopicAuthorizationFailed)
	f.wantLog(1, "secret (20 KiB), own")
}

func TestEachFileSystemStopsByItself(t *testing.T) {
	t.Parallel()
	full, empty := t.TempDir(), t.TempDir()
	f := &fixture{disk: newDisk(), dir: full}
	f.start(t, "log.dirs", full+","+empty)
	c := f.Dial()
	c.CreateTopic("a", 2)
	onFull := int32(0)
	if !strings.HasPrefix(f.Partition("a", 0).Log.Dir(), full) {
		onFull = 1
	}
	f.fill(980)
	kafkatest.WantCode(t, "full disk", produce(c, "a", onFull), kerr.KafkaStorageError)
	kafkatest.WantCode(t, "other disk", produce(c, "a", 1-onFull), nil)

	move := func(partition int32, dir string) int16 {
		r := kmsg.NewPtrAlterReplicaLogDirsRequest()
		r.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{
			Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "a", Partitions: []int32{partition}}},
		}}
		return kafkatest.Do[*kmsg.AlterReplicaLogDirsResponse](c, 2, r).Topics[0].Partitions[0].ErrorCode
	}
	kafkatest.WantCode(t, "move to the full disk", move(1-onFull, full), kerr.KafkaStorageError)
	kafkatest.WantCode(t, "move away from it", move(onFull, empty), nil)
	waittest.For(t, func() bool { return produce(c, "a", onFull) == 0 })
}

func TestFollowerOnAFullDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster, disk := brokertest.NewCluster(t, 2, "replica.fetch.backoff.ms", "10").OnZooKeeper(), newDisk()
		follower, leader := cluster.StartWith(0, broker.Config{FS: disk}), cluster.StartWith(1, broker.Config{})
		guard := brokertest.Part[*diskspace.Guard](follower)
		fill := func(permille int64) {
			disk.fill(cluster.Dirs[0], permille)
			guard.Stopped(cluster.Dirs[0])
		}
		cluster.CreateTopic("a", []int32{1, 0})
		cluster.WaitForISR("a", 0, 0, 1)
		c, copied := leader.Dial(), follower.Partition("a", 0).Log

		fill(972) // where its own producers are rejected
		write(c, "a", 0)

		fill(990)
		unacknowledged := kafkatest.ProduceRequest("a", 0, 1, kafkatest.Batch(t, batch.None, record(0)))
		kafkatest.Do[*kmsg.ProduceResponse](c, 9, unacknowledged)
		kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 1, kafkatest.DeleteRecordsRequest("a", 0, 1))
		waittest.For(t, func() bool { return copied.StartOffset() == 1 })
		if copied.EndOffset() != 1 || !guard.Stats()[0].CopyingStopped {
			t.Errorf("the follower has copied up to %d: %+v", copied.EndOffset(), guard.Stats())
		}

		disk.fill(cluster.Dirs[0], 955)
		waittest.For(t, func() bool { return copied.EndOffset() == 2 })
		leader.Kill()
		c = cluster.WaitForISR("a", 0, 0).Dial()
		wantRejected(c, "a")
		fill(900)
		write(c, "a", 0)
	})
}

func TestAdmitDoesNotAllocate(t *testing.T) {
	f := &fixture{disk: newDisk(), dir: t.TempDir()}
	f.start(t, "log.dirs", f.dir+","+t.TempDir())
	f.Dial().CreateTopic("a", 1)
	guard, p := f.guard(), f.Partition("a", 0)
	if n := testing.AllocsPerRun(1000, func() { guard.Admit(p, 1) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
