package recordmatch

import (
	"bytes"
	"encoding/json"
	"math/big"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"gregor/internal/protocol"
	"gregor/log/batch"
)

func conditions(texts ...string) (all [][]byte) {
	for _, text := range texts {
		all = append(all, []byte(text))
	}
	return all
}

func compile(t *testing.T, f protocol.Filter) *Matcher {
	t.Helper()
	m, err := Compile(f)
	if err != nil {
		t.Fatal(err)
	}
	return &m
}

func valued(value string) *batch.Record { return &batch.Record{Value: []byte(value)} }

const order = `{"id": 9007199254740993, "total": 12.50, "zero": -0.0, "huge": 1e9999999999999999999999, "code": "007",
	"paid": true, "note": null, "empty": "", "text": "true", "name": "M\u00fcller \"M\"", "caf\u00e9": 1, "eq": "a=b",
	"customer": {"address": {"city": "Oslo"}}, "http.status": 404, "twice": 1, "twice": 2, "years": {"2024": "x"},
	"tags": ["red", ["deep"]], "none": [], "items": [{"sku": "A", "n": 1}, {"sku": "B", "n": 2}]}`

func TestFields(t *testing.T) {
	for want, all := range map[bool][]string{
		true: {
			"id=9007199254740993", "id=9.007199254740993e15", "total=12.5", "total=1250E-2", "zero=0", "code=007",
			"huge=1e9999999999999999999999", `code="007"`, "paid=true", "text=true", "note=null", "note", "none", "empty=",
			`name=Müller "M"`, `name="M\u00fcller \"M\""`, "café=1", "eq=a=b", "customer.address.city=Oslo", "customer",
			"http.status=404", "twice=1", "twice=2", "years.2024=x", "tags=red", "tags=deep", "items.sku=B",
			"items.1.sku=B", ".items[0].sku=A", "$.items[*].n=2", "items[].n", " paid = true ", "items.sku=A & items.n=2",
		},
		false: {
			"id=9007199254740992", `id="9007199254740993"`, "total=125", "total=-12.5", "huge=0", "code=7",
			"huge=1e9999999999999999999998", `paid="true"`, "note=", "absent", "absent=null", "city=Oslo", "customer=Oslo",
			"customer.address.city=oslo", "customer.address.city.x", "custom", "http=404", "items.0.sku=B", "items.2",
			"none=", "paid=true & total=1",
		},
	} {
		for _, fields := range all {
			m := compile(t, protocol.Filter{Fields: conditions(strings.Split(fields, " & ")...)})
			if got := m.Match(valued(order)); got != want || m.NotJSON() {
				t.Errorf("%s: got %t, and %t for NotJSON", fields, got, m.NotJSON())
			}
		}
	}
}

func TestValuesOfEveryShape(t *testing.T) {
	nested := func(n int) string { return strings.Repeat("[", n) + `{"a":1}` + strings.Repeat("]", n) }
	for _, test := range []struct {
		value          string
		match, notJSON bool
	}{
		{"\ufeff {\"a\":1}\r\n", true, false},
		{"\x00\x00\x00\x01\x07" + `{"a":1}`, true, false},
		{"{\"b\":\"\xff\\ud800\",\"a\":1}", true, false},
		{nested(9_999), true, false},
		{"", false, false},
		{nested(10_000), false, true},
		{`{"a":1,`, false, true},
		{`{"a":1} {}`, false, true},
		{`{"a":1,2:3}`, false, true},
		{"a=1", false, true},
		{"\x00\x00\x00\x00\x01\x02a", false, true},
	} {
		m := compile(t, protocol.Filter{Fields: conditions("a=1")})
		if got := m.Match(valued(test.value)); got != test.match || m.NotJSON() != test.notJSON {
			t.Errorf("%.40q: got %t, and %t for NotJSON", test.value, got, m.NotJSON())
		}
		if !m.Match(valued(`{"a":1}`)) || m.Match(valued(`{}`)) {
			t.Errorf("%.40q has changed the result for later values", test.value)
		}
	}
}

