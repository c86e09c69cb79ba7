package zookeeper

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/peer"
)

// TestInSyncOfKafka: two Apache Kafkas have topics with two replicas while gregor is the controller. Their leaders have a replica that died taken out of the in-sync
// ones, and in again when it is back, so that producers with acks=all go on, and whoever leads then has every acknowledged record.
func TestInSyncOfKafka(t *testing.T) {
	long.Only(t)
	for _, version := range []string{"3.9.1", "2.8.2"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			inSyncOfKafka(t, version)
		})
	}
}

func inSyncOfKafka(t *testing.T, version string) {
	const topic = "pairs"
	servers, root := peer.ZooKeeper(t), "/insync-"+version
	p := &pair{t: t, zk: servers + root, version: version, have: map[string]int{}}
	p.gregor = harness.Start(t, harness.Config{Set: onZooKeeper(p.zk, ourID)})
	first, second := t.TempDir(), t.TempDir()
	start := func(dir string, id int) *peer.Kafka {
		// With a shorter lag, a leader on a busy machine is alone in the ISR when it is killed.
		return p.startKafka(dir, fmt.Sprint("broker.id=", id), "replica.lag.time.max.ms=20000", "replica.fetch.wait.max.ms=200")
	}
	one, three := start(first, 1), start(second, 3)
	poll.For(p.t, "all brokers", func(ctx context.Context) error {
		client := p.client(p.gregor.Addr())
		defer client.Close()
		m, err := kadm.NewClient(client).BrokerMetadata(ctx)
		if err == nil && len(m.Brokers) != 3 {
			err = fmt.Errorf("brokers %v", m.Brokers.NodeIDs())
		}
		return err
	})
	byTool(t, servers, root+"/brokers/topics/"+topic, `{"version":1,"partitions":{"0":[1,3],"1":[3,1]}}`)
	inSync := func(want string) {
		t.Helper()
		began := time.Now()
		poll.For(p.t, "leaders and in-sync replicas "+want, func(ctx context.Context) error {
			detail, err := p.topic(ctx, p.gregor.Addr(), topic)
			if err != nil {
				return err
			}
			var all []string
			for _, part := range detail.Partitions.Sorted() {
				slices.Sort(part.ISR)
				all = append(all, fmt.Sprint(part.Leader, part.ISR))
			}
			if got := strings.Join(all, " "); got != want {
				return fmt.Errorf("they are %s", got)
			}
			return nil
		})
		t.Logf("%s after %v", want, time.Since(began).Round(100*time.Millisecond))
	}
	inSync("1 [1 3] 3 [1 3]")
	l := startLoad(t, p.gregor.Addr(), topic, 2)
	goesOn := func() {
		t.Helper()
		want := l.acknowledged() + 100
		poll.For(t, "records are acknowledged", func(context.Context) error {
			if n := l.acknowledged(); n < want {
				return fmt.Errorf("%d of %d", n, want)
			}
			return nil
		})
	}
	goesOn()
	three.Kill(t)
	inSync("1 [1] 1 [1]")
	goesOn()
	start(second, 3)
	inSync("1 [1 3] 1 [1 3]")
	one.Kill(t)
	inSync("3 [3] 3 [3]")
	goesOn()
	start(first, 1)
	inSync("3 [1 3] 3 [1 3]")
	l.check(p.gregor.Addr())
}

// byTool makes a node past all brokers.
func byTool(t *testing.T, servers, path, data string) {
	t.Helper()
	conn, _, err := zk.Connect([]string{servers}, 10*time.Second, zk.WithLogger(quiet{}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Create(path, []byte(data), 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
}
