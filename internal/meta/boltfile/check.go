package boltfile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// Visitor is given each key with its value and the name of its bucket.
type Visitor func(bucket string, key, value []byte) error

// Check verifies that every page of a file is either free or used once, and that every key can be found. The file must
// have a stored free list and no nested buckets. Check returns the id of the last transaction, or bbolt's ErrTimeout if
// the file is open for writing.
func Check(name string, visit Visitor) (transaction uint64, err error) {
	f, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	// This is for the lock: a read-only bbolt looks no further than the meta pages until it is asked to.
	lock, _, errLock := OpenDB(name, bbolt.Options{ReadOnly: true})
	if errLock == nil {
		defer lock.Close()
	} else if errors.Is(errLock, bolterrors.ErrTimeout) {
		return 0, errLock
	}
	m, err := newestMeta(f)
	if err := cmp.Or(err, errLock); err != nil {
		return 0, err
	}
	c, err := newChecker(f, m)
	if err != nil {
		return 0, err
	}
	c.visit = visit
	return m.Transaction, c.checkFile(m)
}

func newChecker(f *os.File, m metaPage) (*checker, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if size := m.Pages * uint64(m.PageSize); uint64(info.Size()) < size {
		return nil, fmt.Errorf("the file ends after %d of %d bytes", info.Size(), size)
	}
	return &checker{file: f, pageSize: uint64(m.PageSize), claimed: make([]bool, m.Pages)}, nil
}

type checker struct {
	file     *os.File
	pageSize uint64
	claimed  []bool // by page id
	visit    Visitor
}

// bucket is the state of the walk through one bucket. The one that holds all others has no name.
type bucket struct {
	name    string
	lastKey []byte
}

// claimFreePages claims the free list, the pages that it names, and the meta pages.
func (c *checker) claimFreePages(m metaPage) (free []uint64, err error) {
	list, err := c.readPage(m.FreeList)
	if err != nil {
		return nil, err
	}
	if free, err = list.freePages(); err != nil {
		return nil, err
	}
	for _, id := range append(free, 0, 1) {
		if err := c.claim(id); err != nil {
			return nil, err
		}
	}
	return free, nil
}

func (c *checker) checkFile(m metaPage) error {
	if _, err := c.claimFreePages(m); err != nil {
		return err
	}
	if err := c.checkTree(new(bucket), m.Root, nil); err != nil {
		return err
	}
	if id := slices.Index(c.claimed, false); id >= 0 {
		return fmt.Errorf("page %d is neither used nor free", id)
	}
	return nil
}

func (c *checker) claim(id uint64) error {
	if id >= uint64(len(c.claimed)) {
		return fmt.Errorf("page %d is beyond the end of the file", id)
	}
	if c.claimed[id] {
		return fmt.Errorf("page %d is referenced twice", id)
	}
	c.claimed[id] = true
	return nil
}

// readPage claims and reads a page with its overflow.
func (c *checker) readPage(id uint64) (page, error) {
	var b []byte
	for next, last := id, id; next <= last; next++ {
		if err := c.claim(next); err != nil {
			return page{}, err
		}
		start := len(b)
		b = append(b, make([]byte, c.pageSize)...)
		if _, err := c.file.ReadAt(b[start:], int64(next*c.pageSize)); err != nil {
			return page{}, err
		}
		last = id + uint64(decodePage(b).Overflow)
	}
	p := decodePage(b)
	if p.ID != id {
		return page{}, fmt.Errorf("page %d has the header of page %d", id, p.ID)
	}
	return p, nil
}

// checkTree checks the pages from id down. firstKey is the key under which the parent lists it, and nil for a root.
func (c *checker) checkTree(b *bucket, id uint64, firstKey []byte) error {
	p, err := c.readPage(id)
	if err != nil {
		return err
	}
	if p.Count == 0 && (b.name != "" || p.Kind != leafKind) { // an empty bucket is stored inline
		return p.malformed()
	}
	return c.checkPage(b, p, firstKey)
}

func (c *checker) checkPage(b *bucket, p page, firstKey []byte) error {
	elements, err := p.elements()
	if err != nil {
		return err
	}
	for i, e := range elements {
		switch {
		case bytes.Compare(e.key, b.lastKey) <= 0, i == 0 && firstKey != nil && !bytes.Equal(e.key, firstKey):
			err = fmt.Errorf("key %.100q in page %d is out of order", e.key, p.ID)
		case p.Kind == branchKind:
			err = c.checkTree(b, e.child, e.key)
		case b.name == "" && e.flags == bucketFlag:
			b.lastKey = e.key
			err = c.checkBucket(p, e)
		case b.name != "" && e.flags == 0:
			b.lastKey = e.key
			err = c.visit(b.name, e.key, e.value)
		default:
			err = p.malformed()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkBucket checks a bucket whose value names its root page, or else holds its only leaf inline.
func (c *checker) checkBucket(parent page, e element) error {
	b := &bucket{name: string(e.key)}
	if len(e.value) == bucketHeaderSize {
		return c.checkTree(b, binary.NativeEndian.Uint64(e.value), nil)
	}
	if len(e.value) < bucketHeaderSize+headerSize || binary.NativeEndian.Uint64(e.value) != 0 {
		return parent.malformed()
	}
	leaf := decodePage(e.value[bucketHeaderSize:])
	if leaf.pageHeader != (pageHeader{Kind: leafKind, Count: leaf.Count}) || leaf.Count == 0 && len(leaf.body) > 0 {
		return parent.malformed()
	}
	leaf.ID = parent.ID // for messages
	return c.checkPage(b, leaf, nil)
}
