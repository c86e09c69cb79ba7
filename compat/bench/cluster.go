package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/compat/bench/report"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

// clusterStage runs the workloads on three brokers. A cluster cannot be paused while another one is measured, so each
// kind gets all its rounds before the next one starts.
func (s *sitting) clusterStage(ctx context.Context) error {
	workloads := s.options.workloads(work.Cluster)
	for _, k := range s.kinds {
		if len(workloads) > 0 && (k.Name == report.Gregor || k.Name == report.KafkaDefault) {
			if err := s.onCluster(ctx, k, workloads); err != nil {
				return fmt.Errorf("cluster of %s: %w", k.Name, err)
			}
		}
	}
	return nil
}

func (o *options) clusterConfig() target.ClusterConfig {
	conf := target.ClusterConfig{Dir: o.dir}
	if o.zooKeeper {
		conf.Keeper = o.keeper
	}
	return conf
}

func (s *sitting) onCluster(ctx context.Context, k *target.Kind, workloads []work.Workload) (err error) {
	o := s.options
	conf := o.clusterConfig()
	conf.Metrics = slices.ContainsFunc(workloads, func(w work.Workload) bool { return w.Name == work.FullLoad })
	c, err := k.NewCluster(ctx, conf)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Remove()) }()
	for round := range o.clusterRounds {
		for _, w := range workloads {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := errors.Join(c.Heal(), target.Settle(o.dir)); err != nil {
				return err
			}
			e := s.env(w, round, k)
			e.Cluster, e.Broker = c, c.Brokers[0]
			s.measure(w, round, e)
		}
	}
	return nil
}
