package manual

import "testing"

func TestTieredStorageTranscript(t *testing.T) {
	t.Parallel()
	replay(t, "docs/operations/tiered-storage.md", newShell(t).runAsShown)
}
