package logdir

import (
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// The crash tests open thousands of logs, whose pooled buffers survive a collection. With a high GOGC the heap would
	// grow to gigabytes, and page faults would take as long as the tests.
	debug.SetMemoryLimit(192 << 20)
	goleak.VerifyTestMain(m)
}
