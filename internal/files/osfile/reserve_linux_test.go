package osfile

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestReserveGrowsTheTable(t *testing.T) {
	const files = 600
	ReserveDescriptors(files)
	status, err := os.ReadFile("/proc/self/status")
	_, line, found := strings.Cut(string(status), "FDSize:")
	if !found {
		t.Skipf("the kernel does not show the size of the table: %v", err)
	}
	var size int
	if _, err := fmt.Sscan(line, &size); err != nil || size < files {
		t.Errorf("the table has %d entries, want %d: %v", size, files, err)
	}
}
