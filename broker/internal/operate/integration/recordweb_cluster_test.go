package integration_test

import (
	"net"
	"slices"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

func TestALeaderOnAnotherBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, webtest.Settings()...).OnZooKeeper().StartAll()
		c.CreateTopic("t", []int32{1, 0})
		c.WaitForISR("t", 0, 0, 1)
		f := recordPages{Client: webtest.For(c.Brokers[0])}
		waittest.For(t, func() bool { return f.Get(topicPath+"/0/records").Status == 200 })

		events := f.Events(topicPath + "/tail")
		f.Post(topicPath+"?key=%FF", "before").Want(200, `"offset":"0"`)
		f.Post(topicPath+"?key=", "").Want(200)
		f.want(f.read("key=%%FF").values(), "before")
		f.want(len(f.read("key=").Items), 1)
		f.want(f.read("text=FOR&ignore_case").values(), "before")
		f.Get(topicPath+"/records?field=a").Want(200, `"items":[]`, `"not_json":true`)
		f.Get(topicPath+"/0/records/0/value").Want(200, "before")
		f.Get(topicPath + "/0/records/1/value").Want(200)

		c.Brokers[1].Stop()
		waittest.For(t, func() bool { return c.Brokers[0].Partition("t", 0).Leadership().IsLeader })
		f.Post(topicPath, "after").Want(200)
		for _, want := range []string{"before", "", "after"} {
			value, _ := f.nextRecord(events)
			f.want(value, want)
		}
	})
}

// With one replica and no reader, only the forwarded request itself can start the sync.
func TestAForwardedRecordIsSynced(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, webtest.Settings()...).OnZooKeeper().StartAll()
		c.CreateTopic("t", []int32{1})
		console := webtest.For(c.Brokers[0])
		waittest.For(t, func() bool { return console.Get(topicPath+"/0/records").Status == 200 })
		console.Post(topicPath, "v").Want(200)
	})
}

func TestABrokerThatDoesNotAnswer(t *testing.T) {
	f := startRecordPages(t, 3)
	f.write(0, at(1, "a", "here"))
	// Broker 7 accepts connections and closes them.
	listener := kafkatest.Listen(t)
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			conn.Close()
		}
	}()
	f.addBroker(7, listener.Addr().(*net.TCPAddr).Port)
	f.Broker.SetLeader("t", 1, 7, 1)
	f.Broker.SetLeader("t", 2, replica.NoLeader, 1)

	f.Get(topicPath+"/records").Want(200, "here", `"silent_brokers":[{"broker":7`, "t-2 has no leader")
	f.Get(topicPath+"/1/records").Want(503, "silent_brokers")
	f.Get("/topics/t").Want(200, "here", "Broker 7 did not answer")
	f.Get(topicPath+"/records?key=x").Want(200, `"complete":false`, "2 partitions could not be searched").
		Without("No record")
	f.Get(topicPath+"/records?text=x").Want(200, `"complete":false`, "2 partitions could not be searched").
		Without("No record")
	var answer struct{ Records []struct{ Status string } }
	f.Post(topicPath+"/records", `{"records": [
		{"partition": 0, "value": 1}, {"partition": 1, "value": 1}, {"partition": 2, "value": 1}]}`).
		Want(503).JSON(&answer)
	f.want(answer.Records, "[{written} {unknown} {not_written}]")
}

func TestAProduceThatTimesOutMayBeWritten(t *testing.T) {
	t.Parallel()
	b := brokertest.StartReplicated(t, broker.Config{}, webtest.Settings()...)
	f := recordPages{Client: webtest.For(b.Broker)}
	path := "/api/v1/topics/" + brokertest.ReplicatedTopic
	f.Post(path+"?timeout_ms=1", "x").Want(504, "may have been written", `"status":"unknown"`)
	f.Get(path+"/records?isolation=read_uncommitted").Want(200, `"items":[]`)
}

// addBroker makes the broker believe in another one.
func (f recordPages) addBroker(id int32, port int) {
	node := f.Broker.BrokerNode()
	node.Endpoints = slices.Clone(node.Endpoints)
	node.Endpoints[0].Port = int32(port)
	f.Broker.Cluster().Update(func(s *cluster.Snapshot) {
		s.Brokers = append(s.Brokers, cluster.Broker{ID: id, Node: node})
	})
}
