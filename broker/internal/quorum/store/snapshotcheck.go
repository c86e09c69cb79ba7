package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"gregor/log/vfs"
)

// snapshotChecksumFile covers the members in meta.json, which raft does not check. Snapshots before format 8 lack it.
const snapshotChecksumFile = "checksum"

func membersChecksum(members raft.Configuration, index uint64) []byte {
	text := fmt.Appendln(nil, index)
	for _, s := range members.Servers {
		text = fmt.Appendln(text, int(s.Suffrage), s.ID, s.Address)
	}
	return fmt.Appendf(nil, "%08x\n", crc32.ChecksumIEEE(text))
}

// checkSnapshot compares the files of a snapshot with their checksums. It precedes decoding, so that a changed bit is
// not taken for a newer format.
func checkSnapshot(dir string, m *raft.SnapshotMeta, state *os.File) error {
	stored, err := vfs.ReadFile(vfs.OS(), filepath.Join(dir, snapshotChecksumFile), maxSmallFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err == nil && !bytes.Equal(stored, membersChecksum(m.Configuration, m.ConfigurationIndex)) {
		return fmt.Errorf("%s of snapshot %s does not match its checksum", snapshotMetaFile, m.ID)
	}
	text, err := vfs.ReadFile(vfs.OS(), filepath.Join(dir, snapshotMetaFile), maxSmallFile)
	if err != nil {
		return err
	}
	hash := crc64.New(crc64.MakeTable(crc64.ECMA))
	size, err := io.Copy(hash, state)
	if err != nil {
		return err
	}
	var want struct{ CRC []byte }
	if json.Unmarshal(text, &want) != nil || size != m.Size || !bytes.Equal(hash.Sum(nil), want.CRC) {
		return fmt.Errorf("%s of snapshot %s does not match its checksum", snapshotStateFile, m.ID)
	}
	_, err = state.Seek(0, io.SeekStart)
	return err
}
