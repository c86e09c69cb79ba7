package budget

import "gregor/internal/invariants"

// AssertUnused ends the program if a request still holds or awaits memory. The owner of the budget calls it behind
// invariants.Enabled, when all its requests have ended.
func (b *Budget) AssertUnused(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if used := b.used.Load(); used != 0 {
		invariants.Failf("%d bytes of the memory for %s are in use after the stop", used, name)
	}
	if b.favored != nil {
		invariants.Failf("a request has not left the budget for %s after the stop", name)
	}
}

// assertReleased follows the return of n bytes, which has left used.
func assertReleased(n, used int64) {
	if n < 0 || used < 0 {
		invariants.Failf("%d bytes are released, which leaves %d in use", n, used)
	}
}

// assertProgress follows each change of the queue. mu is held.
func (b *Budget) assertProgress() {
	if waiting := int(b.waiting.Load()); waiting != len(b.queue) {
		invariants.Failf("%d requests count as waiting, but %d are queued", waiting, len(b.queue))
	}
	if len(b.queue) > 0 && b.favored == nil {
		invariants.Failf("%d requests wait for memory, and none is favored", len(b.queue))
	}
}
