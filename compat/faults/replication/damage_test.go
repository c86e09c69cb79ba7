package replication

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// damageFaults destroy a part of one copy.
func (c *campaign) damageFaults() []fault {
	return []fault{
		{name: "wipe", begin: c.destroy(wipe), alone: true, tolerated: true},
		{name: "corrupt a segment", begin: c.destroy(c.inSegments(c.corrupt)), alone: true, tolerated: true},
		{name: "shorten a segment", begin: c.destroy(c.inSegments(c.shorten)), alone: true, tolerated: true},
		{name: "flip a bit", begin: c.flipBit, alone: true, unattended: true, tolerated: true},
	}
}

// destroy kills a broker and damages its directory, provided that every partition has another in-sync replica.
func (c *campaign) destroy(damage func(*node)) func(*node) func() {
	return func(n *node) func() {
		n.kill()
		var s snapshot
		c.await("the metadata", func(ctx context.Context) (err error) {
			s, err = c.describe(ctx, c.others(n)[0])
			return err
		})
		for name, p := range s.partitions {
			if slices.Equal(p.ISR, []int32{n.id}) {
				c.note("%v is spared, because it is the last in-sync replica of %v", n, name)
				return nil
			}
		}
		damage(n)
		return nil
	}
}

func wipe(n *node) { must(n.t, os.RemoveAll(n.dir)) }

// someSegments returns a partition of plainTopic that a broker has, and those of its segments that have data. In a
// cluster of more than three there may be none.
func (c *campaign) someSegments(n *node) (p partition, files []string) {
	for _, number := range c.random.Perm(partitionsPerTopic) {
		p = partition{plainTopic, int32(number)}
		files = slices.DeleteFunc(n.segments(p), func(file string) bool {
			info, err := os.Stat(file)
			return err != nil || info.Size() == 0
		})
		if len(files) > 0 {
			return p, files
		}
	}
	c.note("%v is spared, because it has no replica of %s", n, plainTopic)
	return p, nil
}

func (c *campaign) inSegments(damage func(n *node, files []string)) func(*node) {
	return func(n *node) {
		if _, files := c.someSegments(n); len(files) > 0 {
			damage(n, files)
		}
	}
}

// pick returns a number below n. Unlike IntN, it takes the same from the seed's sequence whatever n is.
func (c *campaign) pick(n int) int { return int(c.random.Float64() * float64(n)) }

// corrupt flips bits in the last record of a segment. It removes the recovery points too, which makes the start check
// everything.
func (c *campaign) corrupt(n *node, files []string) {
	file := files[c.pick(len(files))]
	data, err := os.ReadFile(file)
	must(c.t, err)
	data[len(data)-2] ^= 0x55
	must(c.t, os.WriteFile(file, data, 0o644))
	must(c.t, os.RemoveAll(filepath.Join(n.dir, "gregor-manifest")))
	must(c.t, os.RemoveAll(filepath.Join(n.dir, "recovery-point-offset-checkpoint")))
}

// shorten cuts the newest segment in half, as a disk does that lies about its syncs.
func (c *campaign) shorten(_ *node, files []string) {
	info, err := os.Stat(files[len(files)-1])
	must(c.t, err)
	must(c.t, os.Truncate(files[len(files)-1], info.Size()/2))
}

// flipBit changes one bit in a closed segment of a running broker, and tells nobody. The fault ends when the broker has
// the original batch again. Half of the time the bit is in the fields that the batch's checksum does not cover.
func (c *campaign) flipBit(n *node) func() {
	const unchecked = 17 // the base offset, the length, the leader epoch and the magic byte
	p, files := c.someSegments(n)
	if len(files) == 0 {
		return nil
	}
	c.await("a closed segment", func(context.Context) error {
		if files = n.segments(p); len(files) < 2 {
			return fmt.Errorf("%v has only %v", n, files)
		}
		return nil
	})
	c.awaitRecovery()
	// A reader waits at the damaged batch until it is repaired, so it must be one that all have passed.
	file := files[c.pick(len(files)-1)]
	data, err := os.ReadFile(file)
	must(c.t, err)
	batches, err := replica{}.appendSegment(data)
	must(c.t, err)
	// A wrong leader epoch is evident only if the batches around it agree.
	i, position := 1+c.pick(len(batches)/2), 0
	for i+1 < len(batches) && batches[i-1].epoch != batches[i+1].epoch {
		i++
	}
	if i+1 >= len(batches) {
		c.note("%v is spared, because %s has too few batches", n, file)
		return nil
	}
	for _, b := range batches[:i] {
		position += len(b.data)
	}
	original := batches[i]
	at, bit := c.pick([]int{unchecked, len(original.data)}[c.random.IntN(2)]), c.random.IntN(8)
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	must(c.t, err)
	_, err = f.WriteAt([]byte{original.data[at] ^ 1<<bit}, int64(position+at))
	must(c.t, errors.Join(err, f.Sync(), f.Close()))
	c.note("  bit %d of byte %d of the batch with %v, at position %d of %s", bit, at, original, position, file)
	flipped := time.Now()
	return func() {
		c.await("the repair of "+file, func(context.Context) error {
			r, err := n.readReplica(p) // the end may be incomplete, because the log grows
			if r = r.from(original.first); len(r) > 0 && bytes.Equal(r[0].data, original.data) {
				return nil
			}
			return errors.Join(fmt.Errorf("%v lacks the original batch with %v", n, original), err)
		})
		c.note("  repaired within %v", time.Since(flipped).Round(100*time.Millisecond))
	}
}
