package objectstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"
	"time"

	"gregor/internal/limits/backoff"
)

const (
	firstRetryDelay = 200 * time.Millisecond
	maxRetryDelay   = 10 * time.Second
	noticeInterval  = 10 * time.Second
	// smallObjectBytes are read with one request. Only small objects are ever replaced, and a download that was resumed
	// could mix two versions of them.
	smallObjectBytes = 1 << 20
)

// Retrying returns a store that repeats a call after an outage until its context ends. It calls waiting at the first
// failure and then every few seconds, one call at a time.
//
// A Put is repeated only if its body can seek. A Create whose response was lost returns ErrExists.
func Retrying(s Store, waiting func(cause error)) Store { return &retrying{store: s, waiting: waiting} }

type retrying struct {
	store   Store
	waiting func(cause error)

	mu       sync.Mutex
	notified time.Time
}

func (r *retrying) do(ctx context.Context, key string, call func() error) error {
	if err := CheckKey(key); err != nil {
		return err
	}
	var delay backoff.Backoff
	for {
		err := call()
		if !IsOutage(err) {
			return err
		}
		if ctx.Err() == nil {
			r.notify(err)
		}
		if ended := backoff.Sleep(ctx, delay.Next(firstRetryDelay, maxRetryDelay)); ended != nil {
			return fmt.Errorf("%w while waiting for the store: %w", ended, err)
		}
	}
}

func (r *retrying) notify(cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.notified) >= noticeInterval {
		r.notified = time.Now()
		r.waiting(cause)
	}
}

func (r *retrying) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	seeker, ok := body.(io.Seeker)
	if !ok {
		return r.store.Put(ctx, key, body, size)
	}
	start, err := seeker.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	return r.do(ctx, key, func() error {
		if _, err := seeker.Seek(start, io.SeekStart); err != nil {
			return err
		}
		return r.store.Put(ctx, key, body, size)
	})
}

func (r *retrying) Create(ctx context.Context, key string, data []byte) error {
	return r.do(ctx, key, func() error { return r.store.Create(ctx, key, data) })
}

func (r *retrying) Replace(ctx context.Context, key string, old, data []byte) error {
	return r.do(ctx, key, func() error { return r.store.Replace(ctx, key, old, data) })
}

func (r *retrying) Delete(ctx context.Context, key string) error {
	return r.do(ctx, key, func() error { return r.store.Delete(ctx, key) })
}

func (r *retrying) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		yielded := map[string]bool{}
		err := r.do(ctx, prefix+"*", func() error {
			for o, err := range r.store.List(ctx, prefix) {
				if err != nil || !yielded[o.Key] && !yield(o, nil) {
					return err
				}
				yielded[o.Key] = true
			}
			return nil
		})
		if err != nil {
			yield(Object{}, err)
		}
	}
}

func (r *retrying) Get(ctx context.Context, key string, from, n int64) (io.ReadCloser, error) {
	var d *download
	err := r.do(ctx, key, func() error {
		d = &download{retrying: r, ctx: ctx, key: key, from: from, left: n}
		return d.begin()
	})
	if err != nil {
		return nil, err
	}
	return d, nil
}

// download continues where a response has broken off.
type download struct {
	retrying   *retrying
	ctx        context.Context
	key        string
	head       bytes.Buffer  // what begin has read
	body       io.ReadCloser // nil after a failure
	from, left int64         // the range that has not arrived yet; left is negative if it is not known
}

func (d *download) begin() (err error) {
	d.body, err = d.retrying.store.Get(d.ctx, d.key, d.from, d.left)
	if err != nil || d.left >= 0 {
		return err
	}
	n, err := d.head.ReadFrom(io.LimitReader(d.body, smallObjectBytes))
	if err != nil {
		return errors.Join(err, d.Close())
	}
	d.from += n
	if n < smallObjectBytes {
		d.left = 0
	}
	return nil
}

func (d *download) Read(p []byte) (n int, err error) {
	if d.head.Len() > 0 {
		return d.head.Read(p)
	}
	if d.left == 0 {
		return 0, io.EOF
	}
	err = d.retrying.do(d.ctx, d.key, func() (err error) {
		n, err = d.readOnce(p)
		return err
	})
	return n, err
}

func (d *download) readOnce(p []byte) (n int, err error) {
	if d.body == nil {
		if d.body, err = d.retrying.store.Get(d.ctx, d.key, d.from, d.left); err != nil {
			return 0, err
		}
	}
	n, err = d.body.Read(p)
	d.from += int64(n)
	d.left -= int64(n)
	if err == io.EOF {
		d.left = 0
		return n, nil
	}
	if err != nil {
		_ = d.Close() // err says more
	}
	if n > 0 {
		return n, nil
	}
	return 0, err
}

func (d *download) Close() error {
	body := d.body
	if body == nil {
		return nil
	}
	d.body = nil
	return body.Close()
}
