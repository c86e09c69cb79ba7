package backup

import "gregor/internal/invariants"

// assertUnneeded precedes the deletion of objects: none may belong to the newest moment. It runs only behind
// invariants.Enabled.
func (e *expiry) assertUnneeded(keys []string) {
	if e.last == nil { // the scope tiered has no moments
		return
	}
	needed := map[string]bool{}
	for _, key := range e.last.parts() {
		needed[key] = true
	}
	for number := e.last.Delta.Base; number <= e.number; number++ {
		needed[indexKey(number)] = true
	}
	for pack := range e.logs.Packs() {
		needed[pack.Key()] = true
	}
	for _, key := range keys {
		if needed[key] {
			invariants.Failf("the backup deletes %s, which its newest moment %d needs", key, e.number)
		}
	}
}
