package boltfile

import (
	"encoding/binary"
	"os"
)

// CreateUnsynced is Create for temporary data. It writes the first pages itself, because bbolt always syncs them.
func CreateUnsynced(path string) error {
	const magic, version = 0xED0CDAED, 2
	size := os.Getpagesize()
	meta := func(id uint64) metaPage {
		return metaPage{
			Header: pageHeader{ID: id, Kind: metaKind}, Magic: magic, Version: version, PageSize: uint32(size),
			FreeList: 2, Root: 3, Pages: 4, Transaction: id,
		}
	}
	pages := []any{meta(0), meta(1), pageHeader{ID: 2, Kind: freeListKind}, pageHeader{ID: 3, Kind: leafKind}}
	content := make([]byte, len(pages)*size)
	for id, fields := range pages {
		page := content[id*size:]
		if _, err := binary.Encode(page, binary.NativeEndian, fields); err != nil {
			return err
		}
		if _, isMeta := fields.(metaPage); isMeta {
			binary.NativeEndian.PutUint64(page[metaSize-checksumSize:], metaChecksum(page))
		}
	}
	return os.WriteFile(path, content, 0o600)
}
