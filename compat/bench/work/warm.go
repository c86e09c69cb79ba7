package work

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

const (
	warmSlice = 2 * time.Second
	warmGain  = 1.03 // a rate that grows by less is steady
	// warmCompiling is the share of one processor below which a JVM has compiled what the load uses.
	warmCompiling = 0.1
)

// WarmUp loads a broker on a JVM until it is steady: with small requests and a consumer for at most WarmLimit, and, if
// bulk is set, with large ones for at most half of that. A cluster gets the load of replication-ack, and a TLS listener
// only large requests. Other brokers need no warm-up.
func (e *Env) WarmUp(bulk bool) error {
	if !e.Kind.JVM() || e.WarmLimit <= 0 {
		return nil
	}
	defer e.AwaitDeletion()
	if e.Cluster != nil {
		return e.withReplicatedTopic(e.topic(), nil, func() error {
			return e.warmWith("replicated", e.WarmLimit, func(slice *Env) (Usage, error) {
				slice.Name, slice.Settler = e.Name, nil
				_, err := slice.pacedAcks("", ackRate)
				// The rate is fixed, so what rises is the number of records for a second of CPU.
				return Usage{Count: slice.used.Count, Wall: slice.used.Broker}, err
			})
		})
	}
	if e.Kind.TLS() {
		return e.warmWith("large", e.WarmLimit, onNewTopic((*Env).floodLarge))
	}
	if err := e.warmWith("small", e.WarmLimit, onNewTopic((*Env).smallRequests)); err != nil || !bulk {
		return err
	}
	return e.warmWith("large", e.WarmLimit/2, onNewTopic(func(e *Env) (Usage, error) {
		return e.saturate(e.topic(), 1024)
	}))
}

// Rehearse repeats a Cold workload on a JVM until its compilers are nearly idle, for at most half of WarmLimit.
func (e *Env) Rehearse(w Workload) error {
	if !w.Cold || !e.Kind.JVM() || e.WarmLimit <= 0 {
		return nil
	}
	for n, start := 0, time.Now(); time.Since(start) < e.WarmLimit/2; n++ {
		run := e.sub(fmt.Sprint("warm", n))
		run.Window, run.Perf, run.Recorder = 2*e.Window, "", nil
		compiled := e.compilerCPU()
		if _, err := w.Run(run); err != nil {
			return fmt.Errorf("warm-up: %w", err)
		}
		run.AwaitDeletion()
		if (e.compilerCPU() - compiled).Seconds() < warmCompiling*(run.Warm+run.Window).Seconds() {
			return e.Settle()
		}
	}
	e.doubt("The JVM was still compiling after its warm-up with this workload (see -warm)")
	return e.Settle()
}

// warmOnce repeats a load on a JVM before a workload's first round until it is steady, for at most half of WarmLimit.
func (e *Env) warmOnce(name string, load func(*Env) (Usage, error)) error {
	if !e.Kind.JVM() || e.WarmLimit <= 0 || e.Round > 0 {
		return nil
	}
	if err := e.warmWith(name, e.WarmLimit/2, load); err != nil {
		return err
	}
	e.AwaitDeletion()
	return e.Settle()
}

// onNewTopic keeps a repeated load from filling the disk.
func onNewTopic(load func(*Env) (Usage, error)) func(*Env) (Usage, error) {
	return func(e *Env) (u Usage, err error) {
		_, err = e.withTopic(e.topic(), largePerQuest, func(*raw.Conn) (_ Values, err error) {
			u, err = load(e)
			return nil, err
		})
		return u, err
	}
}

// warmWith repeats a load until its rate has stopped rising and the compilers are nearly idle. The rate alone also
// stands still while they work through their queue.
func (e *Env) warmWith(name string, limit time.Duration, load func(*Env) (Usage, error)) error {
	var rates []float64
	var steady bool
	var compiling float64
	start := time.Now()
	for !steady && time.Since(start) < limit {
		slice := e.sub(fmt.Sprint("warm-", strings.ReplaceAll(name, " ", "-"), len(rates)))
		slice.Warm, slice.Window, slice.WarmLimit, slice.Perf = 0, warmSlice, 0, ""
		compiled := e.compilerCPU()
		u, err := load(slice)
		if err != nil {
			return fmt.Errorf("warm-up: %w", err)
		}
		rates = append(rates, perSecond(u.Count, u.Wall))
		compiling = (e.compilerCPU() - compiled).Seconds() / warmSlice.Seconds() / float64(len(e.brokers()))
		steady = settled(rates, 3) && compiling < warmCompiling
	}
	fmt.Fprintf(os.Stderr, "warm-up of %s with %s requests: %v, compilers at %.2f processors, per second: %.0f\n",
		e.Kind.Name, name, time.Since(start).Round(time.Second), compiling, rates)
	if !steady {
		e.doubt("The JVM was not steady after its warm-up with " + name + " requests (see -warm)")
	}
	return nil
}

func (e *Env) compilerCPU() (sum time.Duration) {
	for _, b := range e.brokers() {
		sum += target.CompilerCPU(b.PID())
	}
	if pid := e.Java.PID(); pid != 0 {
		sum += target.CompilerCPU(pid)
	}
	return sum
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
func (e *Env) warmLonger(count counter) {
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
