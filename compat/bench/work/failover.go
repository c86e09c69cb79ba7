package work

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

// fault is something that happens to one replica of a partition that is being written.
type fault struct {
	name string
	// replicas orders the brokers for the partition, and victim picks one. Both are indexes into Env.roles.
	replicas [target.ClusterSize]int
	victim   int
	inject   func(*target.Broker) error
}

// failoverWorkloads returns a workload for each fault. The kills come last, because a killed broker is slow to return.
func failoverWorkloads() (all []Workload) {
	const first, second, controller = 0, 1, 2
	usual := [...]int{first, second, controller}
	for _, f := range []fault{
		{"replication-stop-leader", usual, first, (*target.Broker).Stop},
		{"replication-pause-follower", usual, second, (*target.Broker).Pause},
		{"replication-kill-follower", usual, second, kill},
		{"replication-kill-leader", usual, first, kill},
		{"replication-kill-controller", [...]int{controller, first, second}, controller, kill},
	} {
		all = append(all, Workload{Name: f.name, Stage: Cluster, Run: f.run, NoSyncs: true})
	}
	return all
}

func kill(b *target.Broker) error {
	b.Kill()
	return nil
}

// run measures the longest time without an acknowledgement, from the fault until a while after the cluster has
// replaced the victim.
func (f fault) run(e *Env) (Values, error) {
	if err := e.Cluster.UniteLeaders(); err != nil {
		return nil, err
	}
	roles, err := e.roles()
	if err != nil {
		return nil, err
	}
	writer := &raw.Failover{
		Brokers: map[int32]string{},
		Topic:   e.topic(),
		Batch:   raw.AppendBatch(nil, raw.Batch{Records: 1, ValueSize: ackRecord, Timestamp: time.Now().UnixMilli()}),
	}
	var replicas []int32
	for _, role := range f.replicas {
		id := roles[role]
		replicas, writer.Brokers[id] = append(replicas, id), e.Cluster.Broker(id).Addr
	}
	if err := e.createReplicated(e.topic(), [][]int32{replicas}, nil); err != nil {
		return nil, err
	}
	var acks gaps
	var stop atomic.Bool
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		defer writer.Close()
		for ; !stop.Load(); time.Sleep(time.Millisecond) {
			if writer.Produce() == nil {
				acks.add(time.Now())
			}
		}
	}()
	victim := e.Cluster.Broker(roles[f.victim])
	err = f.play(e, &acks, roles[f.victim], e.Cluster.Broker(roles[(f.victim+1)%len(roles)]))
	longest := time.Duration(acks.longest.Load())
	stop.Store(true)
	if victim.Running() {
		err = errors.Join(err, victim.Resume())
	}
	<-stopped
	return Values{f.name + "/ms": milliseconds(longest)}, err
}

// play injects the fault and returns when witness reports that the victim has left the ISR and writes succeed again.
func (f fault) play(e *Env, acks *gaps, victim int32, witness *target.Broker) error {
	time.Sleep(e.Warm)
	if err := acks.await(); err != nil {
		return err
	}
	acks.longest.Store(0)
	if err := f.inject(e.Cluster.Broker(victim)); err != nil {
		return err
	}
	_, err := witness.Ready(time.Now(), func(c *raw.Conn) error {
		partitions, err := c.Partitions(e.topic())
		if err == nil && slices.Contains(partitions[0].ISR, victim) {
			time.Sleep(100 * time.Millisecond) // asking must not keep the brokers busy
			return fmt.Errorf("broker %d is still in the ISR", victim)
		}
		return err
	})
	if err != nil {
		return err
	}
	time.Sleep(e.Warm)
	return acks.await()
}

// gaps keeps the longest time between two acknowledgements. One goroutine adds them, and any may read.
type gaps struct {
	last    time.Time
	count   atomic.Int64
	longest atomic.Int64
}

func (g *gaps) add(now time.Time) {
	if gap := int64(now.Sub(g.last)); !g.last.IsZero() && gap > g.longest.Load() {
		g.longest.Store(gap)
	}
	g.last = now
	g.count.Add(1)
}

// await waits for the next acknowledgement.
func (g *gaps) await() error {
	const limit = time.Minute
	for before, began := g.count.Load(), time.Now(); g.count.Load() == before; time.Sleep(time.Millisecond) {
		if time.Since(began) > limit {
			return fmt.Errorf("no acknowledgement for %v", limit)
		}
	}
	return nil
}
