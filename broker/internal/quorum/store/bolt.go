package store

import (
	"io"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"gregor/internal/meta/boltfile"
)

// boltStore is raft-boltdb with each of its transactions inside a boltfile.File.
type boltStore struct {
	file  *boltfile.File
	store *raftboltdb.BoltStore
}

func openBolt(name string, readOnly bool) (*boltStore, error) {
	b := new(boltStore)
	options := bbolt.Options{
		ReadOnly:        readOnly,
		FreelistType:    bbolt.FreelistMapType,
		PreLoadFreelist: true, // so that reading finds the same damage as writing
	}
	var err error
	b.file, err = boltfile.Open(name, options, func(options *bbolt.Options) (_ io.Closer, err error) {
		b.store, err = raftboltdb.New(raftboltdb.Options{Path: name, MsgpackUseNewTimeFormat: true, BoltOptions: options})
		return b.store, err
	})
	return b, err
}

func readBolt[T any](b *boltStore, read func() (T, error)) (value T, err error) {
	err = b.file.Read(func() error {
		value, err = read()
		return err
	})
	return value, err
}

func (b *boltStore) FirstIndex() (uint64, error) { return readBolt(b, b.store.FirstIndex) }

func (b *boltStore) LastIndex() (uint64, error) { return readBolt(b, b.store.LastIndex) }

func (b *boltStore) Get(key []byte) ([]byte, error) {
	return readBolt(b, func() ([]byte, error) { return b.store.Get(key) })
}

func (b *boltStore) GetUint64(key []byte) (uint64, error) {
	return readBolt(b, func() (uint64, error) { return b.store.GetUint64(key) })
}

func (b *boltStore) GetLog(index uint64, l *raft.Log) error {
	return b.file.Read(func() error { return b.store.GetLog(index, l) })
}

func (b *boltStore) Set(key, value []byte) error {
	return b.file.Write(func() error { return b.store.Set(key, value) })
}

func (b *boltStore) StoreLogs(logs []*raft.Log) error {
	return b.file.Write(func() error { return b.store.StoreLogs(logs) })
}

func (b *boltStore) DeleteRange(from, to uint64) error {
	return b.file.Write(func() error { return b.store.DeleteRange(from, to) })
}

func (b *boltStore) Close() error { return b.file.Close() }
