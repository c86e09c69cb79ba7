package mirror

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

const (
	bulkTopic, probeTopic = "bench-bulk", "bench-probe"

	valueBytes, batchRecords = 1000, 64
	batchBytes               = valueBytes * batchRecords

	mirrorMakerVersion = "4.3.1"
)

// Workloads returns a workload for each copier and partition count.
func Workloads() (all []work.Workload) {
	add := func(name string, partitions int, start func(*trial, context.Context) error) {
		name = fmt.Sprint(name, "-", partitions)
		run := func(e *work.Env) (work.Values, error) {
			t := &trial{Env: e, name: name, partitions: partitions, values: work.Values{}}
			t.limit = time.Duration(max(e.Scaled(2), 2)) * time.Minute
			return t.values, t.run(e.Kind.Context(), start)
		}
		all = append(all, work.Workload{Name: name, Stage: work.Start, Alone: true, Run: run})
	}
	for _, partitions := range []int{6, 1000, 10000} {
		add("mirror", partitions, (*trial).createLink)
		add("mirrormaker", partitions, (*trial).startMirrorMaker)
	}
	return all
}

// trial measures one copier with one partition count.
type trial struct {
	*work.Env
	name       string
	partitions int
	limit      time.Duration // of the wait for a copy

	source, destination *target.Broker
	// processes are all that run, in this order: the source, the destination and possibly MirrorMaker.
	processes []*target.Broker

	rate                   float64 // bytes of values in a second
	peakRSS, brokerPeakRSS int64
	values                 work.Values
}

func (t *trial) record(figure string, value float64) { t.values[t.name+"/"+figure] = value }

func (t *trial) run(ctx context.Context, start func(*trial, context.Context) error) (err error) {
	defer func() {
		for _, p := range t.processes {
			if err != nil {
				fmt.Fprintf(os.Stderr, "%.3000s", p.Grep("ERROR", "Exception"))
			}
			err = errors.Join(err, p.Remove())
		}
	}()
	// Like Kafka, the source does not sync.
	const noSync = "log.flush.interval.messages=9223372036854775807"
	if t.source, err = t.startBroker(filepath.Join(t.PeerDir, "source"), noSync); err != nil {
		return err
	}
	if t.destination, err = t.startBroker(filepath.Join(t.Dir, "destination")); err != nil {
		return err
	}
	if err := t.source.Do(t.createTopics); err != nil {
		return err
	}
	batches := t.Scaled(3000) * 1e6 / batchBytes
	if err := errors.Join(t.produce(batches, 0), t.Settle()); err != nil {
		return err
	}
	if err := start(t, ctx); err != nil {
		return err
	}
	if err := t.measureBacklog(int64(batches) * batchBytes); err != nil {
		return err
	}
	return t.measureLag(ctx)
}

func (t *trial) prepare(dir string, kind *target.Kind) (*target.Broker, error) {
	p, err := kind.New(kind.Context(), dir, false)
	if err == nil {
		t.processes = append(t.processes, p)
	}
	return p, err
}

func (t *trial) startBroker(dir string, settings ...string) (*target.Broker, error) {
	b, err := t.prepare(dir, t.Kind.With(settings...))
	if err != nil {
		return nil, err
	}
	return b, b.Start()
}

func (t *trial) createTopics(c *raw.Conn) error {
	return errors.Join(c.CreateTopic(bulkTopic, t.partitions, nil), c.CreateTopic(probeTopic, 1, nil))
}

// produce writes batches to the source's partitions in turn. One is due after each interval.
func (t *trial) produce(batches int, interval time.Duration) error {
	const perRequest = 4
	batch := raw.AppendBatch(nil, raw.Batch{Records: batchRecords, ValueSize: valueBytes, Timestamp: time.Now().UnixMilli()})
	return t.source.Do(func(c *raw.Conn) error {
		for began, sent := time.Now(), 0; sent < batches; {
			time.Sleep(time.Until(began.Add(time.Duration(sent) * interval)))
			partitions := make([]int32, min(perRequest, t.partitions, batches-sent))
			for i := range partitions {
				partitions[i] = int32(sent % t.partitions)
				sent++
			}
			if err := send(c, bulkTopic, partitions, batch); err != nil {
				return err
			}
		}
		return nil
	})
}

func send(c *raw.Conn, topic string, partitions []int32, batch []byte) error {
	if err := c.Write(raw.ProduceRequest(topic, partitions, batch)); err != nil {
		return err
	}
	frame, err := c.ReadFrame()
	if err != nil {
		return err
	}
	return raw.CheckProduce(frame, len(partitions))
}

func (t *trial) createLink(ctx context.Context) error {
	file := filepath.Join(t.Dir, "source.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+t.source.Addr), 0o600); err != nil {
		return err
	}
	out, err := exec.CommandContext(ctx, t.Kind.Binary, "mirror", "create", "bench", "--source", file,
		"--topics", "bench-.*", "-b", t.destination.Addr, "--timeout", t.limit.String()).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// startMirrorMaker turns off all work but the copy of records, and raises the sizes that limit its rate.
func (t *trial) startMirrorMaker(ctx context.Context) error {
	lib, err := target.FetchMirrorMaker(ctx, t.Cache, mirrorMakerVersion)
	if err = errors.Join(err, t.destination.Do(t.createTopics)); err != nil {
		return err
	}
	settings := []string{
		"clusters=a,b", "a.bootstrap.servers=" + t.source.Addr, "b.bootstrap.servers=" + t.destination.Addr,
		"a->b.enabled=true", "a->b.topics=bench-.*", "tasks.max=2", "b.plugin.discovery=service_load",
		"replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
		"emit.heartbeats.enabled=false", "emit.checkpoints.enabled=false", "sync.topic.acls.enabled=false",
		"sync.topic.configs.enabled=false", "b.producer.batch.size=262144", "b.producer.buffer.memory=134217728",
		"b.producer.max.request.size=8388608", "b.producer.send.buffer.bytes=-1", "a.consumer.receive.buffer.bytes=-1",
		"a.consumer.max.poll.records=5000", "replication.factor=1",
	}
	for _, topic := range []string{
		"checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage",
	} {
		settings = append(settings, topic+".replication.factor=1")
	}
	p, err := t.prepare(filepath.Join(t.Dir, "mirrormaker"), target.MirrorMaker(lib, settings).Until(ctx))
	if err == nil {
		_, err = p.Exec()
	}
	return err
}
