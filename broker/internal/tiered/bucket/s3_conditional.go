package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"

	"gregor/broker/internal/tiered/objectstore"
)

// Both writes read the object first, because some servers ignore conditions. They are atomic only on the others.

func (s *s3) Create(ctx context.Context, key string, data []byte) error {
	if body, err := s.Get(ctx, key, 0, -1); err == nil {
		return errors.Join(objectstore.ErrExists, body.Close())
	} else if !errors.Is(err, objectstore.ErrNotFound) {
		return err
	}
	return s.putIf(ctx, key, "", data)
}

func (s *s3) Replace(ctx context.Context, key string, old, data []byte) error {
	etag, done, err := s.compare(ctx, key, old, data)
	if err != nil || done {
		return err
	}
	err = s.putIf(ctx, key, etag, data)
	if !errors.Is(err, objectstore.ErrExists) && !errors.Is(err, objectstore.ErrNotFound) {
		return err
	}
	// A request that was sent twice conflicts with itself.
	if _, done, err = s.compare(ctx, key, old, data); err != nil || done {
		return err
	}
	return objectstore.PutBytes(ctx, s, key, data) // the server refuses a condition that holds
}

// compare returns the ETag of an object that holds old, or done if it holds data.
func (s *s3) compare(ctx context.Context, key string, old, data []byte) (etag string, done bool, err error) {
	var current []byte
	err = s.request(ctx, key, func(w *watchdog, object string) error {
		body, info, _, err := s.client.GetObject(w.ctx, s.bucket, object, minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer body.Close()
		etag = info.ETag
		current, err = io.ReadAll(io.LimitReader(body, int64(max(len(old), len(data))+1)))
		return err
	})
	switch {
	case err != nil && !errors.Is(err, objectstore.ErrNotFound):
		return "", false, err
	case bytes.Equal(current, data):
		return "", true, nil
	case !bytes.Equal(current, old):
		return "", false, fmt.Errorf("%s: %w", key, objectstore.ErrChanged)
	}
	return etag, false, nil
}

// putIf replaces the object with an ETag or, if that is empty, creates one.
func (s *s3) putIf(ctx context.Context, key, etag string, data []byte) error {
	conditional := s.optionsFor(key)
	if etag == "" {
		conditional.SetMatchETagExcept("*")
	} else {
		conditional.SetMatchETag(etag)
	}
	return s.request(ctx, key, func(w *watchdog, object string) error {
		err := s.putWhole(w, object, data, md5Of(data), conditional)
		if minio.ToErrorResponse(err).StatusCode == http.StatusNotImplemented {
			return s.putWhole(w, object, data, md5Of(data), s.optionsFor(key))
		}
		return err
	})
}
