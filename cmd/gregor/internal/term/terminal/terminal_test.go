package terminal

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestPage(t *testing.T) {
	var out strings.Builder
	err := WritePage(&out, func(p *Page) {
		p.Row("a\tb", new(Seconds(61)), []int32{1, 2})
		p.Row("", (*int64)(nil), "ü\x1b[2J\n\xff\u009b\u202e")
	})
	want := `a\tb  1m1s  1,2` + "\n" + `-     -     ü\x1b[2J\n\xff\u009b\u202e` + "\n"
	if err != nil || out.String() != want {
		t.Errorf("got %q, %v, want %q", out.String(), err, want)
	}
}

func TestConfirm(t *testing.T) {
	for answer, want := range map[string]error{
		"y\n": nil, " YES\r\n": nil, "\n": ErrDeclined, "": ErrDeclined, "yesterday\n": ErrDeclined,
	} {
		if got := NewStreams(strings.NewReader(answer), nil, io.Discard).Confirm("Sure?"); got != want {
			t.Errorf("%q: got %v, want %v", answer, got, want)
		}
	}
}

func FuzzOutputHasNoControlCharacters(f *testing.F) {
	f.Add("a\x1b]0;title\a\x7f\u009b\u2066\n")
	f.Add("\xff\xc2")
	f.Fuzz(func(t *testing.T, text string) {
		var encoded bytes.Buffer
		var decoded string
		if err := cmp.Or(WriteJSON(&encoded, text), json.Unmarshal(encoded.Bytes(), &decoded)); err != nil {
			t.Fatal(err)
		}
		if utf8.ValidString(text) && decoded != text {
			t.Errorf("%q came back as %q", text, decoded)
		}
		output := Escape(text) + strings.TrimSuffix(encoded.String(), "\n")
		if !utf8.ValidString(output) || strings.ContainsFunc(output, IsControl) {
			t.Errorf("%q is printed as %q", text, output)
		}
	})
}
