package monitoring

import "testing"

func TestLabelsAreDistinctAndPrintable(t *testing.T) {
	for value, want := range map[string]labelSet{
		"é\"\\\n": `{id="é\"\\\n"}`,
		"\xfe":    `{id="\"\\xfe\""}`,
		"\xff":    `{id="\"\\xff\""}`,
		"\x1b[2J": `{id="\"\\x1b[2J\""}`,
	} {
		if got := labels("id", value); got != want {
			t.Errorf("%q: got %q, want %q", value, got, want)
		}
	}
}
