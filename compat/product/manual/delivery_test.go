package manual

import "testing"

func TestDelayedDeliveryTranscript(t *testing.T) {
	t.Parallel()
	replay(t, "docs/guides/delayed-delivery.md", newShell(t).runAsShown)
}
