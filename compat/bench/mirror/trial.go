package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/stats"
	"gregor/compat/bench/target"
)

const (
	bulkTopic, probeTopic = "bench-bulk", "bench-probe"

	valueBytes, batchRecords = 1000, 64
	batchBytes               = valueBytes * batchRecords
)

// trial measures one copier with one partition count.
type trial struct {
	*benchmark
	partitions int

	source, destination *target.Broker
	// processes are all that run, in this order: the source, the destination and possibly MirrorMaker.
	processes []*target.Broker

	rate, reachedLoad        float64 // bytes of values in a second
	cpuPerGB, brokerCPUPerGB float64
	peakRSS, brokerPeakRSS   int64
	lag                      *stats.Samples
}

func (t *trial) run(ctx context.Context, copier string) (err error) {
	start, ok := map[string]func(context.Context) error{"gregor": t.createLink, "mirrormaker": t.startMirrorMaker}[copier]
	if !ok {
		return errors.New("-copiers takes gregor and mirrormaker")
	}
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
	if t.source, err = t.startBroker(ctx, t.sourceDir, "source", noSync); err != nil {
		return err
	}
	if t.destination, err = t.startBroker(ctx, t.dir, "destination"); err != nil {
		return err
	}
	if err := t.source.Do(t.createTopics); err != nil {
		return err
	}
	batches := t.megabytes * 1e6 / batchBytes
	if err := errors.Join(t.produce(batches, 0), target.Settle(t.dir)); err != nil {
		return err
	}
	if err := start(ctx); err != nil {
		return err
	}
	if err := t.measureBacklog(int64(batches) * batchBytes); err != nil {
		return err
	}
	return t.measureLag(ctx)
}

func (t *trial) prepare(ctx context.Context, dir string, kind *target.Kind) (*target.Broker, error) {
	p, err := kind.Until(ctx).New(ctx, filepath.Join(dir, kind.Name), false)
	if err == nil {
		t.processes = append(t.processes, p)
	}
	return p, err
}

func (t *trial) startBroker(ctx context.Context, dir, name string, settings ...string) (*target.Broker, error) {
	b, err := t.prepare(ctx, dir, target.Gregor(name, t.gregor, settings))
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
	file := filepath.Join(t.dir, "source.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+t.source.Addr), 0o600); err != nil {
		return err
	}
	out, err := exec.CommandContext(ctx, t.gregor, "mirror", "create", "bench", "--source", file, "--topics", "bench-.*",
		"-b", t.destination.Addr, "--timeout", t.limit.String()).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// startMirrorMaker turns off all work but the copy of records, and raises the sizes that limit its rate.
func (t *trial) startMirrorMaker(ctx context.Context) error {
	lib, err := target.FetchMirrorMaker(ctx, t.cache, mirrorMakerVersion)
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
	p, err := t.prepare(ctx, t.dir, target.MirrorMaker(lib, settings))
	if err == nil {
		_, err = p.Exec()
	}
	return err
}
