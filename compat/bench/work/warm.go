package work

import (
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"gregor/compat/bench/raw"
)

const (
	warmSlice = 2 * time.Second
	warmGain  = 1.03 // a rate that grows by less is steady
)

// WarmUp loads a broker on a JVM until its rate is steady: with small requests and a consumer for at most WarmLimit,
// and, if bulk is set, with large ones for at most half of that. Other brokers need no warm-up.
func (e *Env) WarmUp(bulk bool) error {
	if !e.Kind.JVM() || e.WarmLimit <= 0 {
		return nil
	}
	if err := e.warmWith("small", e.WarmLimit, (*Env).smallRequests); err != nil || !bulk {
		return err
	}
	return e.warmWith("large", e.WarmLimit/2, func(e *Env) (Usage, error) {
		if e.Kind.TLS() {
			return e.floodLarge()
		}
		return e.saturate(e.topic(), 1024)
	})
}

// warmWith repeats a load, each time on a new topic so that the disk does not fill.
func (e *Env) warmWith(name string, limit time.Duration, load func(*Env) (Usage, error)) error {
	var rates []float64
	start := time.Now()
	for !settled(rates, 3) && time.Since(start) < limit {
		slice := e.sub(fmt.Sprint("warm-", name, len(rates)))
		slice.Warm, slice.Window, slice.WarmLimit, slice.Perf = 0, warmSlice, 0, ""
		_, err := slice.withTopic(slice.topic(), largePerQuest, func(*raw.Conn) (Values, error) {
			u, err := load(slice)
			rates = append(rates, perSecond(u.Count, u.Wall))
			return nil, err
		})
		if err != nil {
			return fmt.Errorf("warm-up: %w", err)
		}
	}
	outcome := "steady"
	if !settled(rates, 3) {
		outcome = "not steady yet (see -warm)"
	}
	fmt.Fprintf(os.Stderr, "warm-up of %s with %s requests: %s after %v, per second: %.0f\n",
		e.Kind.Name, name, outcome, time.Since(start).Round(time.Second), rates)
	return nil
}

// settled reports whether none of the last n rates is clearly above the best of those before them.
func settled(rates []float64, n int) bool {
	earlier := len(rates) - n
	return earlier > 0 && slices.Max(rates[earlier:]) <= warmGain*slices.Max(rates[:earlier])
}

func (e *Env) smallRequests() (Usage, error) {
	consumer, err := e.Broker.Dial()
	if err != nil {
		return Usage{}, err
	}
	defer consumer.Close()
	var bytes atomic.Int64
	return e.flood(e.smallCycles(1024), 1, func(stop *atomic.Bool) error { return follow(consumer, e.topic(), stop, &bytes) })
}

// warmLonger extends the warm-up of a running load on a JVM while its rate still rises, since each workload uses code
// of its own. The bound is short because a bulk load fills the disk meanwhile.
func (e *Env) warmLonger(count *atomic.Int64) {
	if !e.Kind.JVM() || e.WarmLimit <= 0 {
		return
	}
	var rates []float64
	for len(rates) < 5 && !settled(rates, 1) {
		before, start := count.Load(), time.Now()
		time.Sleep(e.Warm / 2)
		rates = append(rates, perSecond(count.Load()-before, time.Since(start)))
	}
}
