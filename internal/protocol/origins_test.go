package protocol

import (
	"encoding/json"
	"testing"
)

func TestOriginsKeepTheirStoredForm(t *testing.T) {
	const stored = "a,b:2,c:5"
	all := ParseOrigins(stored)
	sent, _ := json.Marshal(all)
	if all.String() != stored || string(sent) != `[{"id":"a"},{"id":"b","end":2},{"id":"c","end":5}]` {
		t.Errorf("got %s and %s", all, sent)
	}
	for offset, want := range []string{"b", "b", "c", "c", "c", ""} {
		if got := all.At(int64(offset)); got != want {
			t.Errorf("offset %d counts under %q, want %q", offset, got, want)
		}
	}
}
