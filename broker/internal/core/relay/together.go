package relay

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"sync"
)

// Together makes calls at once, so that a broker that hangs is waited for only once. It returns when all have ended,
// with the error of the first in the list that has failed.
//
// If a call panics, so does Together. The console and the answers to questions recover only on their own goroutines,
// and a panic on any other would end the broker.
func Together(calls ...func() error) error {
	errs, panics := make([]error, len(calls)), make([]string, len(calls))
	var running sync.WaitGroup
	for i, call := range calls {
		running.Go(func() {
			defer func() {
				if cause := recover(); cause != nil {
					panics[i] = fmt.Sprintf("%v\n%s", cause, debug.Stack())
				}
			}()
			errs[i] = call()
		})
	}
	running.Wait()
	if first := cmp.Or(panics...); first != "" {
		panic(first)
	}
	return cmp.Or(errs...)
}
