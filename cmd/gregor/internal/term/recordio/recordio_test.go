package recordio

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/files/textfile"
)

func readLines(in io.Reader, limit int, raw bool) (lines []string, err error) {
	for r := NewLineReader(in, limit, raw); ; {
		line, err := r.Next()
		if err != nil {
			return lines, err
		}
		lines = append(lines, string(line))
	}
}

func TestLines(t *testing.T) {
	long := strings.Repeat("x", 2*bufferSize-1)
	for text, want := range map[string][]string{
		"":                                   nil,
		"a\n\nb":                             {"a", "", "b"},
		"\xef\xbb\xbfa\r\nb\r\n":             {"a", "b"},
		"\xef\xbb\xbfa\xff\n":                {"a\xff"},
		"\xff\xfea\x00\r\x00\n\x00\xe9\x00":  {"a", "é"},
		"\xff\xfe\x00\x00a\x00\x00\x00":      {"a"},
		"\xfe\xff\x00a":                      {"a"},
		"\xff\x00\rb\n":                      {"\xff\x00\rb"},
		"a\r\rb\r":                           {"a", "", "b"},
		"a\r" + long + "\r" + long + "\r\nb": {"a", long, long, "b"},
		long + "\r\nb":                       {long, "b"},
	} {
		if got, err := readLines(strings.NewReader(text), len(long), false); err != io.EOF || !slices.Equal(got, want) {
			t.Errorf("%.20q: got %.20q, %v", text, got, err)
		}
	}
	endless := strings.NewReader(strings.Repeat(long, 10))
	if _, err := readLines(endless, 100, false); !errors.Is(err, ErrLineTooLong) || endless.Len() == 0 {
		t.Errorf("got %v with %d bytes unread", err, endless.Len())
	}
}

