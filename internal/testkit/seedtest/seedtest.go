// Package seedtest chooses the seeds of randomized tests. They are the same in every run, unless TEST_SEED sets the
// first seed or TEST_SEEDS their number:
//
//	TEST_SEED=1000 go test ./...
//	TEST_SEEDS=50 go test ./log/logdir -run RandomHistories
//
// These are environment variables because a flag would fail in every package that does not define it.
package seedtest

import (
	"encoding/binary"
	"iter"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
)

const (
	firstVariable = "TEST_SEED"
	countVariable = "TEST_SEEDS"
)

// Range yields count seeds, beginning with 0. It logs how to repeat the first one that fails.
func Range(tb testing.TB, count uint64) iter.Seq[uint64] {
	first := lookup(tb, firstVariable, 0)
	count = lookup(tb, countVariable, count)
	try := func(seed uint64, yield func(uint64) bool) bool {
		failedBefore := tb.Failed()
		defer func() { // also runs after Fatal
			if tb.Failed() && !failedBefore {
				tb.Logf("repeat this with %s=%d %s=1", firstVariable, seed, countVariable)
			}
		}()
		return yield(seed)
	}
	return func(yield func(uint64) bool) {
		for i := range count {
			if !try(first+i, yield) {
				return
			}
		}
	}
}

// RangeShort is Range with another count under -short, for tests that are slow with the race detector.
func RangeShort(tb testing.TB, count, short uint64) iter.Seq[uint64] {
	if testing.Short() {
		return Range(tb, short)
	}
	return Range(tb, count)
}

// One returns the seed of a test that needs only one.
func One(tb testing.TB) uint64 { return lookup(tb, firstVariable, 1) }

// Rand returns a generator with the seed of One. Every call begins the same sequence.
func Rand(tb testing.TB) *rand.Rand { return New(One(tb)) }

// New returns a generator that goroutines may share. Its lock orders them, so a test that looks for data races gives
// each goroutine a generator of its own.
func New(seed uint64) *rand.Rand { return rand.New(&lockedSource{source: rand.NewPCG(seed, 0)}) }

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}

// Noise returns a source of bytes that do not compress, with the seed of One. Every call begins the same sequence.
// Its Read never fails.
func Noise(tb testing.TB) *rand.ChaCha8 {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], One(tb))
	return rand.NewChaCha8(seed)
}

func lookup(tb testing.TB, variable string, fallback uint64) uint64 {
	text := os.Getenv(variable)
	if text == "" {
		return fallback
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		tb.Fatalf("%s is %q: set it to a number that is not negative, or unset it", variable, text)
	}
	return n
}
