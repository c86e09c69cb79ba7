package headertext

import (
	"reflect"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string][2]string{
		"trace=t-1": {"trace", "t-1"}, "trace: t-1": {"trace", "t-1"}, "trace:t-1": {"trace", "t-1"},
		"trace = t-1": {"trace", "t-1"}, "trace : t-1": {"trace", "t-1"}, "pad= x ": {"pad", " x "},
		"url=http://x": {"url", "http://x"}, "url: http://x?a=b": {"url", "http://x?a=b"},
		"http://example.com/claim=x": {"http://example.com/claim", "x"}, "sum: YQ==": {"sum", "YQ=="}, "ce:x==": {"ce:x", "="}, "at:12:30": {"at", "12:30"},
		"ce:id=7": {"ce:id", "7"}, "ce:id: 7": {"ce:id", "7"}, "ce:id=": {"ce:id", ""}, "a=b: c": {"a", "b: c"},
		"e=": {"e", ""}, "e:": {"e", ""}, `j="x"`: {"j", `"x"`}, `"a" b: c`: {`"a" b`, "c"}, `"a=b": c`: {"a=b", "c"},
		"n (hex): 00 04": {"n", "\x00\x04"}, "n (hex)=ff": {"n", "\xff"}, `e (quoted): "a\r\nb"`: {"e", "a\r\nb"},
	} {
		if h, err := Parse(text); err != nil || h.Name != want[0] || h.Value == nil || string(h.Value) != want[1] {
			t.Errorf("%q: got %q, %q, %v", text, h.Name, h.Value, err)
		}
	}
	for text, want := range map[string]string{
		"name": "no value", "=x": "no name", ": x": "no name", "n (hex): 0": "pairs", "n (quoted): a": "quotes",
		"n (null): x": "is null",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func FuzzEveryHeaderHasALine(f *testing.F) {
	texts := []string{
		"", "a", " a", "a ", "a=b", "=", "a: b", "a:b", `"a"`, "a (hex)", "(hex)", "a\r\nb", "\x00\x03", "\xff", "ü\u202e",
		"http://x?a=b", "null",
	}
	for _, name := range texts {
		for _, value := range texts {
			f.Add(name, value)
		}
	}
	f.Fuzz(func(t *testing.T, name, value string) {
		for _, h := range []Header{{name, append([]byte{}, value...)}, {name, nil}} {
			line := h.String()
			if got, err := Parse(line); err != nil || !reflect.DeepEqual(got, h) || !isPlain(line) {
				t.Errorf("%q, %q is written as %s, and read as %q, %q, %v", h.Name, h.Value, line, got.Name, got.Value, err)
			}
		}
	})
}
