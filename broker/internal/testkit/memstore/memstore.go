package memstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing/iotest"
	"time"

	"gregor/broker/internal/tiered/objectstore"
)

// Op is a kind of call. Create and Replace count as Put.
type Op int

// The calls.
const (
	Put Op = iota
	Get
	Delete
	List
)

// Fault is what goes wrong with one call.
type Fault int

// The faults.
const (
	None      Fault = iota
	Fail            // the call fails without effect
	LoseReply       // a change takes effect and fails; a Get breaks off in the middle
	Stall           // the call fails without effect after StallTime, or when its context ends
	Duplicate       // a change succeeds, and takes effect again at the next Repeat
	Late            // a change fails, and takes effect at the next Repeat
)

// StallTime is how long a stalled call takes.
const StallTime = 30 * time.Second

// ErrInjected is the error of every fault.
var ErrInjected = errors.New("the store is unavailable (injected)")

// Store implements objectstore.Store.
type Store struct {
	mu      sync.Mutex
	objects map[string]object
	faults  func(Op, string) Fault
	delay   func(key string) time.Duration
	delayed []func() error
	calls   [List + 1]int
}

type object struct {
	data     []byte
	modified time.Time
	archived bool
}

// New returns an empty store without faults.
func New() *Store { return &Store{objects: map[string]object{}} }

// SetFaults sets the function that decides on each call; nil turns faults off. It runs without locks and may block.
func (s *Store) SetFaults(decide func(op Op, key string) Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = decide
}

// SetDelay sets the function that says how long each call takes, with or without a fault.
func (s *Store) SetDelay(delay func(key string) time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = delay
}

// Random gives a share of the calls a fault of any kind.
func Random(seed uint64, share float64) func(Op, string) Fault {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 0))
	return func(Op, string) Fault {
		mu.Lock()
		defer mu.Unlock()
		if random.Float64() >= share {
			return None
		}
		return Fail + Fault(random.IntN(int(Late)))
	}
}

// Repeat applies the changes that Duplicate and Late have held back.
func (s *Store) Repeat() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, apply := range s.delayed {
		_ = apply() // nobody waits for the response
	}
	s.delayed = nil
}

// Keys returns all keys, sorted.
func (s *Store) Keys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.objects))
}

// Calls counts the calls of one kind so far.
func (s *Store) Calls(op Op) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls[op]
}

// begin returns an error if the call ends before it reaches the objects.
func (s *Store) begin(ctx context.Context, op Op, key string) (fault Fault, err error) {
	if err := objectstore.CheckKey(key); err != nil && op != List {
		return None, err
	}
	s.mu.Lock()
	s.calls[op]++
	decide, delay := s.faults, s.delay
	s.mu.Unlock()
	if delay != nil {
		time.Sleep(delay(key))
	}
	if decide != nil {
		fault = decide(op, key)
	}
	if fault == Stall {
		select {
		case <-ctx.Done():
		case <-time.After(StallTime):
		}
	}
	if ctx.Err() == nil && (fault == Fail || fault == Stall) {
		return fault, ErrInjected
	}
	return fault, ctx.Err()
}

func (s *Store) change(ctx context.Context, op Op, key string, apply func() error) error {
	fault, err := s.begin(ctx, op, key)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if fault == Duplicate || fault == Late {
		s.delayed = append(s.delayed, apply)
	}
	if fault != Late {
		err = apply()
	}
	if fault == Late || fault == LoseReply {
		return ErrInjected
	}
	return err
}

// Put implements objectstore.Store.
func (s *Store) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	data := make([]byte, size)
	if _, err := io.ReadFull(body, data); err != nil {
		return err
	}
	return s.change(ctx, Put, key, func() error {
		s.objects[key] = object{data: data, modified: time.Now()}
		return nil
	})
}

// Create implements objectstore.Store.
func (s *Store) Create(ctx context.Context, key string, data []byte) error {
	data = slices.Clone(data)
	return s.change(ctx, Put, key, func() error {
		if _, ok := s.objects[key]; ok {
			return objectstore.ErrExists
		}
		s.objects[key] = object{data: data, modified: time.Now()}
		return nil
	})
}

// Replace implements objectstore.Store.
func (s *Store) Replace(ctx context.Context, key string, old, data []byte) error {
	old, data = slices.Clone(old), slices.Clone(data)
	return s.change(ctx, Put, key, func() error {
		if current := s.objects[key].data; !bytes.Equal(current, old) && !bytes.Equal(current, data) {
			return objectstore.ErrChanged
		}
		s.objects[key] = object{data: data, modified: time.Now()}
		return nil
	})
}

// Archive makes an object unreadable until it is stored again, as a lifecycle rule can.
func (s *Store) Archive(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.objects[key]
	o.archived = true
	s.objects[key] = o
}

// Delete implements objectstore.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	return s.change(ctx, Delete, key, func() error {
		delete(s.objects, key)
		return nil
	})
}

func (s *Store) lookup(key string) (object, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, ok := s.objects[key]
	return o, ok
}

// Get implements objectstore.Store.
func (s *Store) Get(ctx context.Context, key string, from, n int64) (io.ReadCloser, error) {
	fault, err := s.begin(ctx, Get, key)
	if err != nil {
		return nil, err
	}
	o, ok := s.lookup(key)
	if !ok {
		return nil, fmt.Errorf("%s: %w", key, objectstore.ErrNotFound)
	}
	if o.archived {
		return nil, fmt.Errorf("%s: %w", key, objectstore.ErrArchived)
	}
	size := int64(len(o.data))
	if n < 0 {
		n = size - from
	}
	if from < 0 || from > size || n > size-from {
		return nil, fmt.Errorf("%s has only %d bytes: %w", key, size, objectstore.ErrDamaged)
	}
	if fault == LoseReply {
		return io.NopCloser(io.MultiReader(bytes.NewReader(o.data[from:from+n/2]), iotest.ErrReader(ErrInjected))), nil
	}
	return io.NopCloser(bytes.NewReader(o.data[from : from+n])), nil
}

// List implements objectstore.Store.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		if _, err := s.begin(ctx, List, prefix); err != nil {
			yield(objectstore.Object{}, err)
			return
		}
		for _, key := range s.Keys() {
			o, ok := s.lookup(key)
			entry := objectstore.Object{Key: key, Size: int64(len(o.data)), Modified: o.modified, Cold: o.archived}
			if ok && strings.HasPrefix(key, prefix) && !yield(entry, nil) {
				return
			}
		}
	}
}
