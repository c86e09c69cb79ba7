package work

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/stats"
	"gregor/compat/bench/target"
)

// warmUps is how many times Env.Warm a cluster is loaded before it is measured. Three JVMs share the processors while
// they compile.
const warmUps = 10

// boundedTopic keeps the 18 replicas of a topic under full load at about 4 GB together.
func boundedTopic() map[string]string {
	return map[string]string{"segment.bytes": "67108864", "retention.bytes": "134217728", "file.delete.delay.ms": "100"}
}

// roles returns the ids of the brokers of a healed cluster, with the controller last.
func (e *Env) roles() ([]int32, error) {
	controller, err := e.Cluster.Controller()
	return rotated(controller + 1), err
}

// rotated returns the ids of all brokers, starting at first and wrapping around.
func rotated(first int32) (ids []int32) {
	for i := range int32(target.ClusterSize) {
		ids = append(ids, (first-1+i)%target.ClusterSize+1)
	}
	return ids
}

// createReplicated creates a topic with min.insync.replicas=2 and waits until all brokers know its leaders.
func (e *Env) createReplicated(name string, replicas [][]int32, configs map[string]string) error {
	all := map[string]string{"min.insync.replicas": "2"}
	maps.Copy(all, configs)
	if err := e.onController(func(c *raw.Conn) error { return c.CreateAssigned(name, replicas, all) }); err != nil {
		return err
	}
	for _, b := range e.Cluster.Brokers {
		_, err := b.Ready(time.Now(), func(c *raw.Conn) error {
			_, err := c.Partitions(name)
			return err
		})
		if err != nil {
			return err
		}
	}
	return e.Cluster.Heal()
}

func (e *Env) onController(f func(*raw.Conn) error) error {
	id, err := e.Cluster.Controller()
	if err != nil {
		return err
	}
	return e.Cluster.Broker(id).Do(f)
}

// withReplicatedTopic runs f with a fresh topic of which each broker leads two partitions, and then deletes it.
func (e *Env) withReplicatedTopic(name string, configs map[string]string, f func() error) error {
	var replicas [][]int32
	for n := range int32(producePartitions) {
		replicas = append(replicas, rotated(n+1))
	}
	return e.withAssignedTopic(name, replicas, configs, f)
}

// withAssignedTopic runs f with a fresh topic that has the given replicas, and then deletes it.
func (e *Env) withAssignedTopic(name string, replicas [][]int32, configs map[string]string, f func() error) error {
	if err := e.createReplicated(name, replicas, configs); err != nil {
		return err
	}
	return errors.Join(f(), e.onController(func(c *raw.Conn) error { return c.DeleteTopic(name) }))
}

// replicationProduce is produce-1k on three replicas, and the memory of the brokers right after it.
func replicationProduce(e *Env) (v Values, err error) {
	if err := e.warmReplicatedBulk(); err != nil {
		return nil, err
	}
	defer e.AwaitDeletion() // or the next run would wait until a paused Kafka's files are written
	e.Window *= 2
	err = e.withReplicatedTopic(e.topic(), nil, func() error {
		u, err := e.saturate(e.topic(), ackRecord)
		if err != nil {
			return err
		}
		v = throughput("replication-produce", u, ackRecord)
		return e.clusterMemory(v)
	})
	return v, err
}

// warmReplicatedBulk runs the load on another topic first. The summary does so only for a JVM, and only once.
func (e *Env) warmReplicatedBulk() error {
	load := func(on *Env) (u Usage, err error) {
		err = on.withReplicatedTopic(on.topic(), boundedTopic(), func() (err error) {
			u, err = on.saturate(on.topic(), ackRecord)
			return err
		})
		return u, err
	}
	switch {
	case e.Quick:
		return nil
	case e.Brief:
		return e.warmOnce("replicated large", load)
	}
	warm := e.sub("warm")
	warm.Warm, warm.Window, warm.Perf = 0, warmUps*e.Warm, ""
	_, err := load(warm)
	return errors.Join(err, e.Settle())
}

func (e *Env) clusterMemory(v Values) error {
	for _, b := range e.Cluster.Brokers {
		rss, err := target.RSS(b.PID())
		if err != nil {
			return err
		}
		v["replication-produce/rss"] += float64(rss) / 1e6
	}
	if e.Cluster.Keeper == nil {
		return nil
	}
	rss, err := target.RSS(e.Cluster.Keeper.PID())
	v["replication-produce/zookeeper-rss"] = float64(rss) / 1e6
	return err
}

// replicationAck is the time from when a record is due to its acknowledgement. Unlike ack, it uses a client that
// batches: Kafka handles one request of a connection at a time, and cannot replicate 2,000 of them in a second.
func replicationAck(name string, rate int) Workload {
	return Workload{Name: name, Stage: Cluster, Run: func(e *Env) (v Values, err error) {
		e.Window *= 2
		if !e.Brief {
			e.Warm *= 3
		}
		err = e.withReplicatedTopic(e.topic(), nil, func() error {
			if v, err = e.pacedAcks(name, rate); err != nil {
				return err
			}
			v[name+"/tail"] = v[name+"/p99"] / v[name+"/p50"]
			v[name+"/cores"] = e.used.Broker.Seconds() / e.used.Wall.Seconds()
			return nil
		})
		return v, err
	}}
}

// pacedAcks times the acknowledgements of a client without linger.
func (e *Env) pacedAcks(name string, rate int) (Values, error) {
	client, err := e.newClient(e.topic(), kgo.ProducerLinger(0), kgo.MaxBufferedRecords(1<<20))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	if err := e.Settle(); err != nil {
		return nil, err
	}
	start := time.Now().Add(startDelay)
	watched := make(chan error, 1)
	go func() { watched <- e.watch(start.Add(e.Warm), e.Window, int64(e.Window.Seconds()*float64(rate))) }()
	latency, err := e.paced(client, start, rate)
	return quantiles(name, latency), errors.Join(err, <-watched)
}

// paced produces so many records a second at fixed times, to the partitions in turn.
func (e *Env) paced(client *kgo.Client, start time.Time, rate int) (*stats.Samples, error) {
	ctx, cancel := context.WithTimeout(e.Kind.Context(), e.Warm+e.Window+time.Minute)
	defer cancel()
	warm, count := int(e.Warm.Seconds()*float64(rate)), int(e.Window.Seconds()*float64(rate))
	latency, value := stats.NewSamples(count), make([]byte, ackRecord)
	var failed error // like latency, used by the callbacks, which the client runs one at a time
	var pending sync.WaitGroup
	for i := range warm + count {
		due := start.Add(time.Duration(i) * time.Second / time.Duration(rate))
		for wait := time.Until(due); wait > 0; wait = time.Until(due) {
			ts := unix.NsecToTimespec(int64(wait)) // the runtime's timers are good for a millisecond only
			_ = unix.Nanosleep(&ts, nil)
		}
		pending.Add(1)
		client.Produce(ctx, &kgo.Record{Value: value, Partition: int32(i % producePartitions)}, func(_ *kgo.Record, err error) {
			defer pending.Done()
			if err != nil {
				failed = fmt.Errorf("record %d: %w", i, err)
			} else if i >= warm {
				latency.Add(time.Since(due))
			}
		})
	}
	stop := context.AfterFunc(ctx, client.Close) // an idempotent producer never gives up a batch by itself
	defer stop()
	pending.Wait()
	return latency, failed
}
