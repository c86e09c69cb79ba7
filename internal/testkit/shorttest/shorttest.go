// Package shorttest makes exhaustive tests smaller under -short, which `make test` and `make race` set. `make unit`
// runs them in full. Do not use it to reduce the concurrency of a test, because the race detector needs that.
package shorttest

import (
	"iter"
	"testing"
)

// Pick returns full, or short under -short.
func Pick[T any](full, short T) T {
	if testing.Short() {
		return short
	}
	return full
}

// Stride is the step of a loop over crash points, bytes or bits. It is prime so that a short run still meets each kind
// of case where the kinds take turns.
func Stride() int { return Pick(1, 11) }

// Sample yields the cases that are a Stride apart, and the last one, with their indexes.
func Sample[T any](cases []T) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		for i, c := range cases {
			if (i%Stride() == 0 || i == len(cases)-1) && !yield(i, c) {
				return
			}
		}
	}
}
