package tiered

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
	"gregor/compat/internal/seaweed"
)

// The bare reads are as large and as many at a time as the broker's.
const (
	rangeBytes     = 4 << 20
	parallelRanges = 10
)

// compareReads compares a consumer that catches up with bare ranged reads of the same objects.
func (b *benchmark) compareReads(delay time.Duration) (values work.Values, err error) {
	ctx, addr, prefix := b.Kind.Context(), b.store.Addr, "read"
	proxy := b.store.StartProxy()
	defer proxy.Stop()
	if delay > 0 {
		addr = proxy.Addr
	}
	client, err := b.newClient(addr)
	if err != nil {
		return nil, err
	}
	batches := int64(b.Scaled(8)) * segmentBatches
	err = b.withBroker(addr, prefix, func(broker *target.Broker, c *raw.Conn) error {
		t, err := newTopic(c, true)
		if err != nil {
			return err
		}
		bare := bareReader{client: client}
		if err := errors.Join(t.write(batches+1), t.awaitDeletion(), bare.list(ctx, prefix, batches)); err != nil {
			return err
		}
		proxy.SetDelay(delay)
		values, err = b.compare(func(tiered bool) ([]float64, error) {
			pid, read := os.Getpid(), func() error { return bare.read(ctx) }
			if tiered {
				pid, read = broker.PID(), func() error { return t.consume(batches) }
			}
			began := time.Now()
			cpu, err := cpuPerGB(pid, batches*batchBytes, read)
			return []float64{megabytesPerSecond(batches*batchBytes, began), cpu}, err
		}, "mb", "cpu")
		return err
	})
	return values, err
}

func (b *benchmark) newClient(addr string) (*minio.Core, error) {
	return minio.NewCore(addr, &minio.Options{
		Creds: credentials.NewStaticV4(b.store.AccessKey, b.store.SecretKey, ""), Region: "us-east-1",
	})
}

// bareReader reads the segments of a topic from the bucket, and does nothing with their bytes.
type bareReader struct {
	client *minio.Core
	keys   []string
}

func (r *bareReader) list(ctx context.Context, prefix string, batches int64) error {
	options := minio.ListObjectsOptions{Prefix: prefix + "/tiered-", Recursive: true}
	for object := range r.client.ListObjectsIter(ctx, seaweed.Bucket, options) {
		if object.Err != nil {
			return object.Err
		}
		if strings.HasSuffix(object.Key, ".log") && object.Size == segmentBytes {
			r.keys = append(r.keys, object.Key)
		}
	}
	if want := int(batches / segmentBatches); len(r.keys) != want {
		return fmt.Errorf("the bucket has %d full segments instead of %d", len(r.keys), want)
	}
	return nil
}

func (r *bareReader) read(ctx context.Context) error {
	var taken atomic.Int64
	var running sync.WaitGroup
	errs := make([]error, parallelRanges)
	for i := range errs {
		running.Go(func() {
			for buffer := make([]byte, 256<<10); errs[i] == nil; {
				pos := taken.Add(rangeBytes) - rangeBytes
				if int(pos/segmentBytes) >= len(r.keys) {
					return
				}
				errs[i] = r.readRange(ctx, r.keys[pos/segmentBytes], pos%segmentBytes, buffer)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (r *bareReader) readRange(ctx context.Context, key string, from int64, buffer []byte) error {
	var options minio.GetObjectOptions
	if err := options.SetRange(from, from+rangeBytes-1); err != nil {
		return err
	}
	body, _, _, err := r.client.GetObject(ctx, seaweed.Bucket, key, options)
	if err != nil {
		return err
	}
	for left := rangeBytes; left > 0 && err == nil; left -= len(buffer) {
		_, err = io.ReadFull(body, buffer)
	}
	return errors.Join(err, body.Close())
}
