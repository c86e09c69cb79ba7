package manual

import "testing"

func TestTieredStorageTranscript(t *testing.T) {
	t.Parallel()
	replay(t, "docs/operations/data-directories.md", newShell(t).runAsShown)
}
