//go:build simulation

package simulation

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

var standstill = flag.Duration("standstill", 2*time.Minute, "the real time that one virtual second may take")

// watchdog ends the process when virtual time stands still, which a loop without a wait causes. Such a loop may also
// take all memory long before the test times out.
type watchdog struct{ seconds atomic.Int64 }

// count must run in the bubble, until done is closed.
func (w *watchdog) count(done <-chan struct{}) {
	for {
		select {
		case <-done:
			return
		case <-time.After(time.Second):
			w.seconds.Add(1)
		}
	}
}

// watch must run outside the bubble, until done is closed.
func (w *watchdog) watch(done <-chan struct{}) {
	for {
		before := w.seconds.Load()
		select {
		case <-done:
			return
		case <-time.After(*standstill):
		}
		if w.seconds.Load() == before {
			fmt.Printf("virtual time stands still after %d seconds. These goroutines are busy:\n%s", before, busyGoroutines())
			os.Exit(1)
		}
	}
}

// busyGoroutines returns the stacks of those that can run in any of a few moments.
func busyGoroutines() string {
	var busy []string
	buffer := make([]byte, 16<<20)
	for range 20 {
		for stack := range strings.SplitSeq(string(buffer[:runtime.Stack(buffer, true)]), "\n\n") {
			state, calls, _ := strings.Cut(stack, "\n")
			if strings.Contains(state, "runnable") && !slices.Contains(busy, calls) {
				busy = append(busy, calls)
			}
		}
		runtime.Gosched()
	}
	return strings.Join(busy, "\n\n") + "\n"
}
