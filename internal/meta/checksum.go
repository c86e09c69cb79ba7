package meta

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"go.etcd.io/bbolt"

	"gregor/internal/meta/boltfile"
)

// The checksum of a file is the sum of the checksums of its nodes and counters. A transaction can update it without
// reading the rest, and a lost entry changes it too.
//
// It is stored in a bucket of its own, with the id of the transaction that wrote it. Releases before format 8 leave
// that bucket alone, so an older id shows that one of them has changed the file, and that the sum does not apply.
const (
	checksumBucket = "checksum"
	checksumKey    = "sum"
	checksumSize   = 20
)

// entrySum is 0 for an entry that does not exist.
func entrySum(key, value []byte) uint64 {
	if value == nil {
		return 0
	}
	table := crc32.MakeTable(crc32.Castagnoli)
	ofKey := crc32.Checksum(key, table)
	return uint64(ofKey)<<32 | uint64(crc32.Update(ofKey, table, value))
}

func encodeChecksum(transaction, sum uint64) []byte {
	b := binary.BigEndian.AppendUint64(nil, transaction)
	b = binary.BigEndian.AppendUint64(b, sum)
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// setEntry stores a node or a counter, or deletes it if value is nil.
func (s *stage) setEntry(bucket *bbolt.Bucket, key, value []byte) error {
	sum := entrySum(key, value)
	s.sum += sum - entrySum(key, bucket.Get(key))
	if bucket == s.bucket {
		s.nodeSums[string(key)] = sum
	}
	if value == nil {
		return bucket.Delete(key)
	}
	return bucket.Put(key, value)
}

// readChecked reads a persistent node. The file can be damaged while it is open, so the node is compared with the
// checksum that it had when the file was opened or the node was written.
func (l *Local) readChecked(path string) (n node, ok bool, err error) {
	key := keyOf(path)
	var sum uint64
	read := func(s *stage) error {
		value := s.value(key)
		sum = entrySum(key, value)
		n, ok = storedNode(path, value)
		return nil
	}
	if err := l.view(read); err != nil || sum == l.nodeSum(key) {
		return n, ok, err
	}
	l.write.Lock() // a Multi may have changed the node meanwhile
	defer l.write.Unlock()
	if err := l.view(read); err != nil || sum == l.nodeSum(key) {
		return n, ok, err
	}
	if l.failed == nil {
		l.failed = fmt.Errorf("%w: %w: node %s in %s does not match its checksum; check the disk and restart the broker",
			ErrFailed, ErrDamaged, path, l.path)
	}
	return node{}, false, l.failed
}

func (l *Local) nodeSum(key []byte) uint64 {
	l.state.RLock()
	defer l.state.RUnlock()
	return l.nodeSums[string(key)]
}

// putChecksum must be the last change of every transaction.
func (s *stage) putChecksum(tx *bbolt.Tx) error {
	bucket, err := tx.CreateBucketIfNotExists([]byte(checksumBucket))
	if err != nil {
		return err
	}
	return bucket.Put([]byte(checksumKey), encodeChecksum(uint64(tx.ID()), s.sum))
}

// contents is what checkFile has learned from a file.
type contents struct {
	transaction uint64
	sum         uint64
	nodeSums    map[string]uint64
	stored      []byte // the checksum, or nil
	born        int64
}

// checkFile reads the whole file, so that damage is found before anything acts on it.
func checkFile(path string) (c contents, err error) {
	c.nodeSums = map[string]uint64{}
	if c.transaction, err = boltfile.Check(path, c.add); err != nil || c.stored == nil {
		return c, err
	}
	if len(c.stored) != checksumSize {
		return c, errors.New("its checksum is malformed")
	}
	transaction, sum := binary.BigEndian.Uint64(c.stored), binary.BigEndian.Uint64(c.stored[8:])
	if !bytes.Equal(c.stored, encodeChecksum(transaction, sum)) || transaction >= c.transaction && sum != c.sum {
		return c, errors.New("its content does not match its checksum")
	}
	return c, nil
}

func (c *contents) add(bucket string, key, value []byte) error {
	sum := entrySum(key, value)
	switch bucket {
	case checksumBucket:
		if string(key) != checksumKey {
			return fmt.Errorf("its checksum has the unknown key %q", key)
		}
		c.stored = value
		return nil
	case string(bucketName()):
		n, err := decodeNode(value)
		if err != nil || bytes.IndexByte(key, 0) < 0 {
			return fmt.Errorf("node %q is malformed", key)
		}
		c.born = max(c.born, n.born)
		c.nodeSums[string(key)] = sum
	case string(countersName()):
		if string(key) == bornKey && len(value) == bornSize {
			c.born = max(c.born, int64(binary.BigEndian.Uint64(value)))
		}
	default:
		return fmt.Errorf("it has the unknown bucket %q", bucket)
	}
	c.sum += sum
	return nil
}
