package boltfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

// metaPage is the beginning of each of the first two pages. Transactions write them in turn.
type metaPage struct {
	Header                          pageHeader
	Magic, Version, PageSize, Flags uint32
	Root, Sequence                  uint64
	FreeList, Pages, Transaction    uint64
	Checksum                        uint64
}

const (
	metaPages    = 2
	metaSize     = 80
	checksumSize = 8
)

// LastTransaction returns the id of the last transaction in a file. No transaction may be committing.
func LastTransaction(name string) (uint64, error) {
	f, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	m, err := newestMeta(f)
	return m.Transaction, err
}

// newestMeta requires both meta pages to be valid. Each fits in one sector, so a power cut cannot tear it.
func newestMeta(f io.ReaderAt) (metaPage, error) {
	first, err := readMeta(f, 0, 0)
	if err != nil {
		return metaPage{}, err
	}
	second, err := readMeta(f, 1, int64(first.PageSize))
	if err != nil {
		return metaPage{}, err
	}
	if second.Transaction > first.Transaction {
		return second, nil
	}
	return first, nil
}

func readMeta(f io.ReaderAt, id uint64, position int64) (m metaPage, err error) {
	b := make([]byte, metaSize)
	if _, err := f.ReadAt(b, position); errors.Is(err, io.EOF) {
		return m, fmt.Errorf("the file ends before meta page %d", id)
	} else if err != nil {
		return m, err
	}
	if _, err := binary.Decode(b, binary.NativeEndian, &m); err != nil {
		return m, err
	}
	if m.Checksum != metaChecksum(b) || m.Header != (pageHeader{ID: id, Kind: metaKind}) {
		return m, fmt.Errorf("meta page %d is not valid, so the last change may be lost", id)
	}
	return m, nil
}

func metaChecksum(page []byte) uint64 {
	hash := fnv.New64a()
	hash.Write(page[headerSize : metaSize-checksumSize])
	return hash.Sum64()
}
