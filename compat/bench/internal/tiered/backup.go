package tiered

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
	"gregor/compat/internal/seaweed"
)

const (
	wideTopic, widePartitions        = "wide", 1000
	wideBatchBytes, wideBatchRecords = 16 << 10, 16
)

// createWideTopic returns requests that write one batch to each of its partitions in turn.
func createWideTopic(c *raw.Conn) (*raw.Cycle, error) {
	requests := make([][]byte, widePartitions)
	for i := range requests {
		batch, err := raw.AppendBatchOfSize(nil, wideBatchBytes, wideBatchRecords, time.Now().UnixMilli(), uint64(i+1))
		if err != nil {
			return nil, err
		}
		requests[i] = raw.ProduceRequest(wideTopic, []int32{int32(i)}, batch)
	}
	return raw.NewCycle(1, requests...), c.CreateTopic(wideTopic, widePartitions, nil)
}

func (b *benchmark) backUpToStore() (work.Values, error) {
	return b.compareBackup(seaweed.URL(b.store.Addr, "backup"))
}

func (b *benchmark) backUpToSink() (work.Values, error) {
	options, stop, err := b.startSink(b.Kind.Context())
	if err != nil {
		return nil, err
	}
	defer stop()
	return b.compareBackup("s3://" + seaweed.Bucket + "/backup?" + options)
}

// compareBackup puts a steady load on a broker with a backup, and on one without a bucket.
func (b *benchmark) compareBackup(url string) (work.Values, error) {
	ctx := b.Kind.Context()
	var age time.Duration
	values, err := b.compare(func(backedUp bool) (figures []float64, err error) {
		var settings []string
		if backedUp {
			settings = []string{"gregor.remote.url=" + url}
		}
		err = b.withSettings(settings, func(broker *target.Broker, c *raw.Conn) (err error) {
			if backedUp {
				if err := b.awaitFirstMoment(ctx, broker); err != nil {
					return err
				}
			}
			w := watcher{benchmark: b, broker: broker}
			figures, err = w.underLoad(ctx, c)
			if backedUp {
				age = w.age
			}
			return err
		})
		return figures, err
	}, "p50", "p99", "cpu", "memory")
	if err == nil {
		values[b.name+"/age"] = age.Seconds()
	}
	return values, err
}

// awaitFirstMoment keeps the records out of the moment that the broker compares with a listing. A sink lists none.
func (b *benchmark) awaitFirstMoment(ctx context.Context, broker *target.Broker) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
		if _, known := b.newestMoment(ctx, broker); known {
			return nil
		}
	}
	return fmt.Errorf("waiting for the first backup: %w", ctx.Err())
}

// watcher finds the highest memory and backup age of a broker.
type watcher struct {
	*benchmark
	broker *target.Broker
	memory int64
	age    time.Duration
}

func (w *watcher) underLoad(ctx context.Context, c *raw.Conn) ([]float64, error) {
	requests, err := createWideTopic(c)
	if err := errors.Join(err, target.Settle(w.Dir)); err != nil {
		return nil, err
	}
	interval := time.Duration(wideBatchBytes / (w.load * 1e6) * float64(time.Second))
	loop := raw.OpenLoop{
		Conn: c, Cycle: requests, Interval: interval, Patience: time.Minute, Check: checkProduce,
		Warm:  int(5 * time.Second / interval), // the first upload has less to do
		Count: int(cmp.Or(w.Duration, 20*time.Second) / interval),
	}
	watching, stop := context.WithCancel(ctx)
	watched := make(chan error)
	go func() { watched <- w.watch(watching) }()
	var result raw.Result
	cpu, err := cpuPerGB(w.broker.PID(), int64(loop.Warm+loop.Count)*wideBatchBytes, func() (err error) {
		result, err = loop.Run(time.Now())
		return err
	})
	stop()
	if err := errors.Join(err, <-watched); err != nil {
		return nil, err
	}
	millis := func(q float64) float64 { return result.Latency.Quantile(q).Seconds() * 1e3 }
	return []float64{millis(0.5), millis(0.99), cpu, float64(w.memory) / 1e6}, nil
}

// watch counts a moment as the newest until it has seen the next, so the age is up to a second too high.
func (w *watcher) watch(ctx context.Context) error {
	newest := time.Now()
	for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
		memory, err := target.AnonymousRSS(w.broker.PID())
		if err != nil {
			return err
		}
		w.memory = max(w.memory, memory)
		next, known := w.newestMoment(ctx, w.broker)
		w.age = max(w.age, time.Since(newest))
		if known {
			newest = next
		}
	}
	return nil
}

func (b *benchmark) newestMoment(ctx context.Context, broker *target.Broker) (newest time.Time, known bool) {
	// The command also fails when it prints a status with a problem.
	output, _ := exec.CommandContext(ctx, b.Kind.Binary, "backup", "status", "--format=json", "-b", broker.Addr).Output()
	var status struct{ Newest time.Time }
	err := json.Unmarshal(output, &status)
	return status.Newest, err == nil && !status.Newest.IsZero()
}