func TestText(t *testing.T) {
	for _, test := range []struct {
		value, text   string
		exact, folded bool
	}{
		{"an Error here", "Error", true, true},
		{"an Error here", "ERROR", false, true},
		{"ΟΔΟΣ Müller", "οδος MÜLLER", false, true},
		{"\x00\xff\xfeA", "\xff\xfea", false, true},
		{"\xff", "\xfe", false, false},
		{"", "a", false, false},
		{`{"name":"M\u00fcller"}`, "Müller", true, true},
		{`"M\u00FCller"`, "MÜLLER", false, true},
		{`"M\u00fcller"`, `\u00fc`, true, true},
		{`"\ud83d\ude00 a\/b\n"`, "😀 a/b\n", true, true},
		{`"M\\u00fcller"`, "Müller", false, false},
		{`\ud83d \x \u00fc\u00`, `\ud83d \x ü\u00`, true, true},
	} {
		for ignoreCase, want := range map[bool]bool{false: test.exact, true: test.folded} {
			m := compile(t, protocol.Filter{Texts: conditions(test.text), IgnoreCase: ignoreCase})
			// The paddings move the value across the end of the first part that is folded.
			for padding := foldBytes - len(test.value); padding <= foldBytes; padding++ {
				if got := m.Match(valued(strings.Repeat(".", padding) + test.value)); got != want {
					t.Errorf("%+v after %d bytes, ignoring case %t: got %t", test, padding, ignoreCase, got)
				}
			}
		}
	}
}

func TestATextIsFoundInEveryPlace(t *testing.T) {
	for _, text := range []string{"a", "ab", "a\x80\x00", "alphabet", "a text of over 16 bytes"} {
		for _, filler := range []string{"a.", "\x00\xff", "a", text[:len(text)-1] + "."} {
			around := strings.Repeat(filler, 40)[:40]
			for at := range len(around) + 1 {
				for _, value := range []string{around[:at], around[:at] + text, around[:at] + text + around[at:]} {
					if got := hasText([]byte(value), []byte(text)); got != strings.Contains(value, text) {
						t.Errorf("%q in %q: got %t", text, value, got)
					}
				}
			}
		}
	}
}

func withHeaders(t *testing.T, value string, headers ...batch.RecordHeader) *batch.Record {
	var builder batch.Builder
	builder.Reset(batch.Options{})
	builder.Append(0, nil, []byte(value), headers...)
	stored, err := builder.Finish(nil)
	var reader batch.Reader
	var record batch.Record
	if err != nil || reader.Reset(stored, batch.DefaultMaxDecompressed) != nil || !reader.Next(&record) {
		t.Fatal(err, reader.Err())
	}
	return &record
}

func TestHeaders(t *testing.T) {
	record := withHeaders(t, "", []batch.RecordHeader{
		{Key: "hop", Value: []byte("a")}, {Key: "hop", Value: []byte("b=c: d")}, {Key: "null"},
		{Key: "empty", Value: []byte{}}, {Key: "ce:id", Value: []byte("\xff")},
	}...)
	for want, all := range map[bool][]string{
		true: {
			"hop", "hop=a", "hop: a", "hop:a", "hop = a", "hop=b=c: d", "hop: b=c: d", "null", "null: null", "null (null):",
			"empty=", "empty: (empty)", "ce:id=\xff", "ce:id", "ce:id (hex): ff",
		},
		false: {"Hop", "hop=", "hop=b", "hop:b", "null=", "absent", "absent=", "empty=a", "empty (null):", "ce:other"},
	} {
		for _, header := range all {
			if got := compile(t, protocol.Filter{Headers: conditions(header)}).Match(record); got != want {
				t.Errorf("%q: got %t", header, got)
			}
		}
	}
}

func TestRefusedFilters(t *testing.T) {
	for want, filters := range map[string][]protocol.Filter{
		"is empty":          {{Texts: conditions("")}, {Fields: conditions("")}, {Headers: conditions("")}},
		"at most 8":         {{Fields: slices.Repeat(conditions("a"), MaxConditions+1)}},
		"shorten it":        {{Texts: conditions(strings.Repeat("a", MaxTextBytes+1))}},
		"add a text":        {{IgnoreCase: true, Fields: conditions("a")}},
		"has no":            {{Fields: conditions("=1")}, {Fields: conditions(".")}, {Headers: conditions("=1")}},
		"not a JSON string": {{Fields: conditions(`a="b`)}, {Fields: conditions(`a="b"c`)}},
		"field within it":   {{Fields: conditions(`a={"b":1}`)}, {Fields: conditions("a=[1]")}},
		"no other comparisons": {
			{Fields: conditions("a>1")}, {Fields: conditions("a!=1")}, {Fields: conditions("a==1")},
			{Fields: conditions(`"a": 1`)},
		},
	} {
		for _, f := range filters {
			if _, err := Compile(f); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%.40q: got %v, want %q", slices.Concat(f.Texts, f.Fields, f.Headers), err, want)
			}
		}
	}
}

