package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// The term, the vote and the index of the snapshot end in a zero byte and a checksum. Releases before format 8 write
// them without, and can read them with it: they ignore what follows a number, and a candidate that they do not
// recognize only keeps them from repeating their vote.
const (
	numberSize  = 8
	trailerSize = 5
)

// stableBucket is where raft-boltdb keeps the stable store.
const stableBucket = "conf"

func withTrailer(value []byte) []byte {
	return binary.BigEndian.AppendUint32(append(bytes.Clone(value), 0), crc32.ChecksumIEEE(value))
}

// cutTrailer returns a stored value without its trailer, if it has one, and reports whether the value is intact.
func cutTrailer(stored []byte) (value []byte, intact bool) {
	end := len(stored) - trailerSize
	if end < 0 || stored[end] != 0 {
		return stored, bytes.IndexByte(stored, 0) < 0
	}
	return stored[:end], bytes.Equal(stored, withTrailer(stored[:end]))
}

// putNumber stores a number. The caller holds db.write.
func (db *database) putNumber(key string, n uint64) error {
	return db.bolt.Set([]byte(key), withTrailer(binary.BigEndian.AppendUint64(nil, n)))
}

// checkValue checks an entry of the stable store. An unknown key is damage, because raft would take the term or vote
// that it once named for one that was never stored.
func checkValue(bucket string, key, stored []byte) error {
	if bucket != stableBucket {
		return nil
	}
	value, intact := cutTrailer(stored)
	switch string(key) {
	case identityKey, historyKey: // their readers check them
		return nil
	case termKey, voteTermKey, snapshotKey:
		intact = len(stored) == numberSize || intact && len(value) == numberSize
	case candidateKey:
	default:
		return fmt.Errorf("key %q is unknown", key)
	}
	if !intact {
		return fmt.Errorf("%s does not match its checksum", key)
	}
	return nil
}
