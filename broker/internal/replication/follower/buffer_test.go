package follower

import (
	"testing"
	"time"
)

func TestLargeBufferIsKeptOnlyWhileItIsNeeded(t *testing.T) {
	b, now := buffer{bytes: make([]byte, 1<<20)}, time.Now()
	respond := func(size int, after time.Duration) {
		b.bytes, now = b.bytes[:size], now.Add(after)
		b.trim(now)
	}
	respond(1<<20, 0)
	respond(100, keepLargeBuffer-time.Second)
	respond(1<<19, time.Second)
	respond(100, keepLargeBuffer-time.Second)
	if b.bytes == nil {
		t.Fatal("released between large responses")
	}
	if respond(100, time.Second); b.bytes != nil {
		t.Fatal("kept after only small responses")
	}
}
