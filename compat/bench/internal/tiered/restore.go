package tiered

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"

	"gregor/compat/bench/raw"
	"gregor/compat/bench/target"
	"gregor/compat/bench/work"
	"gregor/compat/internal/seaweed"
)

const restorePrefix = "restore"

// compareRestore compares gregor backup restore with bare downloads of the same objects.
func (b *benchmark) compareRestore() (work.Values, error) {
	ctx := b.Kind.Context()
	url, dir := seaweed.URL(b.store.Addr, restorePrefix), filepath.Join(b.Dir, "restored")
	batches := int64(b.Scaled(500)) * 1e6 / wideBatchBytes
	if err := b.fillBackup(ctx, url, batches); err != nil {
		return nil, err
	}
	bare, err := b.listPacks(ctx)
	if err != nil {
		return nil, err
	}
	return b.compare(func(restore bool) ([]float64, error) {
		if restore {
			rate, err := rateInto(dir, batches*wideBatchBytes, func() error { return b.restore(ctx, url, dir) })
			return []float64{rate, rate}, err
		}
		stored, errStored := rateInto(dir, bare.bytes, func() error {
			return bare.download(ctx, func(worker int) string { return filepath.Join(dir, fmt.Sprint(worker)) })
		})
		dropped, errDropped := rateInto(dir, bare.bytes, func() error {
			return bare.download(ctx, func(int) string { return os.DevNull })
		})
		return []float64{stored, dropped}, errors.Join(errStored, errDropped)
	}, "mb", "dropped")
}

// fillBackup leaves the backup of a broker whose disk is gone.
func (b *benchmark) fillBackup(ctx context.Context, url string, batches int64) error {
	settings := []string{"gregor.remote.url=" + url, "log.flush.interval.messages=9223372036854775807"}
	return b.withSettings(settings, func(broker *target.Broker, c *raw.Conn) error {
		requests, err := createWideTopic(c)
		if err != nil {
			return err
		}
		p := raw.Pipeline{
			Conn: c, Cycle: requests, InFlight: inFlight, Check: checkProduce, Answers: new(atomic.Int64), Limit: batches,
		}
		if err := p.Run(new(atomic.Bool)); err != nil {
			return err
		}
		for written := time.Now(); broker.Running() && time.Since(written) < time.Hour; time.Sleep(time.Second) {
			if newest, _ := b.newestMoment(ctx, broker); newest.After(written) {
				return nil
			}
		}
		return errors.New("the backup has not caught up with the records")
	})
}

// rateInto returns the MB/s of work that fills a new directory, until that is on the disk.
func rateInto(dir string, bytes int64, work func() error) (float64, error) {
	if err := errors.Join(os.Mkdir(dir, 0o700), target.Settle(dir)); err != nil {
		return 0, err
	}
	began := time.Now()
	err := errors.Join(work(), target.Settle(dir))
	rate := megabytesPerSecond(bytes, began)
	return rate, errors.Join(err, os.RemoveAll(dir))
}

func (b *benchmark) restore(ctx context.Context, url, dir string) error {
	cmd := exec.CommandContext(ctx, b.Kind.Binary, "restore", url, "--data-dir", dir, "--force", "--yes")
	output, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("gregor backup restore: %w\n%s", err, output)
	}
	return nil
}

// packs are the objects with the records of a backup.
type packs struct {
	client *minio.Core
	keys   []string
	bytes  int64
}

func (b *benchmark) listPacks(ctx context.Context) (*packs, error) {
	client, err := b.newClient(b.store.Addr)
	if err != nil {
		return nil, err
	}
	p := &packs{client: client}
	options := minio.ListObjectsOptions{Prefix: restorePrefix + "/", Recursive: true}
	for object := range client.ListObjectsIter(ctx, seaweed.Bucket, options) {
		if object.Err != nil {
			return nil, object.Err
		}
		if strings.HasSuffix(object.Key, ".pack") {
			p.keys = append(p.keys, object.Key)
			p.bytes += object.Size
		}
	}
	return p, nil
}

// download has each worker write its share of the packs to one file.
func (p *packs) download(ctx context.Context, fileOf func(worker int) string) error {
	var workers sync.WaitGroup
	errs := make([]error, parallelRanges)
	for i := range errs {
		workers.Go(func() { errs[i] = p.downloadShare(ctx, i, fileOf(i)) })
	}
	workers.Wait()
	return errors.Join(errs...)
}

func (p *packs) downloadShare(ctx context.Context, worker int, name string) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	defer file.Close()
	buffer := make([]byte, 1<<20)
	for i := worker; i < len(p.keys); i += parallelRanges {
		body, _, _, err := p.client.GetObject(ctx, seaweed.Bucket, p.keys[i], minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		_, err = io.CopyBuffer(struct{ io.Writer }{file}, body, buffer) // File.ReadFrom would use a small buffer
		if err := errors.Join(err, body.Close()); err != nil {
			return err
		}
	}
	return nil
}