func TestInvalidWideTextIsNotConverted(t *testing.T) {
	for _, text := range []string{
		"\xfe\xff\x00a\x00\n\xd8\x00\x07\n", "\xff\xfea\x00\n\x00b", "\xff\xfea\x00\n\x00\x3d\xd8",
		"\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00\x00\x00\x11\x00",
	} {
		if got, err := readLines(strings.NewReader(text), 100, false); err != textfile.ErrInvalid || !slices.Equal(got, []string{"a"}) {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
	const count = 5000 // more than the buffers of the decoder
	valid := "\xff\xfe" + strings.Repeat("\x3d\xd8\x00\xde\xfd\xff", count)
	got, err := readLines(iotest.HalfReader(strings.NewReader(valid)), 7*count, false)
	if err != io.EOF || !slices.Equal(got, []string{strings.Repeat("😀\ufffd", count)}) {
		t.Errorf("got %.20q, %v", got, err)
	}
}

func TestReadErrorDropsPartialLine(t *testing.T) {
	got, err := readLines(iotest.TimeoutReader(strings.NewReader("whole\npar")), 100, false)
	if err != iotest.ErrTimeout || !slices.Equal(got, []string{"whole"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

func FuzzDelimiter(f *testing.F) {
	f.Add("a;b;;c\r\n;;;;;", ";;")
	f.Add("aaba", "ab")
	f.Fuzz(func(t *testing.T, text, delimiter string) {
		if delimiter == "" {
			return
		}
		r := NewLineReader(strings.NewReader(text), len(text), true)
		r.SplitAt(Delimiter(delimiter))
		want := strings.Split(text, delimiter)
		for i, part := range want {
			got, err := r.Next()
			if isEnd := i == len(want)-1 && part == ""; string(got) != part || (err != nil) != isEnd {
				t.Fatalf("record %d is %q, %v, want %q", i, got, err, part)
			}
		}
	})
}

func FuzzRawLines(f *testing.F) {
	f.Add("\xff\xfea\r\n\nb")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := readLines(strings.NewReader(text), len(text), true)
		if err != io.EOF || strings.Join(got, "\n") != strings.TrimSuffix(text, "\n") {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func FuzzJSONRoundTrip(f *testing.F) {
	f.Add("", "", false)
	f.Add("\xff\x00", "\"\\\n\ufffd<", false)
	f.Add("null", "\x1b\x7f\u009b\u202e", true)
	f.Fuzz(func(t *testing.T, a, b string, onTerminal bool) {
		var out bytes.Buffer
		w := NewWriter(terminal.Streams{Out: &out, OutIsTerminal: onTerminal}, terminal.JSON, nil)
		for _, want := range []kgo.Record{
			{Key: []byte(a), Value: []byte(b), Headers: []kgo.RecordHeader{{Key: a, Value: []byte(b)}, {Key: a}}},
			{Value: []byte(a), Timestamp: time.UnixMilli(0)},
			{Key: []byte(b), Headers: []kgo.RecordHeader{{Key: b, Value: []byte(a)}}},
		} {
			want.Partition = -1
			out.Reset()
			if err := w.Write([]*kgo.Record{&want}); err != nil {
				t.Fatal(err)
			}
			if got, err := new(JSONParser).Parse(out.Bytes()); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v, %v, want %+v", &out, got, err, want)
			}
			if onTerminal && strings.ContainsFunc(strings.TrimSuffix(out.String(), "\n"), terminal.IsControl) {
				t.Errorf("%q has a control character", &out)
			}
		}
	})
}

func TestParseJSONRejects(t *testing.T) {
	for line, want := range map[string]string{
		`{"key":"k"}`:                              `"value" is missing`,
		`{"value":"a","value":null}`:               "duplicate",
		`{"value":"\ud83d cut off"}`:               "surrogate",
		`{"value":1,"partition":4294967296}`:       `"partition"`,
		`{"value":1,"timestamp":1.5}`:              `"timestamp"`,
		`{"id":1}`:                                 `unknown field "id"`,
		`{`:                                        "does not end on this line",
		`[1]`:                                      "must be an object",
		`{"value":1}{"value":2}`:                   "more text",
		`{"value":"a","value_base64":"YQ=="}`:      "both",
		`{"value_base64":"!"}`:                     "base64",
		`{"value":1,"headers":[{"value":1}]}`:      `header 1 has no "key"`,
		`{"value":1,"headers":{}}`:                 `"headers" must be an array`,
		`{"value":1,"timestamp":1700000000000000}`: "milliseconds",
		"{\"value\":\"\xff\"}":                     "not UTF-8",
	} {
		if _, err := new(JSONParser).Parse([]byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestParserReusesMemoryExceptForHeaders(t *testing.T) {
	var p JSONParser
	first, err := p.Parse([]byte(`{"value":null,"headers":[{"key":"h","value":"kept"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	line := []byte(`{"topic":"t","timestamp":1700000000000,"key_base64":"/w==","value":"a\nb","headers":[]}`)
	if n := testing.AllocsPerRun(100, func() { _, err = p.Parse(line) }); n > 0 || err != nil {
		t.Errorf("got %v allocations, %v", n, err)
	}
	if got := string(first.Headers[0].Value); got != "kept" {
		t.Errorf("the header changed to %q", got)
	}
}

func FuzzParserAgreesWithEncodingJSON(f *testing.F) {
	f.Add(`{"\u0076alue":"\ud83d\ude00","key":{"a":[1]},"partition":null,"headers":[{"key":"","value_base64":""}]}`)
	f.Add(`{"value":"",}`)
	f.Fuzz(func(t *testing.T, line string) {
		got, err := new(JSONParser).Parse([]byte(line))
		if err != nil {
			return
		}
		var fields map[string]json.RawMessage
		if err := json.Unmarshal([]byte(strings.TrimSpace(line)), &fields); err != nil {
			t.Fatalf("accepted despite %v", err)
		}
		var want *string
		if json.Unmarshal(fields["value"], &want) == nil && want != nil && (got.Value == nil || string(got.Value) != *want) {
			t.Errorf("got %q, want %q", got.Value, *want)
		}
	})
}
