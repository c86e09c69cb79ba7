package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/login/lockout"
)

// s3 uses minio-go's single requests. Its own uploader chooses its buffers, and cannot abort an upload whose context
// has ended.
type s3 struct {
	client         *minio.Core
	transport      *trustingTransport
	keys           *accessKeys
	bucket, prefix string
	options        minio.PutObjectOptions
	encryption     string
	parts          *sync.Pool
	crc            *crcSupport
	guard          *lockout.Guard
}

// openS3 leaves mistakes in the plugin's keys to each request, because earlier releases started with those keys.
func openS3(c config.Store) (*s3, error) {
	if err := s3utils.CheckValidBucketName(c.Bucket); err != nil && !c.FromPlugin {
		return nil, rejected("%w", err)
	}
	s := &s3{bucket: c.Bucket, prefix: c.Prefix, encryption: c.Encryption, keys: new(accessKeys),
		parts: &sync.Pool{New: func() any { return newPartBuffer() }},
		// The signature covers the checksum, so a second hash of the body would add little.
		options: minio.PutObjectOptions{StorageClass: c.StorageClass, DisableContentSha256: true}}
	s.guard = new(lockout.Guard)
	s.crc = newCRCSupport()
	var err error
	switch c.Encryption {
	case "AES256":
		s.options.ServerSideEncryption = encrypt.NewSSE()
	case "aws:kms":
		if s.options.ServerSideEncryption, err = encrypt.NewSSEKMS(c.KMSKeyID, nil); err != nil {
			return nil, err
		}
	}
	s.transport = &trustingTransport{caFile: c.CAFile}
	if err := s.transport.reload(); err != nil {
		return nil, rejected("%w", err)
	}
	credentials, err := credentialsOf(c, s.keys)
	if err != nil && !c.FromPlugin {
		return nil, err
	}
	s.client, err = newClient(c, credentials, s.transport)
	return s, err
}

// request runs one request, with its retries.
func (s *s3) request(ctx context.Context, key string, send func(w *watchdog, object string) error) error {
	if err := objectstore.CheckKey(key); err != nil {
		return err
	}
	w := watch(ctx)
	defer w.stop()
	return explain(w, key, s.guarded(ctx, func() error { return send(w, s.prefix+key) }))
}

func (s *s3) Get(ctx context.Context, key string, from, n int64) (io.ReadCloser, error) {
	if err := objectstore.CheckKey(key); err != nil {
		return nil, err
	}
	if n == 0 { // HTTP has no empty range
		return http.NoBody, nil
	}
	var options minio.GetObjectOptions
	if n > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-%d", from, from+n-1))
	} else if from != 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", from))
	}
	w := watch(ctx)
	var body io.ReadCloser
	var info minio.ObjectInfo
	var header http.Header
	err := s.guarded(ctx, func() (err error) {
		body, info, header, err = s.client.GetObject(w.ctx, s.bucket, s.prefix+key, options)
		return err
	})
	if w.pause(); err != nil {
		defer w.stop()
		return nil, explain(w, key, err)
	}
	d := &download{body, w}
	switch {
	case n > 0 && (info.Size < 0 || info.Size > n),
		from != 0 && !strings.HasPrefix(header.Get("Content-Range"), fmt.Sprintf("bytes %d-", from)):
		err = fmt.Errorf("%s: the server did not send the range that starts at %d", key, from)
	case n > 0 && info.Size < n:
		err = fmt.Errorf("%s: it has only %d bytes: %w", key, from+info.Size, objectstore.ErrDamaged)
	default:
		return d, nil
	}
	return nil, errors.Join(err, d.Close())
}

// download is the body of a response. net/http reports it if the body is shorter than announced.
type download struct {
	body  io.ReadCloser
	watch *watchdog
}

func (d *download) Read(p []byte) (int, error) {
	d.watch.progress()
	defer d.watch.pause()
	return d.body.Read(p)
}

func (d *download) Close() error {
	defer d.watch.stop()
	return d.body.Close()
}

func (s *s3) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		options := minio.ListObjectsOptions{Prefix: s.prefix + prefix, Recursive: true, FetchOwner: new(false)}
		err := s.request(ctx, prefix+"*", func(w *watchdog, _ string) error {
			// In a bucket with versioning, many pages in a row can cover only delete markers, and so yield nothing.
			paging := httptrace.WithClientTrace(w.ctx, &httptrace.ClientTrace{GotFirstResponseByte: w.progress})
			for o := range s.client.ListObjectsIter(paging, s.bucket, options) {
				if w.pause(); o.Err != nil {
					return o.Err
				}
				entry := objectstore.Object{
					Key: strings.TrimPrefix(o.Key, s.prefix), Size: o.Size, Modified: o.LastModified, Cold: isCold(o.StorageClass),
				}
				isFolder := strings.HasSuffix(o.Key, "/")
				if !isFolder && !yield(entry, nil) {
					return nil
				}
				w.progress()
			}
			return w.err() // minio-go ends a cancelled listing as if it were complete
		})
		if err != nil {
			yield(objectstore.Object{}, err)
		}
	}
}

// isCold names the classes that are always readable, because each provider has its own names for the others.
func isCold(class string) bool {
	switch class {
	case "", "STANDARD", "STANDARD_IA", "ONEZONE_IA", "REDUCED_REDUNDANCY", "GLACIER_IR", "EXPRESS_ONEZONE":
		return false
	case "INTELLIGENT_TIERING": // its archive is optional, and a daily read would keep every object in the dearest tier
		return false
	}
	return true
}
