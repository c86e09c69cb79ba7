package recordio

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/term/terminal"
)

// kcatString quotes as kcat does: it escapes control characters, and copies all other bytes.
func kcatString(s string) string {
	quoted := []byte{'"'}
	for _, b := range []byte(s) {
		switch i := strings.IndexByte("\"\\\b\f\n\r\t", b); {
		case i >= 0:
			quoted = append(quoted, '\\', `"\bfnrt`[i])
		case b < ' ':
			quoted = fmt.Appendf(quoted, `\u%04X`, b)
		default:
			quoted = append(quoted, b)
		}
	}
	return string(quoted) + `"`
}

func FuzzKcatRoundTrip(f *testing.F) {
	f.Add("", "")
	f.Add("\xff\x00\xc3\"", "\xe2\x82\\é\r\n\x1f\x7f\xed\xa0\x80\xf0")
	f.Fuzz(func(t *testing.T, a, b string) {
		want := kgo.Record{
			Key: []byte(a), Value: []byte(b), Partition: 2, Timestamp: time.UnixMilli(17),
			Headers: []kgo.RecordHeader{{Key: a, Value: []byte(b)}, {Key: a}},
		}
		var p JSONParser
		for _, headers := range []string{`[%[1]s,%[2]s,%[1]s,null]`, `{%[1]s:%[2]s,%[1]s:null}`, `{%[1]s:[%[2]s,null]}`} {
			line := fmt.Sprintf(`{"topic":"t","partition":2,"offset":9,"tstype":"create","ts":17,"broker":1,"headers":`+
				headers+`,"key":%[1]s,"payload":%[2]s}`, kcatString(a), kcatString(b))
			if got, err := p.Parse([]byte(line)); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%q: got %+v, %v", line, got, err)
			}
		}
	})
}

func TestKcatLinesAmongOurs(t *testing.T) {
	var p JSONParser
	for _, tc := range []struct {
		line string
		want []byte
	}{
		{`{"key":null,"payload":null,"ts":-1}`, nil},
		{`{"value":{"payload":1}}`, []byte(`{"payload":1}`)},
		{`{"payload":"\ud83d\ude00\/"}`, []byte("😀/")},
	} {
		want := kgo.Record{Value: tc.want, Partition: -1}
		if got, err := p.Parse([]byte(tc.line)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", tc.line, got, err)
		}
	}
}

func TestKcatLinesThatWouldChangeTheRecord(t *testing.T) {
	for line, want := range map[string]string{
		`{"payload":null,"payload_error":"no schema"}`: "without -s",
		`{"key":"1","key_schema_id":1,"payload":"v"}`:  "without -s",
		`{"payload":{"id":1}}`:                         "cannot be written back",
		`{"payload":"a","payload":"b"}`:                "duplicate",
		`{"payload":"a","value":"b"}`:                  `unknown field "value"`,
		`{"headers":["h"],"payload":"a"}`:              "a name and a value",
		`{"headers":[null,"v"],"payload":"a"}`:         "a name and a value",
		`{"payload":"\ud83d"}`:                         "surrogate",
		`{"payload":"a","ts":1700000000000000}`:        `"ts"`,
		`{"payload":"cut o`:                            "does not end",
		`{"payload":"a"}{"payload":"b"}`:               "more text",
	} {
		if _, err := new(JSONParser).Parse([]byte(line)); !errors.Is(err, ErrKcat) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func FuzzKcatParser(f *testing.F) {
	f.Add(`{"headers":{"a":["b",`)
	f.Add(`{"headers":["a","\u12"],"payload":"\`)
	f.Fuzz(func(t *testing.T, line string) {
		var p kcatParser
		if _, err := p.parse([]byte(line)); err == nil && !p.hasPayload([]byte(line)) {
			t.Error("accepted without a payload")
		}
	})
}

func TestTemplate(t *testing.T) {
	record := &kgo.Record{
		Topic: "t", Partition: 1, Offset: 7, Timestamp: time.UnixMilli(9), Value: []byte("\x1bv"),
		Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "a"}, {Key: "b", Value: []byte{}}},
	}
	for _, tc := range []struct {
		text, want string
		onTerminal bool
	}{
		{`%t [%p] %o at %T\n`, "t [1] 7 at 9\n", false},
		{`%k|%K|%s|%S|%R`, "|-1|\x1bv|2|\x00\x00\x00\x02", false},
		{`%h 100%%s`, "a=1,a=NULL,b= 100%s", false},
		{`\t\r\0\\n\x25s\xffa`, "\t\r\x00\\n%s\xffa", false},
		{`%s\n`, `\x1bv` + "\n", true},
	} {
		var out bytes.Buffer
		var template Template
		err := template.Set(tc.text)
		w := NewWriter(terminal.Streams{Out: &out, OutIsTerminal: tc.onTerminal}, terminal.Text, nil)
		w.SetTemplate(template)
		if err = errors.Join(err, w.Write([]*kgo.Record{record})); err != nil || out.String() != tc.want {
			t.Errorf("%s: got %q, %v, want %q", tc.text, &out, err, tc.want)
		}
	}
	for _, text := range []string{"", "%", "%v", `\`, `\q`, `\x4`, `\xgg`, `\012`} {
		if err := new(Template).Set(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func FuzzTemplate(f *testing.F) {
	f.Add(`%k\x00%%\n`)
	f.Fuzz(func(t *testing.T, text string) {
		var template Template
		if template.Set(text) == nil && (len(template.parts) == 0 || template.String() != text) {
			t.Errorf("got %+v", template)
		}
	})
}
