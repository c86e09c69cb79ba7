package platforms

import "testing"

// launcher returns nothing, because Windows runs its programs itself.
func launcher(*testing.T) []string { return nil }
