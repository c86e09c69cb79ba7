package work

import (
	"fmt"
	"time"

	"gregor/compat/bench/raw"
)

// manyProducers is the load of ack-6 from 2,000 idempotent producers, each with a connection and a record a second.
func manyProducers(e *Env) (Values, error) {
	const name, producers = "producers-2000", ackRate
	return e.withTopic(e.topic(), producePartitions, func(control *raw.Conn) (Values, error) {
		conns, ids := make([]*raw.Conn, producers), make([]int64, producers)
		for i := range conns {
			var err error
			if conns[i], err = e.Broker.Dial(); err != nil {
				return nil, err
			}
			defer conns[i].Close()
			if ids[i], err = conns[i].ProducerID(); err != nil {
				return nil, err
			}
		}
		loop := e.ackLoop(conns[0])
		loop.Others = conns[1:]
		records := loop.Warm + loop.Count
		loop.Cycle = idempotentRequests(e.topic(), ids, records)
		res, err := e.openLoop(loop, nil)
		if err != nil {
			return nil, err
		}
		v := quantiles(name, res.Latency)
		v[name+"/cpu"] = 1000 * milliseconds(e.used.Broker) / float64(e.used.Count)
		if res.Missing > 0 {
			return v, nil
		}
		return v, requireRecords(control, e.topic(), int64(records))
	})
}

// idempotentRequests returns requests of one record, from the producers in turn. Each producer has one partition.
func idempotentRequests(topic string, ids []int64, count int) *raw.Cycle {
	batch := raw.AppendBatch(nil, raw.Batch{Records: 1, ValueSize: ackRecord, Timestamp: time.Now().UnixMilli()})
	requests := make([][]byte, count)
	for i := range requests {
		producer := i % len(ids)
		raw.SetProducer(batch, ids[producer], int32(i/len(ids)))
		requests[i] = raw.ProduceRequest(topic, []int32{int32(producer % producePartitions)}, batch)
	}
	return raw.NewCycle(1, requests...)
}

// requireRecords makes sure that no batch was taken for a duplicate, which a broker acknowledges without a write.
func requireRecords(c *raw.Conn, topic string, want int64) error {
	ends, err := c.EndOffsets(topic, producePartitions)
	if err != nil {
		return err
	}
	var stored int64
	for _, end := range ends {
		stored += end
	}
	if stored != want {
		return fmt.Errorf("topic %s has %d records after %d acknowledgements", topic, stored, want)
	}
	return nil
}
