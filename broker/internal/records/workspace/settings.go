package workspace

import (
	"cmp"
	"strconv"

	"gregor/broker/config"
)

// For returns a pool of the size that the settings ask for.
func For(s *config.Server) *Pool { return newPool(Bytes(s), MaxRequestBytes(s)) }

// Bytes is the memory for each kind of work on records. It is apart from that of the frames, which a slow sender can
// hold.
func Bytes(s *config.Server) int64 { return cmp.Or(s.QueuedMaxRequestBytes, 256<<20) / 2 }

// MaxRequestBytes is the most that one request may take even when it is alone, or 0 without a memory limit.
func MaxRequestBytes(s *config.Server) int64 {
	limit, _ := strconv.ParseInt(s.Lookup("", "", "gregor.memory.limit.bytes").Value, 10, 64) // config has checked it
	return max(0, limit) / 2
}
