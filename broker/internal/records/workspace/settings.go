package workspace

import (
	"cmp"
	"math"
	"strconv"

	"gregor/internal/config"
	"gregor/internal/spill"
)

// For returns a pool of the size that the settings ask for.
func For(s *config.Server) *Pool { return newPool(Bytes(s), MaxRequestBytes(s)) }

// Bytes is the memory for each kind of work on records. It is apart from that of the frames, which a slow sender can
// hold.
func Bytes(s *config.Server) int64 { return cmp.Or(s.QueuedMaxRequestBytes, 256<<20) / 2 }

// MaxRequestBytes is the most that one request may take even when it is alone, or 0 without a memory limit.
func MaxRequestBytes(s *config.Server) int64 { return MemoryLimit(s) / 2 }

// MemoryLimit is the memory that the broker must fit into, or 0.
func MemoryLimit(s *config.Server) int64 {
	limit, _ := strconv.ParseInt(s.Lookup("", "", "gregor.memory.limit.bytes").Value, 10, 64) // config has checked it
	return max(0, limit)
}

// SpillArea returns where the requests go that are larger than an eighth of the memory limit, or nil without a limit.
func SpillArea(s *config.Server) *spill.Area {
	limit := MemoryLimit(s)
	if limit == 0 {
		return nil
	}
	return &spill.Area{HeapBytes: int(min(max(limit/8, 2<<20), math.MaxInt32)), Dirs: s.LogDirs}
}
