package disk

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"gregor/compat/bench/stats"
)

const (
	blockSize   = 4096
	probeBlocks = 1024
)

// Probe is a file whose blocks are all allocated and written. One write to it with O_DIRECT and O_DSYNC is the least
// that a durable acknowledgement can cost.
type Probe struct {
	file *os.File
	data []byte // mapped, because O_DIRECT needs aligned memory
	next int64  // position
}

// NewProbe makes the file in dir. It has no name, so Close frees it.
func NewProbe(dir string) (*Probe, error) {
	p := &Probe{}
	err := withFile(dir, func(f *os.File) (err error) {
		if err := writeAndSync(f, make([]byte, probeBlocks*blockSize)); err != nil {
			return err
		}
		p.file, err = os.OpenFile(f.Name(), os.O_WRONLY|unix.O_DIRECT|unix.O_DSYNC, 0)
		return err
	})
	if err == nil {
		p.data, err = unix.Mmap(-1, 0, probeBlocks*blockSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	}
	if err != nil {
		_ = p.file.Close() // it may be nil
		return nil, fmt.Errorf("direct writes in %s (name another folder with -dir): %w", dir, err)
	}
	_, _ = rand.Read(p.data) // never fails
	return p, nil
}

// Close frees the file.
func (p *Probe) Close() error { return errors.Join(p.file.Close(), unix.Munmap(p.data)) }

// Write makes one durable write of the blocks that size bytes take, which must fit into the file.
func (p *Probe) Write(size int) error {
	blocks := p.data[:(size+blockSize-1)/blockSize*blockSize]
	if int(p.next)+len(blocks) > len(p.data) {
		p.next = 0
	}
	n, err := p.file.WriteAt(blocks, p.next)
	p.next += int64(n)
	return err
}

// Writes times durable writes of one block, one after the other, for about the given time.
func (p *Probe) Writes(length time.Duration) (*stats.Samples, error) {
	return p.writesOf(blockSize, length)
}

func (p *Probe) writesOf(size int, length time.Duration) (*stats.Samples, error) {
	took := stats.NewSamples(probeBlocks)
	for start := time.Now(); time.Since(start) < length; {
		began := time.Now()
		if err := p.Write(size); err != nil {
			return nil, err
		}
		took.Add(time.Since(began))
	}
	return took, nil
}

// DurableWrite returns the median time of a Probe's write in dir.
func DurableWrite(dir string) (time.Duration, error) { return DurableWriteOf(dir, blockSize) }

// DurableWriteOf is DurableWrite for writes of size bytes.
func DurableWriteOf(dir string, size int) (time.Duration, error) {
	p, err := NewProbe(dir)
	if err != nil {
		return 0, err
	}
	took, err := p.writesOf(size, time.Second/2)
	if err = errors.Join(err, p.Close()); err != nil {
		return 0, err
	}
	return took.Quantile(0.5), nil
}

const (
	settleSlice  = 200 * time.Millisecond
	settleSlices = 2   // in a row that must be quiet
	settleFactor = 1.5 // by which a quiet slice may be slower than those at the start
)

// Settler waits until a disk has recovered from a load. A sync does not show that: the device, or the host of a virtual
// machine, goes on with its own cache and with the discards of deleted files.
type Settler struct {
	*Probe
	Quiet time.Duration // the mean time of a write on the quiet disk; unlike the median, it grows with stalls
	Limit time.Duration // of one wait
}

// NewSettler measures the disk under dir, which must be quiet now.
func NewSettler(dir string, limit time.Duration) (*Settler, error) {
	p, err := NewProbe(dir)
	if err != nil {
		return nil, err
	}
	s := &Settler{Probe: p, Limit: limit}
	means := make([]float64, 9)
	for i := range means {
		mean, err := s.mean()
		if err != nil {
			return nil, errors.Join(err, p.Close())
		}
		means[i] = float64(mean)
	}
	s.Quiet = time.Duration(stats.Median(means))
	return s, nil
}

func (s *Settler) mean() (time.Duration, error) {
	start := time.Now()
	took, err := s.Writes(settleSlice)
	if err != nil {
		return 0, err
	}
	return time.Since(start) / time.Duration(max(took.Len(), 1)), nil
}

// Wait reports whether the disk has become quiet within the limit.
func (s *Settler) Wait() (bool, error) { return settle(s.mean, s.Quiet, int(s.Limit/settleSlice)) }

// WaitForStalls reports whether the disk has stopped stalling within ten times the limit. After large files were
// deleted, that of a virtual machine can stall every few seconds, which Wait is too short to see.
func (s *Settler) WaitForStalls() (bool, error) {
	const stall, calm = 30 * time.Millisecond, 3 * time.Second
	for start, last := time.Now(), time.Now(); time.Since(last) < calm; {
		took, err := s.Writes(settleSlice)
		if err != nil || time.Since(start) > calm+10*s.Limit {
			return false, err
		}
		if took.Quantile(1) >= stall {
			last = time.Now()
		}
	}
	return true, nil
}

func settle(mean func() (time.Duration, error), quiet time.Duration, slices int) (bool, error) {
	inRow := 0
	for range max(slices, settleSlices) {
		took, err := mean()
		if err != nil {
			return false, err
		}
		if inRow++; float64(took) > settleFactor*float64(quiet) {
			inRow = 0
		}
		if inRow == settleSlices {
			return true, nil
		}
	}
	return false, nil
}
