package tiered

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/minio/minio-go/v7"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
	"gregor/compat/internal/seaweed"
)

// compareUpload shows what a store on the same machine costs a producer, even if the broker makes no backup.
func (b *benchmark) compareUpload() (work.Values, error) {
	ctx := b.Kind.Context()
	return b.compare(func(uploading bool) (figures []float64, err error) {
		err = b.withSettings(nil, func(broker *target.Broker, c *raw.Conn) (err error) {
			if uploading {
				stop, ended := make(chan struct{}), make(chan error)
				go func() { ended <- b.upload(ctx, stop) }()
				defer func() {
					close(stop)
					err = errors.Join(err, <-ended)
				}()
			}
			w := watcher{benchmark: b, broker: broker}
			figures, err = w.underLoad(ctx, c)
			return err
		})
		return figures, err
	}, "p50", "p99", "cpu", "memory")
}

// upload stores as many objects as a backup would, from memory and without a checksum.
func (b *benchmark) upload(ctx context.Context, stop <-chan struct{}) error {
	const interval, size = 5 * time.Second, 5 << 20
	client, err := b.newClient(b.store.Addr)
	if err != nil {
		return err
	}
	data := make([]byte, size)
	rand.Read(data)
	options := minio.PutObjectOptions{DisableContentSha256: true}
	for tick := time.Tick(interval); ; {
		select {
		case <-stop:
			return nil
		case <-tick:
		}
		for range int(b.load * 1e6 * interval.Seconds() / size) {
			_, err := client.PutObject(ctx, seaweed.Bucket, rand.Text(), bytes.NewReader(data), size, "", "", options)
			if err != nil {
				return err
			}
		}
	}
}
