package work

import (
	"errors"
	"slices"
	"sync"
	"time"

	"gregor/compat/bench/internal/volume"
	"gregor/compat/bench/target"
)

// writebackEvery is short beside a window, and long enough for the kernel to write large pieces.
const writebackEvery = 50 * time.Millisecond

// counter tells how far a load has got.
type counter interface{ Load() int64 }

type counterFunc func() int64

func (f counterFunc) Load() int64 { return f() }

// sender produces to the topic of e while during runs, which gets the count of acknowledged bytes.
type sender func(e *Env, during func(bytes counter) error) error

// measure warms up and measures a load that is running.
func (e *Env) measure(count counter) (Usage, error) {
	u, _, err := e.window(count, nil, 0)
	if err == nil && u.Count <= 0 {
		err = errors.New("nothing was acknowledged")
	}
	return u, err
}

func (e *Env) measureDuring(send sender) (u Usage, err error) {
	err = send(e, func(bytes counter) (err error) {
		u, err = e.measure(bytes)
		return err
	})
	return u, err
}

// volumeRates measures a load whose every byte goes to each of the volumes. The figure name/mb is a rate that can last.
//
// A broker that does not sync can exceed that until the page cache is full, after which the kernel writes all the time
// and holds the broker to the volume's rate. Filling the cache would take minutes, so syncs keep the kernel
// writing instead, and the lower of the broker's and the volumes' rates counts. Then the same load goes on without
// further syncs, which is name/burst.
func (e *Env) volumeRates(name string, send sender, volumes ...*volume.Volume) (Values, error) {
	v := Values{}
	var syncs writeback
	err := send(e, func(bytes counter) error {
		stop := make(chan struct{})
		if e.Unsynced {
			syncs.start(volumes, stop)
		}
		written := &volumeCounter{counter: bytes, volumes: volumes}
		u, err := e.measure(written)
		close(stop)
		if err != nil {
			return err
		}
		operations, stored := written.lastWindow()
		v[name+"/mb"] = perSecond(u.Count, u.Wall) / 1e6
		v[name+"/cpu"] = perGB(u.Broker, u.Count)
		v[name+"/operations"] = perSecond(slices.Max(operations), u.Wall)
		v[name+"/written"] = float64(slices.Max(stored)) / float64(u.Count)
		if !e.Unsynced {
			return nil
		}
		v[name+"/mb"] = min(v[name+"/mb"], perSecond(slices.Min(stored), u.Wall)/1e6)
		burst := *e
		burst.Warm, burst.WarmLimit, burst.Perf = 0, 0, ""
		u, err = burst.measure(bytes)
		v[name+"/burst"] = perSecond(u.Count, u.Wall) / 1e6
		return err
	})
	// Only now, because a sync that has fallen behind takes ever longer while the load goes on.
	return v, errors.Join(err, syncs.wait())
}

// volumeCounter notes what the volumes have written whenever the counter is read.
type volumeCounter struct {
	counter
	volumes           []*volume.Volume
	operations, bytes [][]int64 // by reading, by volume
}

func (c *volumeCounter) Load() int64 {
	operations, bytes := make([]int64, len(c.volumes)), make([]int64, len(c.volumes))
	for i, v := range c.volumes {
		operations[i], bytes[i] = v.Written()
	}
	c.operations, c.bytes = append(c.operations, operations), append(c.bytes, bytes)
	return c.counter.Load()
}

// lastWindow returns what each volume wrote between the last two readings, which are the ends of the measured window.
func (c *volumeCounter) lastWindow() (operations, bytes []int64) {
	last := len(c.bytes) - 1
	for i := range c.volumes {
		operations = append(operations, c.operations[last][i]-c.operations[last-1][i])
		bytes = append(bytes, c.bytes[last][i]-c.bytes[last-1][i])
	}
	return operations, bytes
}

// writeback keeps the kernel writing dirty pages to volumes.
type writeback struct {
	running sync.WaitGroup
	errs    []error // by volume
}

// start syncs each volume's file system again and again, until stop is closed.
func (w *writeback) start(volumes []*volume.Volume, stop <-chan struct{}) {
	w.errs = make([]error, len(volumes))
	for i, v := range volumes {
		w.running.Go(func() { w.errs[i] = syncUntil(v.Dir, stop) })
	}
}

// wait returns when the last syncs have ended.
func (w *writeback) wait() error {
	w.running.Wait()
	return errors.Join(w.errs...)
}

func syncUntil(dir string, stop <-chan struct{}) error {
	for {
		next := time.After(writebackEvery)
		if err := target.Settle(dir); err != nil {
			return err
		}
		<-next
		select {
		case <-stop:
			return nil
		default:
		}
	}
}
