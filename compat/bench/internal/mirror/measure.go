package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/stats"
	"gregor/compat/bench/target"
)

// sample is the state of a copy at one time.
type sample struct {
	at             time.Time
	bytes          int64
	cpu, brokerCPU time.Duration
}

// measureBacklog leaves out the first half, in which a JVM compiles and a broker creates its files.
func (t *trial) measureBacklog(total int64) error {
	deadline := time.Now().Add(t.limit)
	from, err := t.awaitBytes(total/2, deadline)
	if err != nil {
		return err
	}
	to, err := t.awaitBytes(total, deadline)
	if err != nil {
		return err
	}
	bytes := float64(to.bytes - from.bytes)
	if bytes == 0 {
		return errors.New("the copy was too short to measure; raise -scale")
	}
	t.rate = bytes / to.at.Sub(from.at).Seconds()
	t.record("mb", t.rate/1e6)
	t.record("cpu", (to.cpu-from.cpu).Seconds()/bytes*1e9)
	t.record("broker-cpu", (to.brokerCPU-from.brokerCPU).Seconds()/bytes*1e9)
	t.record("rss", float64(t.peakRSS)/1e6)
	t.record("broker-rss", float64(t.brokerPeakRSS)/1e6)
	return nil
}

func (t *trial) awaitBytes(want int64, deadline time.Time) (sample, error) {
	// Asking for the ends of many partitions costs the broker CPU, which is counted.
	pause := 20*time.Millisecond + time.Duration(t.partitions)*20*time.Microsecond
	for ; ; time.Sleep(pause) {
		s, err := t.sample()
		if err != nil || s.bytes >= want {
			return s, err
		}
		if s.at.After(deadline) {
			return s, fmt.Errorf("only %d MB were copied within %v", s.bytes/1e6, t.limit)
		}
	}
}

// sample also updates the peaks of memory.
func (t *trial) sample() (s sample, err error) {
	err = t.destination.Do(func(c *raw.Conn) error {
		ends, _ := c.EndOffsets(bulkTopic, t.partitions) // fails until the topic has been created
		for _, end := range ends {
			s.bytes += end * valueBytes
		}
		return nil
	})
	s.at = time.Now()
	var memory int64
	for _, p := range t.processes[1:] {
		cpu, cpuErr := target.CPU(p.PID())
		rss, rssErr := target.RSS(p.PID())
		s.cpu, memory, err = s.cpu+cpu, memory+rss, cmp.Or(err, cpuErr, rssErr)
		if p == t.destination {
			s.brokerCPU, t.brokerPeakRSS = cpu, max(t.brokerPeakRSS, rss)
		}
	}
	t.peakRSS = max(t.peakRSS, memory)
	return s, err
}

// measureLag sends probes beside a steady load. The lag of a probe is the time from the source's acknowledgement until
// a consumer of the copy has it.
func (t *trial) measureLag(ctx context.Context) error {
	const interval, warmUp = 10 * time.Millisecond, time.Second
	if err := t.Settle(); err != nil {
		return err
	}
	probes := int((warmUp + t.Window) / interval)
	acknowledged, arrived := make([]time.Time, probes), make([]time.Time, probes)
	var loadErr, probeErr error
	var running sync.WaitGroup
	began := time.Now()
	running.Go(func() {
		perSecond := cmp.Or(t.Rate*1e6, t.rate/2) / batchBytes
		batches := int(perSecond * (warmUp + t.Window).Seconds())
		loadErr = t.produce(batches, time.Duration(float64(time.Second)/perSecond))
		t.record("load", float64(batches)*batchBytes/1e6/time.Since(began).Seconds())
	})
	running.Go(func() {
		probe := raw.AppendBatch(nil, raw.Batch{Records: 1, ValueSize: 100, Timestamp: began.UnixMilli()})
		probeErr = t.source.Do(func(c *raw.Conn) (err error) {
			for i := 0; i < probes && err == nil; i++ {
				time.Sleep(time.Until(began.Add(time.Duration(i) * interval)))
				err = send(c, probeTopic, []int32{0}, probe)
				acknowledged[i] = time.Now()
			}
			return err
		})
	})
	err := t.readProbes(ctx, arrived)
	running.Wait()
	lag := stats.NewSamples(probes)
	for i := int(warmUp / interval); i < probes; i++ {
		lag.Add(max(arrived[i].Sub(acknowledged[i]), 0))
	}
	t.record("p50", lag.Quantile(0.5).Seconds()*1e3)
	t.record("p99", lag.Quantile(0.99).Seconds()*1e3)
	return errors.Join(loadErr, probeErr, err)
}

func (t *trial) readProbes(ctx context.Context, arrived []time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, t.Window+t.limit)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(t.destination.Addr), kgo.ConsumeTopics(probeTopic))
	if err != nil {
		return err
	}
	defer client.Close()
	for read := 0; read < len(arrived); {
		fetches := client.PollRecords(ctx, len(arrived)-read)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%d of %d probes have arrived: %w", read, len(arrived), err)
		}
		for range fetches.NumRecords() {
			arrived[read] = time.Now()
			read++
		}
	}
	return nil
}
