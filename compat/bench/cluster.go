package main

import (
	"context"
	"time"

	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

// reelection is how long a cluster of Kafkas gets to elect a controller after a pause.
const reelection = 3 * time.Second

// clusterStage runs the workloads on three brokers, in each round one kind after another. Kafka's cluster is warmed
// once and paused between its runs. gregor needs no warm-up, so each of its runs has a new cluster.
func (s *sitting) clusterStage(ctx context.Context) {
	warm := map[string]*target.Cluster{}
	defer func() {
		for _, c := range warm {
			_ = c.Remove()
		}
	}()
	for _, w := range s.options.workloads(work.Cluster) {
		for round := range s.options.clusterRounds {
			for _, k := range s.kinds {
				if ctx.Err() != nil || !s.options.runsOn(w, k.Name) {
					continue
				}
				s.runRound(w, round, k, func(t *trial) (work.Values, error) {
					t.env.Cluster = warm[k.Name]
					delete(warm, k.Name)
					values, err := t.runOnCluster()
					if c := t.env.Cluster; c != nil && !failed(err) && k.JVM() && c.Pause() == nil {
						warm[k.Name] = c
					} else if c != nil {
						_ = c.Remove()
					}
					return values, err
				})
			}
		}
	}
}

func (s *sitting) clusterConfig() target.ClusterConfig {
	conf := target.ClusterConfig{Dir: s.dir}
	if s.options.zooKeeper {
		conf.Keeper = s.options.keeper
	}
	return conf
}

// runOnCluster runs the workload on the paused cluster of its Env, or on a new one that it leaves there.
func (t *trial) runOnCluster() (_ work.Values, err error) {
	e, fresh := t.env, t.env.Cluster == nil
	if t.workload.OwnCluster && !e.Kind.JVM() {
		if err := e.Settle(); err != nil {
			return nil, err
		}
		return t.workload.Run(e)
	}
	if fresh {
		conf := e.ClusterConfig
		conf.Metrics = t.workload.Name == work.FullLoad
		e.Cluster, err = e.Kind.NewCluster(e.Kind.Context(), conf)
	} else if err = e.Cluster.Resume(); err == nil {
		time.Sleep(reelection)
	}
	if err == nil {
		err = e.Cluster.Heal()
	}
	if err != nil {
		return nil, err
	}
	e.Broker = e.Cluster.Brokers[0]
	if fresh {
		warming := *e
		warming.Name = "stage"
		if err := warming.WarmUp(false); err != nil {
			return nil, err
		}
	}
	if err := e.Settle(); err != nil {
		return nil, err
	}
	return t.workload.Run(e)
}