func TestMatchingDoesNotAllocate(t *testing.T) {
	record := withHeaders(t, order, batch.RecordHeader{Key: "h", Value: []byte("v")})
	m := compile(t, protocol.Filter{
		Texts: conditions("OSLO"), IgnoreCase: true, Headers: conditions("h=v"),
		Fields: conditions("total=12.5", "items.1.sku=B", "café"),
	})
	matched := false
	if n := testing.AllocsPerRun(10, func() { matched = m.Match(record) }); n > 0 || !matched {
		t.Errorf("%v allocations, and the result %t", n, matched)
	}
}

// FuzzField requires that a value is left as it was, and is taken for JSON exactly when encoding/json does.
func FuzzField(f *testing.F) {
	f.Add([]byte("items.1.sku=B"), []byte(order))
	f.Add([]byte(`a="\u00fc"`), []byte(`[{"a":"ü"},]`))
	f.Fuzz(func(t *testing.T, condition, value []byte) {
		m, err := Compile(protocol.Filter{Fields: [][]byte{condition}})
		if err != nil {
			return
		}
		record := valued(string(value))
		if m.Match(record) && m.NotJSON() || !bytes.Equal(record.Value, value) {
			t.Fatalf("%q has matched without being JSON, or has become %q", value, record.Value)
		}
		if len(value) > 0 && (value[0] == '{' || value[0] == '[') && m.NotJSON() == json.Valid(value) {
			t.Fatalf("NotJSON is %t for %q", m.NotJSON(), value)
		}
	})
}

func FuzzEscapedText(f *testing.F) {
	f.Add("a<ü", "\u2028\\u0041\n", true)
	f.Fuzz(func(t *testing.T, before, text string, ignoreCase bool) {
		m, err := Compile(protocol.Filter{Texts: conditions(text), IgnoreCase: ignoreCase})
		if err != nil {
			return
		}
		m.Match(valued(before)) // anything, with broken escapes too
		value, _ := json.Marshal(before + " " + text)
		if utf8.ValidString(text) && !m.Match(valued(string(value))) {
			t.Fatalf("%q is not found in %s", text, value)
		}
	})
}

func FuzzNumbers(f *testing.F) {
	numbers := []string{"0", "-0e5", "100", "1e2", "1.00E+02", "0.0100", "1e-2", "10.01", "1001e-2", "-100", "1", "10.1"}
	for i, a := range numbers {
		f.Add(a, numbers[(i+1)%len(numbers)])
	}
	exact := func(text string) (*big.Rat, bool) {
		_, exponent, _ := strings.Cut(strings.ToLower(text), "e")
		if len(exponent) > 4 || !json.Valid([]byte(text)) {
			return nil, false
		}
		return new(big.Rat).SetString(text)
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		x, okX := exact(a)
		y, okY := exact(b)
		if !okX || !okY {
			return
		}
		if n := parseNumber([]byte(a)); n.equals(parseNumber([]byte(b))) != (x.Cmp(y) == 0) {
			t.Fatalf("%s and %s are compared wrongly", a, b)
		}
	})
}

func TestAShownFormMatchesOnlyWhatIsShownThatWay(t *testing.T) {
	long := strings.Repeat("Loading ", 30)
	for want, pairs := range map[bool][][2]string{
		true: {
			{"Loading…", "Loading…"}, {long[:previewBytes] + "…", long}, {"41 42 43", "\x00ABC"}, {`"a": 1`, `{"a":1}`},
			{"00000000  41 42 43  |ABC|", "ABC"}, {`a\tb`, "a\tb"}, {"[\n  {},\n  1\n]", "[{},1]"},
		},
		false: {
			{"Loading…", "Loading data"}, {"Loading…", long}, {"41 42 43", "ABC"}, {`"a": 1`, `log {"a":1}`},
			{`"a": "x, y"`, `{"a":"x,y"}`}, {`\u0041`, "A"}, {`\x41`, "A"}, {`a\/b`, "a/b"},
		},
	} {
		for _, pair := range pairs {
			text, data := pair[0], pair[1]
			if compile(t, protocol.Filter{Texts: conditions(text)}).Match(valued(data)) != want {
				t.Errorf("the text %q in %q: want %t", text, data, want)
			}
			var byKey Matcher
			byKey.RequireKey([]byte(text))
			if !want && byKey.Match(&batch.Record{Key: []byte(data)}) {
				t.Errorf("%q finds the key %q", text, data)
			}
		}
	}
}
