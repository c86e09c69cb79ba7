package objectstore

import (
	"context"
	"slices"
)

// maxBatch is the most keys that S3 deletes with one request.
const maxBatch = 1000

// BatchDeleter is a store that may be able to delete many objects with one request.
type BatchDeleter interface {
	// DeleteBatch returns the keys that it has not deleted. It leaves what an interrupted Put has left.
	DeleteBatch(ctx context.Context, keys []string) (left []string, err error)
}

// DeleteBatch returns all keys unless s is a BatchDeleter.
func DeleteBatch(ctx context.Context, s Store, keys []string) (left []string, err error) {
	if deleter, ok := s.(BatchDeleter); ok {
		return deleter.DeleteBatch(ctx, keys)
	}
	return keys, nil
}

// DeleteAll deletes objects in any order, with as few requests as the store allows.
func DeleteAll(ctx context.Context, s Store, keys []string) error {
	for batch := range slices.Chunk(keys, maxBatch) {
		left, err := DeleteBatch(ctx, s, batch)
		if err != nil {
			return err
		}
		for _, key := range left {
			if err := s.Delete(ctx, key); err != nil {
				return err
			}
		}
	}
	return nil
}
