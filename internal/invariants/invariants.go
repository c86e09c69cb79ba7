package invariants

import (
	"fmt"
	"runtime/debug"
)

// Failf ends the program with a message that names the broken rule, and with the stack of its caller.
func Failf(format string, args ...any) {
	report := fmt.Sprintf("invariant violated: %s\n\n%s", fmt.Sprintf(format, args...), debug.Stack())
	// The broker recovers from the panics of requests and jobs, which would hide this one from the test.
	go panic(report)
	select {}
}

// Check ends the program like [Failf] if err is not nil.
func Check(err error) {
	if err != nil {
		Failf("%v", err)
	}
}
