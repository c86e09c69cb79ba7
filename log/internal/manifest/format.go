package manifest

import (
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
)

// The file has a header and then commits. Frozen: this is on disk.
//
//	gregor manifest 1
//	TOPIC PARTITION TOPIC-ID OFFSET OFFSET OFFSET OFFSET CONTENTS    any number of these lines
//	/NUMBER CHECKSUM                                                 of the commit, up to the space
const (
	header       = "gregor manifest 1\n"
	sameContents = "=" // a high watermark moves far more often than the segments change
)

func appendEntry(b []byte, key Key, e Entry) []byte {
	b = append(b, key.Topic...)
	b = strconv.AppendInt(append(b, ' '), int64(key.Partition), 10)
	b = hex.AppendEncode(append(b, ' '), e.TopicID[:])
	for _, offset := range e.Offsets {
		b = strconv.AppendInt(append(b, ' '), offset, 10)
	}
	b = append(append(b, ' '), e.Contents...)
	return append(b, '\n')
}

// endCommit adds the last line to the entries in b.
func endCommit(b []byte, number int64) []byte {
	b = fmt.Appendf(b, "/%d", number)
	return fmt.Appendf(b, " %08x\n", crc32.ChecksumIEEE(b))
}

// load applies the commits of a file up to the first that is not intact, and returns their size.
func (m *Manifest) load(file []byte) (size int) {
	text := string(file)
	if !strings.HasPrefix(text, header) {
		return 0
	}
	m.entries = make(map[Key]Entry, strings.Count(text, "\n")/2)
	size = len(header)
	at := size
	for line := range strings.Lines(text[size:]) {
		if line[0] == '/' {
			digits, sum, _ := strings.Cut(line[1:], " ")
			number, err := strconv.ParseInt(digits, 10, 64)
			if err != nil || sum != fmt.Sprintf("%08x\n", crc32.ChecksumIEEE(file[size:at+1+len(digits)])) {
				break
			}
			if !m.apply(text[size:at]) {
				return 0
			}
			m.number, size = number, at+len(line)
			if m.firstSize == 0 {
				m.firstSize = size
			}
		}
		at += len(line)
	}
	return size
}

func (m *Manifest) apply(lines string) bool {
	for line := range strings.Lines(lines) {
		key, e, ok := parseEntry(strings.TrimSuffix(line, "\n"))
		if !ok {
			return false
		}
		if e.Contents == sameContents {
			e.Contents = m.entries[key].Contents
		}
		m.store(key, e)
	}
	return true
}

func parseEntry(line string) (key Key, e Entry, ok bool) {
	next := func() (field string) {
		field, line, _ = strings.Cut(line, " ")
		return field
	}
	key.Topic = next()
	partition, err := strconv.ParseInt(next(), 10, 32)
	id := next()
	if err != nil || len(id) != hex.EncodedLen(len(e.TopicID)) {
		return key, e, false
	}
	_, err = hex.Decode(e.TopicID[:], []byte(id))
	for i := 0; i < len(e.Offsets) && err == nil; i++ {
		e.Offsets[i], err = strconv.ParseInt(next(), 10, 64)
	}
	key.Partition, e.Contents = int32(partition), line
	return key, e, err == nil
}
