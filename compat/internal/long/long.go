package long

import (
	"os"
	"testing"
)

// Only skips the test unless GREGOR_COMPAT_LONG=1.
func Only(tb testing.TB) {
	tb.Helper()
	if os.Getenv("GREGOR_COMPAT_LONG") != "1" {
		tb.Skip("a long test; set GREGOR_COMPAT_LONG=1 to run it")
	}
}
