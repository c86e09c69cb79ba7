package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/minio/minio-go/v7"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
	"gregor/compat/internal/seaweed"
)

// compareUpload shows what a store on the same machine costs a producer, even if the broker makes no backup.
func (b *benchmark) compareUpload(ctx context.Context) error {
	return b.compare(func(uploading bool) (figures []float64, err error) {
		err = b.withSettings(ctx, nil, func(broker *target.Broker, c *raw.Conn) (err error) {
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
	}, fmt.Sprintf("beside a bare upload of %.0f MB/s, p50 ms", b.load), "  p99 ms", "  CPU s/GB", "  memory, MB")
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
