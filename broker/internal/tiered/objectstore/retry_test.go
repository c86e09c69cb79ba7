package objectstore_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/objectstore"
)

func TestRetryingHidesFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := memstore.New()
		inner.SetFaults(memstore.Random(1, 0.9))
		store := objectstore.Retrying(inner, func(error) {})
		data := make([]byte, 3<<20)
		rand.NewChaCha8([32]byte{}).Read(data)
		err := errors.Join(objectstore.Probe(t.Context(), store, "1"), objectstore.PutBytes(t.Context(), store, "a", data))
		if err != nil {
			t.Fatal(err)
		}
		for i := range int64(20) {
			n, want := int64(-1), data[i:]
			if i%2 == 0 {
				n, want = 1000, want[:1000]
			}
			body, err := store.Get(t.Context(), "a", i, n)
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(body)
			if err := errors.Join(err, body.Close()); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%d bytes at %d: read %d, %v", n, i, len(got), err)
			}
		}
		if _, err := store.Get(t.Context(), "b", 0, -1); !errors.Is(err, objectstore.ErrNotFound) {
			t.Errorf("a missing object: %v", err)
		}
	})
}

func TestRetryingReportsAnOutageUntilTheContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, notices := memstore.New(), 0
		inner.SetFaults(func(memstore.Op, string) memstore.Fault { return memstore.Fail })
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		err := objectstore.Retrying(inner, func(error) { notices++ }).Delete(ctx, "a")
		if !errors.Is(err, context.DeadlineExceeded) || notices < 30 || notices > 60 {
			t.Errorf("%d notices, and then %v", notices, err)
		}
	})
}
