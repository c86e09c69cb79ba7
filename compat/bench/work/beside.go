package work

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/internal/disk"
	"gregor/compat/bench/raw"
	"gregor/compat/bench/stats"
)

const (
	burstMB    = 400
	burstEvery = 2 * time.Second
	busyPoll   = 20 * time.Millisecond
)

// neighbour is work that shares the disk with the acknowledgements that are measured.
type neighbour struct {
	name string
	// prepare sets the work up, with an Env that has a topic name of its own. What it returns does the work until end.
	prepare func(*Env) (work func(end time.Time) error, err error)
	bare    bool // a bare loop is measured beside it too
}

func besideWorkloads() []Workload {
	var all []Workload
	for _, partitions := range []int{producePartitions, many} {
		for _, n := range []neighbour{
			{"writer", otherWriter, true}, {"unsynced", unsyncedTopic, false},
			{"compaction", compaction, false}, {"move", logMove, false},
		} {
			name := "beside-" + n.name
			if partitions == many {
				name += "-1000"
			}
			run := func(e *Env) (Values, error) { return e.beside(name, partitions, n) }
			all = append(all, Workload{Name: name, Stage: Shared, Run: run})
		}
	}
	return all
}

// beside times acknowledgements at a fixed rate, first alone and then beside a neighbour.
func (e *Env) beside(name string, partitions int, n neighbour) (Values, error) {
	topic, err := e.lastingTopic(partitions)
	if err != nil {
		return nil, err
	}
	side := e.sub("side")
	work, err := n.prepare(side)
	if err != nil {
		return nil, err
	}
	if err := e.Settle(); err != nil {
		return nil, err
	}
	quiet, err := e.spreadAcks(topic, partitions, nil)
	if err != nil {
		return nil, err
	}
	var worked time.Duration
	busy, err := e.spreadAcks(topic, partitions, func(start time.Time) error {
		start = start.Add(e.Warm)
		time.Sleep(time.Until(start))
		defer func() { worked = time.Since(start) }()
		return work(start.Add(e.Window))
	})
	if err != nil {
		return nil, err
	}
	if worked < e.Window/2 {
		fmt.Fprintf(os.Stderr, "    %s: the %s took only %v of the %v measured\n", e.Name, n.name, worked, e.Window)
	}
	v := quantiles(name, busy)
	v[name+"/quiet"] = milliseconds(quiet.Quantile(0.99))
	if !n.bare {
		v[name+"/ratio"] = v[name+"/p99"] / v[name+"/quiet"]
	} else if err := e.bareBeside(name, work, v); err != nil {
		return nil, err
	}
	return v, e.Broker.Do(func(c *raw.Conn) error { return c.DeleteTopic(side.topic()) })
}

// bareBeside measures the same records without a broker, beside the same work.
func (e *Env) bareBeside(name string, work func(end time.Time) error, v Values) error {
	return e.baseline(func() error {
		worked := make(chan error, 1)
		go func() { worked <- work(time.Now().Add(e.Window)) }()
		records, calls, err := e.bareAcks()
		v[name+"/bare"] = milliseconds(records.Quantile(0.99))
		v[name+"/bare-call"] = milliseconds(calls.Quantile(0.99))
		v[name+"/ratio"] = v[name+"/p99"] / v[name+"/bare"]
		return errors.Join(err, <-worked)
	})
}

// lastingTopic returns a topic that stays for the following runs, since Kafka takes long to make 1,000 partitions and
// the first entries of their indexes.
func (e *Env) lastingTopic(partitions int) (string, error) {
	lasting := *e
	lasting.Name = fmt.Sprint("acks-", partitions)
	return lasting.topic(), e.Broker.Do(func(c *raw.Conn) error {
		if err := c.CreateTopic(lasting.topic(), partitions, nil); err != nil || partitions != many {
			return err
		}
		if ends, err := c.EndOffsets(lasting.topic(), 1); err != nil || ends[0] > 0 {
			return err
		}
		return errors.Join(lasting.fillMany(8), lasting.fillMany(8))
	})
}

