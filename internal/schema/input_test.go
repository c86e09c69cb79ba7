package schema

import (
	"errors"
	"strings"
	"testing"
)

func TestDatesAsText(t *testing.T) {
	logical := func(kind, name string) string { return `{"type":"` + kind + `","logicalType":"` + name + `"}` }
	date, millis := logical("int", "date"), logical("long", "timestamp-millis")
	for _, c := range [][3]string{
		{date, "1969-12-31", "-1"},
		{date, "2026-02-30", ""},
		{date, "2026-01-01 10:00", ""},
		{logical("int", "time-millis"), "0:01", "60000"},
		{logical("long", "time-micros"), "00:00:01.000002", "1000002"},
		{millis, "1970-01-01T01:00:00.5+01:00", "500"},
		{millis, "1970-01-01 00:01", "60000"},
		{millis, "9999-12-31", "253402214400000"},
		{millis, "1970-01-01T00:00:00.0005Z", ""},
		{logical("long", "timestamp-nanos"), "9999-12-31", ""},
		{logical("long", "local-timestamp-micros"), "1970-01-01 00:00:01", "1000000"},
		{logical("long", "local-timestamp-micros"), "1970-01-01T00:00:01+02:00", ""},
		{`["null",` + date + `]`, "1970-01-02", "1"},
		{`[` + date + `,"string"]`, "1970-01-02", `{"string":"1970-01-02"}`},
	} {
		s := parse(t, Avro, c[0])
		payload, err := s.Encode(nil, nil, []byte(`"`+c[1]+`"`))
		if got, _ := s.Decode(nil, payload, 0); string(got) != c[2] {
			t.Errorf("%v: got %s, %v", c, got, err)
		}
		if err != nil {
			_, example, _ := strings.Cut(err.Error(), "such as ")
			if _, again := s.Encode(nil, nil, []byte(example)); again != nil {
				t.Errorf("the example in %q is refused: %v", err, again)
			}
		}
	}
}

func TestPatternsWithLookahead(t *testing.T) {
	s := parse(t, JSON, `{"additionalProperties":false,"patternProperties":{"^n(?!o)":{"type":"integer"}},
		"properties":{"n1":{"minimum":5},"p":{"pattern":"^(?=.*\\d)\\p{L}\\w+$"},"q":{"not":{"pattern":"(.)\\1"}}}}`)
	for value, want := range map[string]string{
		`{"p":"é1","q":"ab","n":1,"n1":5}`: "", `{"p":7}`: "", `{"p":"ab"}`: "(?=", `{"p":"a1\n"}`: "(?=", `{"p":""}`: "(?=",
		`{"q":"aa"}`: "excludes", `{"n":"x"}`: "integer", `{"n1":"x"}`: "integer", `{"n1":4}`: "minimum", `{"no":1}`: "additional",
	} {
		_, err := s.Encode(nil, nil, []byte(value))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", value, err, want)
		}
	}
}

func TestBacktrackingHasATimeLimit(t *testing.T) {
	s := parse(t, JSON, `{"not":{"pattern":"^(?=a)(a|aa)+\\1$"}}`)
	if _, err := s.Encode(nil, nil, []byte(`"`+strings.Repeat("a", 100)+`!"`)); !errors.Is(err, ErrTooComplex) {
		t.Errorf("got %v", err)
	}
}

func TestJSONValuesAreComparedByMeaning(t *testing.T) {
	for _, c := range []struct{ schema, valid, invalid string }{
		{`{"enum":["é",10,{"a":[1],"b":null}]}`, `"\u00e9"`, `"e"`},
		{`{"enum":["é",10,{"a":[1],"b":null}]}`, `1e1`, `"10"`},
		{`{"enum":["é",10,{"a":[1],"b":null}]}`, `{ "b":null, "\u0061":[1.0] }`, `{"a":[1]}`},
		{`{"uniqueItems":true}`, `[1,"1",[1],true,null]`, `[{"a":1,"b":2},{"b":2.0,"a":1}]`},
		{`{"required":["a\"b"],"propertyNames":{"maxLength":3}}`, `{"a\"b":[]}`, `{"a\"b":[],"long":{}}`},
		{`{"maxLength":1,"type":["string","integer"]}`, `"\ud83d\ude00"`, `1e999`},
	} {
		s := parse(t, JSON, c.schema)
		if _, err := s.Encode(nil, nil, []byte(c.valid)); err != nil {
			t.Errorf("%s refuses %s: %v", c.schema, c.valid, err)
		}
		if _, err := s.Encode(nil, nil, []byte(c.invalid)); err == nil {
			t.Errorf("%s accepts %s", c.schema, c.invalid)
		}
	}
}
