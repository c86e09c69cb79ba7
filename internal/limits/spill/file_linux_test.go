package spill

import (
	"errors"
	"math"
	"syscall"
	"testing"
)

func TestBufferNeedsTheFreeSpaceThatWasAskedFor(t *testing.T) {
	area := &Area{Dirs: []string{t.TempDir()}}
	if _, err := area.AllocateIfFree(1<<20, math.MaxInt64); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v", err)
	}
}
