package work

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"gregor/compat/bench/internal/disk"
	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
)

// ErrSkipped is wrapped by the error of a workload that this machine cannot run.
var ErrSkipped = errors.New("skipped")

const (
	limitedOperations = 3000 // a second, as a default cloud volume has
	limitedPartitions = 200
)

func filesystemWorkloads() []Workload {
	// Otherwise the kernel initializes the file system in the background, during the measurement.
	const eager = "-Elazy_itable_init=0,lazy_journal_init=0"
	acks := func(name string, mkfs ...string) Workload {
		return onLoopDevice(name, mkfs, func(e *Env, loop *disk.Loop) (Values, error) {
			return e.withTopicIn(loop.Dir, producePartitions, func() (Values, error) { return e.acksOn(name, loop.Dir) })
		})
	}
	ext4 := []string{"mkfs.ext4", "-q", "-F", eager}
	limited := onLoopDevice("limited-disk", ext4, limitedDisk)
	limited.Long = true
	return []Workload{
		acks("fs-ext4-nojournal", "mkfs.ext4", "-q", "-F", eager, "-O", "^has_journal"),
		acks("fs-xfs", "mkfs.xfs", "-q"),
		acks("fs-ext4-journal", ext4...),
		limited,
	}
}

// onLoopDevice returns a workload that runs with a new file system.
func onLoopDevice(name string, mkfs []string, run func(*Env, *disk.Loop) (Values, error)) Workload {
	return Workload{Name: name, Stage: Stream, Run: func(e *Env) (Values, error) {
		loop, err := disk.Mount(e.Dir, mkfs...)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrSkipped, err)
		}
		v, err := run(e, loop)
		return v, errors.Join(err, loop.Remove())
	}}
}

// withTopicIn runs f with a fresh topic in another directory. A JVM stays where it is, because a new one would have to
// be warmed, and gets links in place of the partitions' directories. gregor is started there, so that all its files are
// on that file system.
func (e *Env) withTopicIn(dir string, partitions int, f func() (Values, error)) (v Values, err error) {
	measure := func() (Values, error) {
		return e.withTopic(e.topic(), partitions, func(*raw.Conn) (Values, error) { return f() })
	}
	if e.Kind.JVM() {
		if err := e.linkPartitions(e.Broker, dir, partitions); err != nil {
			return nil, err
		}
		defer e.AwaitDeletion() // before the file system goes away
		return measure()
	}
	b, err := e.Kind.New(e.Kind.Context(), filepath.Join(dir, e.Name), false)
	if err != nil {
		return nil, err
	}
	lasting := e.Broker
	e.Broker = b
	defer func() { e.Broker, err = lasting, errors.Join(err, b.Remove(), lasting.Resume()) }()
	if err := errors.Join(lasting.Pause(), b.Start()); err != nil {
		return nil, err
	}
	return measure()
}

func (e *Env) linkPartitions(b *target.Broker, to string, partitions int) error {
	for p := range partitions {
		name := fmt.Sprint(e.topic(), "-", p)
		dir := filepath.Join(to, name)
		if err := errors.Join(os.Mkdir(dir, 0o755), os.Symlink(dir, filepath.Join(b.LogDirs()[0], name))); err != nil {
			return err
		}
	}
	return nil
}

// limitedDisk sends 5,000 records a second to 200 partitions on a device with a limit of operations.
func limitedDisk(e *Env, loop *disk.Loop) (Values, error) {
	if err := loop.WithLimit(limitedOperations, func() error { return loop.CheckLimit(limitedOperations) }); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSkipped, err)
	}
	return e.withTopicIn(loop.Dir, limitedPartitions, func() (v Values, err error) {
		// The first entries of Kafka's indexes are slow; see partitions1000.
		err = errors.Join(e.fillEach(limitedPartitions, 8), e.fillEach(limitedPartitions, 8),
			target.Settle(loop.Dir), e.settleFully())
		if err != nil {
			return nil, err
		}
		err = loop.WithLimit(limitedOperations, func() error {
			done, took, err := loop.Count(func() (err error) {
				v, err = e.manyFixed("limited-disk", limitedPartitions)
				return err
			})
			if err == nil {
				v["limited-disk/operations"] = perSecond(done, took)
			}
			return err
		})
		return v, err
	})
}
