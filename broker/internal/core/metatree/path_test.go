package metatree

import (
	"slices"
	"testing"
)

func TestParents(t *testing.T) {
	got := Parents([]string{"/a/b/c", "/top", "/a/d/e", "/a/b/f"})
	if want := []string{"/a", "/a/b", "/a/d"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
