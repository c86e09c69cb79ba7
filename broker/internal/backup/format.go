package backup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/twmb/franz-go/pkg/kbin"
)

// An object is the magic, the version in one byte, the content in gzip, and the SHA-256 of all that.
const (
	magic = "gregor-backup"
	// Only the index of a moment has version 2. Releases that cannot restore it therefore refuse it, and delete nothing.
	firstVersion, version = 1, 2
	// maxContent limits the content of one object.
	maxContent = 1 << 30
)

var errDamaged = errors.New("it is damaged")

// Record is a record of a topic, or a node of the metadata tree with its path as the key.
type Record struct {
	Timestamp  int64
	Key, Value []byte
}

func seal(version byte, content []byte) ([]byte, error) {
	if len(content) > maxContent {
		return nil, fmt.Errorf("it has %d bytes, and the limit is %d", len(content), maxContent)
	}
	out := bytes.NewBuffer(append([]byte(magic), version))
	w, _ := gzip.NewWriterLevel(out, gzip.StatelessCompression) // a valid level, and the one that needs least memory
	_, err := w.Write(content)
	err = errors.Join(err, w.Close())
	sum := sha256.Sum256(out.Bytes())
	return append(out.Bytes(), sum[:]...), err
}

func unseal(object []byte) ([]byte, error) {
	end := len(object) - sha256.Size
	if end <= len(magic) || string(object[:len(magic)]) != magic || sha256.Sum256(object[:end]) != [32]byte(object[end:]) {
		return nil, errDamaged
	}
	if v := object[len(magic)]; v < firstVersion || v > version {
		return nil, fmt.Errorf("it has format %d, and this gregor reads format %d; use a newer release", v, version)
	}
	r, err := gzip.NewReader(bytes.NewReader(object[len(magic)+1 : end]))
	if err != nil {
		return nil, errDamaged
	}
	content, err := io.ReadAll(io.LimitReader(r, maxContent+1))
	if err != nil || len(content) > maxContent {
		return nil, errDamaged
	}
	return content, nil
}

func encodeRecords(records []Record) (content []byte) {
	for _, r := range records {
		content = kbin.AppendInt64(content, r.Timestamp)
		content = kbin.AppendBytes(content, r.Key)
		content = kbin.AppendBytes(content, r.Value)
	}
	return content
}

func decodeRecords(content []byte) (records []Record, err error) {
	for in := (kbin.Reader{Src: content}); len(in.Src) > 0; {
		records = append(records, Record{Timestamp: in.Int64(), Key: in.Bytes(), Value: in.Bytes()})
		if !in.Ok() {
			return nil, errDamaged
		}
	}
	return records, nil
}
