package work

import (
	"errors"
	"fmt"
	"os"

	"gregor/compat/bench/internal/disk"
	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

// ErrSkipped is wrapped by the error of a workload that this machine cannot run.
var ErrSkipped = errors.New("skipped")

func filesystemWorkloads() []Workload {
	// Otherwise the kernel initializes the file system in the background, during the measurement.
	const eager = "-Elazy_itable_init=0,lazy_journal_init=0"
	on := func(name string, mkfs ...string) Workload {
		return Workload{Name: name, Stage: Start, Run: func(e *Env) (Values, error) { return e.onLoopDevice(name, mkfs) }}
	}
	return []Workload{
		on("fs-ext4-nojournal", "mkfs.ext4", "-q", "-F", eager, "-O", "^has_journal"),
		on("fs-xfs", "mkfs.xfs", "-q"),
		on("fs-ext4-journal", "mkfs.ext4", "-q", "-F", eager),
	}
}

// onLoopDevice times acknowledgements on a new file system, and one sync of a preallocated file there.
func (e *Env) onLoopDevice(name string, mkfs []string) (v Values, err error) {
	loop, err := disk.Mount(e.Dir, mkfs...)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSkipped, err)
	}
	defer func() { err = errors.Join(err, loop.Remove()) }()
	fmt.Fprintf(os.Stderr, "    %s: on %s\n", e.Name, disk.Describe(loop.Dir))
	outer := e.Dir
	e.Dir = loop.Dir
	return e.onBroker(func(b *target.Broker) (Values, error) {
		if err := b.Start(); err != nil {
			return nil, err
		}
		if err := e.WarmUp(false); err != nil {
			return nil, err
		}
		return e.withTopic(e.topic(), producePartitions, func(*raw.Conn) (Values, error) {
			if err := errors.Join(target.Settle(loop.Dir), target.Settle(outer)); err != nil {
				return nil, err
			}
			latency, err := e.spreadAcks(e.topic(), producePartitions, nil)
			if err != nil {
				return nil, err
			}
			v := quantiles(name, latency)
			return v, e.baseline(func() error {
				sync, err := disk.PreallocatedSync(loop.Dir, ackRecord, 1000)
				v[name+"/sync"] = milliseconds(sync)
				return err
			})
		})
	})
}
