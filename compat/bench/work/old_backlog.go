package work

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"gregor/compat/bench/internal/disk"
	"gregor/compat/bench/raw"
)

// backlogAge exceeds the minute after which gregor verifies the records that it sends.
const backlogAge = 65 * time.Second

// agedBatchRecords is the number of records in a batch, which costs a fetch nothing.
const agedBatchRecords = 16

// agedTopic is a topic of one partition, with batches of one size.
type agedTopic struct {
	env        *Env
	name       string // of its rows
	batchBytes int
	bytes      int
}

// oldBacklog reads two topics from the page cache, while their records are fresh and again when they are old.
func oldBacklog(e *Env) (Values, error) {
	bytes := fetchBytes
	if e.Quick {
		bytes /= 4
	}
	small := agedTopic{env: e.sub("16k"), name: "old-backlog-16k", batchBytes: 16 << 10, bytes: bytes}
	large := agedTopic{env: e.sub("1m"), name: "old-backlog-1m", batchBytes: 1 << 20, bytes: bytes}
	return e.withTopic(small.env.topic(), 1, func(*raw.Conn) (Values, error) {
		return e.withTopic(large.env.topic(), 1, func(*raw.Conn) (Values, error) {
			return e.readAtBothAges(small, large)
		})
	})
}

func (e *Env) readAtBothAges(topics ...agedTopic) (Values, error) {
	v := Values{}
	for _, t := range topics {
		if err := t.fill(); err != nil {
			return nil, fmt.Errorf("fill: %w", err)
		}
		if err := e.Settle(); err != nil {
			return nil, err
		}
		u, err := t.read()
		if err != nil {
			return nil, err
		}
		v[t.name+"/fresh-cpu"] = perGB(u.Broker, u.Count)
	}
	if err := age(topics); err != nil {
		return nil, err
	}
	for _, t := range topics {
		u, err := t.read()
		if err != nil {
			return nil, err
		}
		v[t.name+"/gb"] = perSecond(u.Count, u.Wall) / 1e9
		v[t.name+"/cpu"] = perGB(u.Broker, u.Count)
		e.used = u
	}
	return v, nil
}

// age waits until the records are old. It reads their files meanwhile, because some machines evict idle pages within a
// minute, and the fetch would then measure the disk.
func age(topics []agedTopic) error {
	const steps = 6
	for range steps {
		time.Sleep(backlogAge / steps)
		for _, t := range topics {
			if err := disk.Read([]string{t.env.Broker.Segment(t.env.topic(), 0)}, int64(t.bytes)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t agedTopic) fill() error {
	batch, err := raw.AppendBatchOfSize(nil, t.batchBytes, agedBatchRecords, time.Now().UnixMilli(), 1)
	if err != nil {
		return err
	}
	return fill(t.env.Broker.Addr, raw.ProduceRequest(t.env.topic(), sequence(1), batch), 1, t.bytes/t.batchBytes)
}

// read fetches the topic only once, because a second pass would profit from the check of the first.
func (t agedTopic) read() (Usage, error) {
	c, err := t.env.Broker.Dial()
	if err != nil {
		return Usage{}, err
	}
	defer c.Close()
	r := raw.Reader{
		Conn: c, Topic: t.env.topic(), Partitions: sequence(1), End: int64(t.bytes / t.batchBytes * agedBatchRecords),
		BatchSize: t.batchBytes, BatchCount: agedBatchRecords, MaxBytes: fetchAtOnce, Ahead: fetchAhead,
		Bytes: new(atomic.Int64),
	}
	from, err := t.env.snapshot()
	if err != nil {
		return Usage{}, err
	}
	readErr := r.RunOnce()
	u, err := t.env.usage(from, int64(t.bytes))
	return u, errors.Join(readErr, err)
}
