package manual

import "testing"

func TestDelayedDeliveryTranscript(t *testing.T) {
	t.Parallel()
	replay(t, "docs/delayed-delivery.md", newShell(t).runAsShown)
}
