package integration_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

const topic = "t"

// repairCluster has three brokers and one partition with two records.
type repairCluster struct {
	*brokertest.Cluster
	replicas []int32
}

func startCluster(t testing.TB, replicas ...int32) repairCluster {
	return startClusterWith(t, replicas)
}

// startClusterWith gives the topic a configuration, in alternating keys and values.
func startClusterWith(t testing.TB, replicas []int32, config ...string) repairCluster {
	c := repairCluster{brokertest.NewCluster(t, 3, "controlled.shutdown.enable", "false").OnZooKeeper().StartAll(), replicas}
	c.CreateTopic(topic, replicas, config...)
	c.produce("first")
	c.produce("second")
	return c
}

func (c repairCluster) produce(value string) {
	c.T.Helper()
	records := kafkatest.Batch(c.T, batch.None, kafkatest.NewRecord("key", value, kafkatest.NowMillis()))
	if code := c.Leader(topic, 0).Dial().Produce(topic, 0, records).ErrorCode; code != 0 {
		c.T.Fatalf("producing %q: error %d", value, code)
	}
}

func (c repairCluster) dir(id int32) string { return filepath.Join(c.Dirs[id], topic+"-0") }

func (c repairCluster) segment(id int32) string {
	return filepath.Join(c.dir(id), "00000000000000000000.log")
}

func (c repairCluster) read(id int32) []byte {
	c.T.Helper()
	b, err := os.ReadFile(c.segment(id))
	brokertest.Must(c.T, err)
	return b
}

// blockWrites keeps the running brokers from writing to ZooKeeper, so that none reacts to the death of another.
func (c repairCluster) blockWrites() {
	for _, session := range c.Sessions {
		session.Intercept(func(call brokertest.Call) error {
			if call.Method == "Multi" {
				return os.ErrDeadlineExceeded
			}
			return nil
		})
	}
}

// killAll kills the brokers as if at the same moment.
func (c repairCluster) killAll() {
	c.blockWrites()
	for _, b := range c.Running() {
		b.Kill()
	}
}

// checkpoint sets an offset in the directory of a stopped broker. It also takes the commit log away, as the pass before
// a real checkpoint would have emptied it; its replay would undo the damage that these tests are about.
func (c repairCluster) checkpoint(id int32, name, offset string) {
	brokertest.Must(c.T, os.RemoveAll(filepath.Join(c.Dirs[id], "gregor-commitlog")))
	brokertest.Must(c.T, os.RemoveAll(filepath.Join(c.Dirs[id], "gregor-sync-points")))
	brokertest.Must(c.T, os.RemoveAll(filepath.Join(c.Dirs[id], "gregor-manifest")))
	path := filepath.Join(c.Dirs[id], name+"-offset-checkpoint")
	brokertest.Must(c.T, os.WriteFile(path, []byte("0\n1\n"+topic+" 0 "+offset+"\n"), 0o644))
}

// flip changes a byte of a record in place.
func (c repairCluster) flip(id int32, value string) {
	c.T.Helper()
	f, err := os.OpenFile(c.segment(id), os.O_WRONLY, 0)
	brokertest.Must(c.T, err)
	_, err = f.WriteAt([]byte{'?'}, int64(bytes.Index(c.read(id), []byte(value))))
	brokertest.Must(c.T, err, f.Close())
}

func (c repairCluster) setAside(id int32) int {
	dirs, _ := filepath.Glob(c.dir(id) + ".*-stray") // the pattern is valid
	return len(dirs)
}

// wantRepaired waits for a full ISR and checks that every replica has these values.
func (c repairCluster) wantRepaired(values ...string) {
	c.T.Helper()
	c.WaitForISR(topic, 0, c.replicas...)
	for _, id := range c.replicas {
		var got []string
		segments, _ := filepath.Glob(filepath.Join(c.dir(id), "*.log")) // the pattern is valid
		for _, segment := range segments {
			data, err := os.ReadFile(segment)
			brokertest.Must(c.T, err)
			got = append(got, kafkatest.Values(c.T, data, 0)...)
		}
		if !slices.Equal(got, values) {
			c.T.Fatalf("broker %d has %q, want %q", id, got, values)
		}
	}
}
