package work

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

const (
	partitionsPerTopic = 100 // in the workloads on many partitions
	createAttempts     = 10
	sweepLimit         = 5 * time.Minute
)

// clusterWorkloads start three brokers of their own.
func clusterWorkloads() []Workload {
	all := []Workload{{Name: "cluster-empty", Stage: Start, Run: onNewCluster(clusterEmpty)}}
	for _, partitions := range []int{1000, 10_000} {
		name := fmt.Sprint("cluster-", partitions)
		run := func(e *Env) (Values, error) { return clusterOfMany(e, name, partitions) }
		all = append(all, Workload{Name: name, Stage: Start, Run: onNewCluster(run)})
	}
	return all
}

// onNewCluster prepares a cluster for one run, without starting its brokers, and removes it afterwards.
func onNewCluster(run func(*Env) (Values, error)) func(*Env) (Values, error) {
	return func(e *Env) (v Values, err error) {
		if e.Cluster, err = e.Kind.NewCluster(e.Kind.Context(), e.ClusterConfig); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, e.Cluster.Remove()) }()
		return run(e)
	}
}

// clusterEmpty times the way from three empty directories to a record on three replicas, and then looks at the idle
// brokers.
func clusterEmpty(e *Env) (Values, error) {
	began := time.Now()
	if err := e.Cluster.Heal(); err != nil {
		return nil, err
	}
	if err := e.createReplicated(e.topic(), [][]int32{rotated(1)}, map[string]string{"min.insync.replicas": "3"}); err != nil {
		return nil, err
	}
	if err := e.sweep([]string{e.topic()}, 1); err != nil {
		return nil, err
	}
	v := Values{"cluster-empty/ms": milliseconds(time.Since(began))}
	return v, e.idleCluster("cluster-empty", v)
}

// clusterOfMany creates partitions with three replicas, looks at the idle brokers, and kills the controller. Each step
// that is timed ends when every partition has acknowledged a record.
func clusterOfMany(e *Env, name string, partitions int) (Values, error) {
	c, topics, v := e.Cluster, topicNames(name, partitions/partitionsPerTopic), Values{}
	timed := func(figure string, step func() error) error {
		began := time.Now()
		err := step()
		if err == nil {
			err = e.sweep(topics, partitionsPerTopic)
		}
		v[name+"/"+figure] = milliseconds(time.Since(began))
		return err
	}
	for _, step := range []func() error{
		c.Heal,
		c.UniteLeaders, // now, while restarts are cheap
		func() error { return timed("create", func() error { return e.createMany(topics, inTurn) }) },
		c.Heal,
		func() error { return timed("write", func() error { return nil }) },
		func() error { return e.idleCluster(name, v) },
		c.UniteLeaders,
	} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	controller, err := c.Controller()
	if err != nil {
		return nil, err
	}
	return v, timed("failover", func() error { return kill(c.Broker(controller)) })
}

// inTurn places a partition on three brokers, which take turns as the leader.
func inTurn(topic, partition int) []int32 { return rotated(int32(1 + topic + partition)) }

// createMany creates the topics one after the other.
func (e *Env) createMany(topics []string, place func(topic, partition int) []int32) error {
	for i, name := range topics {
		var replicas [][]int32
		for n := range partitionsPerTopic {
			replicas = append(replicas, place(i, n))
		}
		create := func(c *raw.Conn) error {
			return c.CreateAssigned(name, replicas, map[string]string{"min.insync.replicas": "2"})
		}
		// A request times out if the load makes the quorum elect another leader. Clients then try again.
		for attempt := 1; ; attempt++ {
			err := e.onController(create)
			if err == nil {
				break
			}
			if attempt == createAttempts {
				return err
			}
			fmt.Fprintf(os.Stderr, "  %v; trying again\n", err)
			time.Sleep(time.Second)
		}
	}
	return nil
}

// sweep writes one record to every partition of the topics.
func (e *Env) sweep(topics []string, partitions int) error {
	s := raw.Sweep{
		Brokers: map[int32]string{}, Topics: topics, Partitions: partitions,
		Batch: raw.AppendBatch(nil, raw.Batch{Records: 1, ValueSize: 100, Timestamp: time.Now().UnixMilli()}),
	}
	for i, b := range e.Cluster.Brokers {
		if b.Running() {
			s.Brokers[int32(i+1)] = b.Addr
		}
	}
	return s.Run(sweepLimit)
}

// idleCluster adds the highest and the lowest memory and CPU of the brokers, which differ by their roles.
func (e *Env) idleCluster(name string, v Values) error {
	watch := idleWatch
	if e.Quick {
		watch /= 2
	}
	time.Sleep(idleSettle)
	var before []time.Duration
	for _, b := range e.Cluster.Brokers {
		used, err := target.CPU(b.PID())
		if err != nil {
			return err
		}
		before = append(before, used)
	}
	time.Sleep(watch)
	var memory, anonymous, cpu []float64
	for i, b := range e.Cluster.Brokers {
		used, err := target.CPU(b.PID())
		if err != nil {
			return err
		}
		rss, err := target.RSS(b.PID())
		if err != nil {
			return err
		}
		own, err := target.AnonymousRSS(b.PID())
		if err != nil {
			return err
		}
		memory, anonymous = append(memory, float64(rss)/1e6), append(anonymous, float64(own)/1e6)
		cpu = append(cpu, 100*(used-before[i]).Seconds()/watch.Seconds())
	}
	v[name+"/rss"], v[name+"/rss-lowest"] = slices.Max(memory), slices.Min(memory)
	v[name+"/rss-anonymous"] = slices.Max(anonymous)
	v[name+"/cpu"], v[name+"/cpu-lowest"] = slices.Max(cpu), slices.Min(cpu)
	return nil
}
