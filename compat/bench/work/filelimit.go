package work

import (
	"fmt"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

const openFiles = 4096

// fileLimit measures a broker with far more partitions than it may open files: 10,000, and then 100,000 unless the run
// is quick.
func fileLimit(e *Env) (Values, error) {
	e.Kind = e.Kind.WithFileLimit(openFiles)
	return e.OnBroker(func(b *target.Broker) (Values, error) {
		if err := b.Start(); err != nil {
			return nil, err
		}
		v := Values{}
		if err := e.growTo(0, 10, v); err != nil || e.Quick {
			return v, err
		}
		if err := e.growTo(10, 100, v); err != nil {
			return v, err
		}
		for _, figure := range []string{"rss", "clean", "killed"} {
			v["file-limit/"+figure+"-growth"] = v["file-limit-100000/"+figure] / v["file-limit-10000/"+figure]
		}
		return v, nil
	})
}

// growTo adds topics of 1,000 partitions, each partition with one record, and then restarts the broker twice.
func (e *Env) growTo(from, topics int, v Values) error {
	b, name := e.Broker, fmt.Sprint("file-limit-", topics*many)
	start := time.Now()
	for i := from; i < topics; i++ {
		topic := e.sub(fmt.Sprint(i))
		if err := b.Do(func(c *raw.Conn) error { return c.CreateTopic(topic.topic(), many, nil) }); err != nil {
			return fmt.Errorf("with %d partitions: %w", i*many, err)
		}
		if err := topic.fillMany(1); err != nil {
			return err
		}
	}
	v[name+"/create"] = milliseconds(time.Since(start)) / float64((topics-from)*many)
	if err := e.restart(topics, name+"/killed", func() error { b.Kill(); return nil }, v); err != nil {
		return err
	}
	return e.restart(topics, name+"/clean", b.Stop, v)
}

// restart times a start until every partition reports its record, and notes the most memory seen before or after.
func (e *Env) restart(topics int, key string, stop func() error, v Values) error {
	noteMemory := func() error {
		rss, err := target.RSS(e.Broker.PID())
		key := fmt.Sprintf("file-limit-%d/rss", topics*many)
		v[key] = max(v[key], float64(rss)/1e6)
		return err
	}
	if err := noteMemory(); err != nil {
		return err
	}
	if err := stop(); err != nil {
		return err
	}
	ready := 0
	took, err := timedStart(e.Broker, func(c *raw.Conn) error {
		for ; ready < topics; ready++ {
			topic := e.sub(fmt.Sprint(ready)).topic()
			ends, err := c.EndOffsets(topic, many)
			if err != nil {
				return err
			}
			for p, end := range ends {
				if end != 1 {
					return fmt.Errorf("%s-%d ends at %d after one record", topic, p, end)
				}
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	v[key] = milliseconds(took)
	return noteMemory()
}
