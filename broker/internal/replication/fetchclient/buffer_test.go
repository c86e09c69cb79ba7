package fetchclient

import (
	"testing"
	"time"
)

func TestLargeBufferIsKeptOnlyWhileItIsNeeded(t *testing.T) {
	b, now := Buffer{Bytes: make([]byte, 1<<20)}, time.Now()
	respond := func(size int, after time.Duration) {
		b.Bytes, now = b.Bytes[:size], now.Add(after)
		b.Trim(now)
	}
	respond(1<<20, 0)
	respond(100, KeepLargeBuffer-time.Second)
	respond(1<<19, time.Second)
	respond(100, KeepLargeBuffer-time.Second)
	if b.Bytes == nil {
		t.Fatal("released between large responses")
	}
	if respond(100, time.Second); b.Bytes != nil {
		t.Fatal("kept after only small responses")
	}
}
