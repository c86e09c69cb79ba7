package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestClusterListIsReadAsUsersWriteIt(t *testing.T) {
	for text, want := range map[string]string{
		"c:9094,a:9092,b:9093":                  "a:9092 b:9093 c:9094",
		" a , b:9092 ,c, ":                      "a:9092 b:9092 c:9092",
		"a b c":                                 "a:9092 b:9092 c:9092",
		"Kafka_1.Example.COM,a,A:09092":         "a:9092 kafka_1.example.com:9092",
		"PLAINTEXT://a:1,sasl_ssl://b":          "a:1 b:9092",
		"[FD00:0::1]:9093,[fd00::2],fd00::3":    "[fd00::1]:9093 [fd00::2]:9092 [fd00::3]:9092",
		"10.0.0.1,[::ffff:10.0.0.1],10.0.0.2:1": "10.0.0.1:9092 10.0.0.2:1",
		"":                                      "",
	} {
		s, _, err := NewServer(Layer{Values: map[string]string{clusterKey: text}})
		if got := strings.Join(s.Cluster.Nodes, " "); err != nil || got != want || s.InCluster() != (want != "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestWrongClusterListsAreRejected(t *testing.T) {
	var many []string
	for i := range maxClusterNodes + 1 {
		many = append(many, fmt.Sprint("n", i))
	}
	for text, want := range map[string]string{
		",":                      "names no node",
		"a:0":                    "port from 1 to 65535",
		"a:70000":                "port from 1 to 65535",
		"a:":                     "port from 1 to 65535",
		":9092":                  "names no host",
		"0.0.0.0:9092":           "names no host",
		"9092,9093,9094":         "127.0.0.1:9092",
		"1@a:9093":               "set node.id",
		"a:9092;b:9092":          "not a host name",
		"a/kafka":                "not a host name",
		`"a:9092,b:9092"`:        "quotes",
		strings.Repeat("a", 300): "not a host name",
		strings.Join(many, ","):  "at most 100",
	} {
		wantRejected(t, clusterKey+"="+text, want)
	}
}

func TestClusterDefaults(t *testing.T) {
	s, _, err := fromFile(t, "gregor.cluster=a,b,c")
	if err != nil || s.DefaultReplicationFactor != 3 || s.Defaults.MinInsyncReplicas != 2 {
		t.Fatalf("replication factor %d, min ISR %d, %v", s.DefaultReplicationFactor, s.Defaults.MinInsyncReplicas, err)
	}
	entries := s.DescribeBroker([]string{"default.replication.factor", "min.insync.replicas"})
	entries = append(entries, s.DescribeTopic(nil, []string{"min.insync.replicas"})...)
	for i, want := range []string{"3", "2", "2"} {
		if e := entries[i]; *e.Value != want || e.Source != SourceDefault || *e.Synonyms[0].Value != want {
			t.Errorf("%s is described as %s from %v, with synonyms %v", e.Name, *e.Value, e.Source, e.Synonyms)
		}
	}
	s, _, err = fromFile(t, "gregor.cluster=a,b,c\ndefault.replication.factor=1\nmin.insync.replicas=1")
	if err != nil || s.DefaultReplicationFactor != 1 || s.Defaults.MinInsyncReplicas != 1 {
		t.Errorf("given values: %d and %d, %v", s.DefaultReplicationFactor, s.Defaults.MinInsyncReplicas, err)
	}
}

func TestUnreplicatedInternalTopicsAreReported(t *testing.T) {
	const sample = "offsets.topic.replication.factor=1\ntransaction.state.log.min.isr=1\n"
	for more, want := range map[string]int{
		"": 0, "gregor.cluster=a,b,c": 2, "gregor.cluster=a,b,c\ndefault.replication.factor=1\nmin.insync.replicas=1": 0,
	} {
		if _, report, err := fromFile(t, sample+more); err != nil || len(report.Warnings) != want {
			t.Errorf("%q: got %v, %v; want %d warnings", more, report.Warnings, err, want)
		}
	}
}

func TestListenersFollowTheOwnEntry(t *testing.T) {
	for _, c := range []struct{ file, want string }{
		{"gregor.cluster=a,b,c", "0 [PLAINTEXT://:9092] []"},
		{"gregor.cluster=a:1,b:2,c:3\ngregor.cluster.address=B:2", "b:2 0 [PLAINTEXT://:2] [PLAINTEXT://b:2]"},
		{"gregor.cluster=localhost:1,localhost:2\ngregor.cluster.address=localhost:2",
			"localhost:2 0 [PLAINTEXT://127.0.0.1:2] [PLAINTEXT://localhost:2]"},
		{"gregor.cluster=127.0.0.1,127.0.0.2\nlisteners=PLAINTEXT://127.0.0.2:9092",
			"127.0.0.2:9092 9092 [PLAINTEXT://127.0.0.2:9092] [PLAINTEXT://127.0.0.2:9092]"},
		{"gregor.cluster=a,b,c\nlisteners=PLAINTEXT://:1\nadvertised.listeners=PLAINTEXT://B:9092",
			"b:9092 1 [PLAINTEXT://:1] [PLAINTEXT://B:9092]"},
		{"gregor.cluster=a,b,c\nadvertised.listeners=PLAINTEXT://:9092\ngregor.cluster.address=b",
			"b:9092 9092 [PLAINTEXT://:9092] [PLAINTEXT://b:9092]"},
		{"gregor.cluster=a,b,c\ngregor.cluster.address=b\nlisteners=OUT://:1,IN://:9092,LOCAL://127.0.0.1:2\n" +
			"inter.broker.listener.name=IN\nlistener.security.protocol.map=OUT:PLAINTEXT,IN:PLAINTEXT,LOCAL:PLAINTEXT",
			"b:9092 9092 [OUT://:1 IN://:9092 LOCAL://127.0.0.1:2] [OUT://b:1 IN://b:9092 LOCAL://127.0.0.1:2]"},
	} {
		s, _, err := fromFile(t, c.file)
		got := strings.TrimSpace(fmt.Sprintln(s.Cluster.Address, s.Cluster.Port, s.Listeners, s.Advertised))
		if err != nil || got != c.want {
			t.Errorf("%q:\n got %s, %v\nwant %s", c.file, got, err, c.want)
		}
	}
	wantRejected(t, "gregor.cluster=a,b,c\nlisteners=PLAINTEXT://:0", "the port that this node has")
	wantRejected(t, "gregor.cluster=a,b,c\ngregor.require.authentication=true", "without authentication")
}

func TestClusterAndZooKeeperAreOnlyForTheTools(t *testing.T) {
	s, _, err := fromFile(t, "gregor.cluster=a,b,c\nzookeeper.connect=zk:2181")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.CheckCluster(); err == nil || !strings.Contains(err.Error(), "gregor data meta import") {
		t.Errorf("got %v", err)
	}
}

func TestKRaftQuorumIsAnsweredWithTheClusterLine(t *testing.T) {
	const file = `process.roles=broker,controller
		controller.listener.names=CONTROLLER
		listeners=OUT://:9092,CONTROLLER://:9093,IN://:19092
		listener.security.protocol.map=OUT:PLAINTEXT,CONTROLLER:PLAINTEXT,IN:PLAINTEXT
		inter.broker.listener.name=IN
		`
	for quorum, want := range map[string]string{
		"controller.quorum.voters=1@a:9093,2@b:9093,3@[fd00::1]:9093":   "a:PORT1,b:PORT2,[fd00::1]:PORT3",
		"controller.quorum.bootstrap.servers=a:9093,b:9093":             "a:PORT1,b:PORT2,HOST3:PORT3",
		"controller.quorum.voters=1@localhost:9093,2@localhost:9095,3@": "localhost:PORT1,localhost:PORT2,HOST3:PORT3",
	} {
		wantRejected(t, file+quorum, "--cluster "+want+" and fill in")
		if _, report, err := fromFile(t, file+quorum+"\ngregor.cluster=a,b,c"); err != nil || len(report.Warnings) > 0 {
			t.Errorf("%s beside gregor.cluster: %v, %v", quorum, report.Warnings, err)
		}
	}
	const voters = "controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093"
	wantRejected(t, file+voters, "listener IN (if all use port 19092 like this one, that is a:19092,b:19092,c:19092)")
	wantRejected(t, strings.Replace(file, "broker,controller", "broker", 1)+voters, "--cluster HOST1:PORT1,HOST2:PORT2,")
}

func FuzzParseNodes(f *testing.F) {
	f.Add("PLAINTEXT://A:1, [fd00::1],10.0.0.1")
	f.Fuzz(func(t *testing.T, text string) {
		nodes, err := parseNodes(text)
		if err != nil {
			return
		}
		if again, err := parseNodes(strings.Join(nodes, ",")); err != nil || !slices.Equal(nodes, again) {
			t.Errorf("%q is read as %q, and that as %q, %v", text, nodes, again, err)
		}
	})
}
