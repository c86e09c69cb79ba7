package work

import (
	"errors"
	"fmt"
	"os"
	"time"

	"gregor/compat/bench/raw"
)

const crowdedRate = 500 // records a second

// crowdedWorkloads time one busy topic on three gregors, alone and then beside idle partitions.
func crowdedWorkloads() (all []Workload) {
	for _, partitions := range []int{3000, 30_000} {
		name := fmt.Sprint("idle-partitions-", partitions)
		run := onNewCluster(func(e *Env) (Values, error) { return nil, e.crowded(name, partitions) })
		all = append(all, Workload{Name: name, Stage: Start, Alone: true, AllRounds: true, Run: func(e *Env) (Values, error) {
			e.ClusterConfig.DefaultRetentionCheck = true
			return run(e)
		}})
	}
	return all
}

// crowded takes all rounds alone first, because making the partitions takes longer than everything else.
func (e *Env) crowded(name string, partitions int) error {
	if err := e.Cluster.Heal(); err != nil {
		return err
	}
	e.Broker = e.Cluster.Brokers[0]
	return e.withReplicatedTopic(e.topic(), nil, func() error {
		alone := make([]Values, e.Rounds)
		for i := range alone {
			var err error
			if alone[i], err = e.pacedAcks(name, crowdedRate); err != nil {
				return err
			}
		}
		topics := topicNames(name, partitions/partitionsPerTopic)
		if err := e.createMany(topics, inTurn); err != nil {
			return err
		}
		if err := errors.Join(e.awaitReplicas(partitions), e.Cluster.Heal()); err != nil {
			return err
		}
		for _, before := range alone {
			v, err := e.pacedAcks(name, crowdedRate)
			if err != nil {
				return err
			}
			v[name+"/alone"] = before[name+"/p50"]
			v[name+"/ratio"] = v[name+"/p50"] / v[name+"/alone"]
			e.Recorder.Round(v)
		}
		return nil
	})
}

// awaitReplicas waits until each broker has so many directories and the brokers' use of CPU has stopped falling.
func (e *Env) awaitReplicas(count int) error {
	for _, b := range e.Cluster.Brokers {
		_, err := b.Ready(time.Now(), func(*raw.Conn) error {
			time.Sleep(time.Second / 4)
			entries, err := os.ReadDir(b.LogDirs()[0])
			if err == nil && len(entries) < count {
				err = fmt.Errorf("it has %d of %d partitions", len(entries), count)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	var idle []float64 // rises as the brokers become idle
	for len(idle) < 30 && !settled(idle, 3) {
		if err := e.watch(time.Now(), time.Second, 0); err != nil {
			return err
		}
		idle = append(idle, 1/(1+e.used.Broker.Seconds()))
	}
	return nil
}
