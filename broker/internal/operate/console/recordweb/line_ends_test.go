package recordweb

import "testing"

func TestRestoreLineEnds(t *testing.T) {
	for _, c := range []struct{ stored, edited, want string }{
		{"a", "a\nb", "a\nb"},
		{"a\r\nb\r\n", "a\nB\nnew\n", "a\r\nB\r\nnew\r\n"},
		{"a\r\nb\nc\rd", "a\nB\nc\nd", "a\r\nB\nc\rd"},
		{"a\r\nb\nc\rd", "b\nnew\nc\nD", "b\nnew\rc\rD"},
		{"h\r\n\r\nx\n\ny", "H\n\nx\n\ny", "H\r\n\r\nx\n\ny"},
		{"a\r\nb", "ab", "ab"},
	} {
		if got := restoreLineEnds(c.edited, c.stored); got != c.want {
			t.Errorf("%q, edited to %q: got %q, want %q", c.stored, c.edited, got, c.want)
		}
	}
}
