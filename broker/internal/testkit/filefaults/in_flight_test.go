package filefaults_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/seedtest"
)

// addFramesInFlight makes the victim's commit log look as if four more writes had been in flight at the kill, of which
// any subset has ended. The brokers run on a real disk, where a test cannot choose that order. The frames repeat the
// entries of the newest one; docs/design/commit-log.md has the format.
func (s *scene) addFramesInFlight() {
	const block, frameHeader, inFlight = 4 << 10, 32, 4
	path := filepath.Join(s.Dirs[victim], "gregor-commitlog")
	file, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	brokertest.Must(s.T, err)
	var newest []byte
	var sequence uint64
	for at := 2 * block; at < len(file); at += block {
		frame := file[at:]
		if n := binary.BigEndian.Uint64(frame[20:]); bytes.Equal(frame[:16], file[12:28]) && n > sequence {
			newest, sequence = frame[:frameHeader+binary.BigEndian.Uint32(frame[28:])&(1<<24-1)], n
		}
	}
	if newest == nil || len(newest) > block {
		return
	}
	random := rand.New(rand.NewPCG(seedtest.One(s.T), uint64(crc32.ChecksumIEEE([]byte(s.T.Name())))))
	for i := range inFlight {
		unused := file[len(file)-(i+1)*block:][:block]
		if random.IntN(2) == 0 || bytes.Count(unused, []byte{0}) < block {
			continue
		}
		frame := unused[:copy(unused, newest)]
		binary.BigEndian.PutUint64(frame[20:], sequence+1+uint64(i))
		frame[28] = byte(i)
		binary.BigEndian.PutUint32(frame[16:], crc32.Checksum(frame[20:], crc32.MakeTable(crc32.Castagnoli)))
	}
	brokertest.Must(s.T, os.WriteFile(path, file, 0o644))
}