// spreadAcks is the load of the workload ack, sent to the partitions in turn.
func (e *Env) spreadAcks(topic string, partitions int, beside func(start time.Time) error) (*stats.Samples, error) {
	c, err := e.Broker.Dial()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	batch := raw.AppendBatch(nil, raw.Batch{Records: 1, ValueSize: ackRecord, Timestamp: time.Now().UnixMilli(), Seed: 1})
	var requests [][]byte
	for _, p := range sequence(partitions) {
		requests = append(requests, raw.ProduceRequest(topic, []int32{p}, batch))
	}
	loop := e.ackLoop(c)
	loop.Cycle = raw.NewCycle(64, requests...)
	res, err := e.openLoop(loop, beside)
	return res.Latency, err
}

// inBursts calls burst every two seconds, and returns at end.
func inBursts(end time.Time, burst func() error) error {
	for next := time.Now(); time.Now().Before(end); {
		if err := burst(); err != nil {
			return err
		}
		next = next.Add(burstEvery)
		time.Sleep(min(time.Until(next), time.Until(end)))
	}
	return nil
}

// otherWriter is a program that writes a file without syncing it, and deletes it when it writes the next.
func otherWriter(e *Env) (func(time.Time) error, error) {
	file := filepath.Join(e.Dir, e.Name)
	return func(end time.Time) error {
		return errors.Join(inBursts(end, func() error { return disk.WriteUnsynced(file, burstMB) }), os.Remove(file))
	}, nil
}

func unsynced() map[string]string {
	return map[string]string{"flush.messages": strconv.FormatInt(math.MaxInt64, 10)}
}

// unsyncedTopic takes the same bursts as otherWriter, in a topic that the broker does not sync.
func unsyncedTopic(e *Env) (func(time.Time) error, error) {
	err := e.Broker.Do(func(c *raw.Conn) error { return c.CreateTopic(e.topic(), largePerQuest, unsynced()) })
	return func(end time.Time) error {
		return inBursts(end, func() error { return e.fillLarge(largePerQuest, burstMB*1e6) })
	}, err
}

// compaction cleans a log with three records for each key, about as large as gregor can clean in the window.
func compaction(e *Env) (func(time.Time) error, error) {
	const keysPerSecond = 400_000
	if _, err := e.fillKeys(int(e.Window.Seconds() * keysPerSecond)); err != nil {
		return nil, err
	}
	_, newest, err := e.segments()
	return func(end time.Time) error {
		err := e.Broker.Do(func(c *raw.Conn) error { return c.SetTopicConfig(e.topic(), "cleanup.policy", "compact") })
		for err == nil && time.Now().Before(end) && e.cleanBelow() < newest {
			time.Sleep(busyPoll)
		}
		return err
	}, err
}

// logMove moves a partition of 400 MB to the other log directory, every two seconds or as soon as the last move has
// ended.
func logMove(e *Env) (func(time.Time) error, error) {
	err := e.Broker.Do(func(c *raw.Conn) error {
		return c.CreateTopic(e.topic(), 1, map[string]string{"file.delete.delay.ms": "100"})
	})
	if err == nil {
		err = e.fillLarge(1, burstMB*1e6)
	}
	return func(end time.Time) error { return inBursts(end, e.moveLog) }, err
}

func (e *Env) moveLog() error {
	dirs := e.Broker.LogDirs()
	to := dirs[0]
	if strings.HasPrefix(e.Broker.Segment(e.topic(), 0), to+string(filepath.Separator)) {
		to = dirs[1]
	}
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.SetVersion(1)
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{
		Dir: to, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: e.topic(), Partitions: []int32{0}}},
	}}
	err := e.Broker.Do(func(c *raw.Conn) error {
		resp, err := c.Do(req)
		if err != nil {
			return err
		}
		for _, t := range resp.(*kmsg.AlterReplicaLogDirsResponse).Topics {
			for _, p := range t.Partitions {
				err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("move of %s to %s: %w", e.topic(), to, err)
	}
	for start := time.Now(); time.Since(start) < time.Minute; time.Sleep(busyPoll) {
		if _, err := os.Stat(filepath.Join(to, e.topic()+"-0")); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%s has not arrived in %s after a minute", e.topic(), to)
}
