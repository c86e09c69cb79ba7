package tiered

import (
	"errors"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
)

func (b *benchmark) compareTopRates() (work.Values, error) {
	return b.compareProducers(b.topRate, "mb", "cpu")
}

func (b *benchmark) compareLatencies() (work.Values, error) {
	return b.compareProducers(b.latency, "p50", "p99")
}

// compareProducers writes to a tiered and to an ordinary topic in turn. No copy runs into the next turn.
func (b *benchmark) compareProducers(
	measure func(*target.Broker, *topic) ([]float64, error), figures ...string,
) (values work.Values, err error) {
	err = b.withBroker(b.store.Addr, "write", func(broker *target.Broker, c *raw.Conn) (err error) {
		topics := map[bool]*topic{}
		for _, tiered := range []bool{false, true} {
			if topics[tiered], err = newTopic(c, tiered); err != nil {
				return err
			}
			// Each turn then closes a segment with its first batch.
			if err := topics[tiered].write(segmentBatches); err != nil {
				return err
			}
		}
		side := func(tiered bool) ([]float64, error) { return measure(broker, topics[tiered]) }
		values, err = b.compare(side, figures...)
		return err
	})
	return values, err
}

func (b *benchmark) topRate(broker *target.Broker, t *topic) ([]float64, error) {
	batches := int64(b.Scaled(4)) * segmentBatches
	var rate float64
	cpu, err := cpuPerGB(broker.PID(), batches*batchBytes, func() error {
		began := time.Now()
		err := t.write(batches)
		rate = megabytesPerSecond(batches*batchBytes, began)
		return errors.Join(err, t.awaitDeletion())
	})
	return []float64{rate, cpu}, errors.Join(err, target.Settle(b.Dir))
}

func (b *benchmark) latency(_ *target.Broker, t *topic) ([]float64, error) {
	loop := raw.OpenLoop{
		Conn: t.conn, Cycle: t.requests, Count: 2 * segmentBatches, Patience: time.Minute, Check: checkProduce,
		Interval: time.Duration(batchBytes / (b.load * 1e6) * float64(time.Second)),
	}
	result, err := loop.Run(time.Now())
	if err != nil {
		return nil, err
	}
	t.batches += int64(loop.Count)
	millis := func(q float64) float64 { return result.Latency.Quantile(q).Seconds() * 1e3 }
	return []float64{millis(0.5), millis(0.99)}, errors.Join(t.awaitDeletion(), target.Settle(b.Dir))
}
