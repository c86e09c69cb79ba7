package recordjson

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
)

func request(record string) (records []Record, err error) {
	limits := Limits{Records: 2, Headers: 2, Time: func(string) (time.Time, error) { return time.UnixMilli(1), nil }}
	err = new(Parser).Request([]byte(`{"records":[`+record+`]}`), limits, func(r Record) { records = append(records, r) })
	return records, err
}

func TestBothFormsRefuseWhatWouldChangeData(t *testing.T) {
	for record, want := range map[string]string{
		`{"key":"a\ud83d","value":"x"}`:                       "surrogate",
		`{"value":"\ude00\ud83d"}`:                            "surrogate",
		`{"value":1,"headers":[{"key":"\ud83d","value":1}]}`:  "surrogate",
		`{"value":"paid","value":null}`:                       "duplicate",
		`{"value":"paid","\u0076alue":null}`:                  "duplicate",
		`{"value":1,"headers":[],"headers":[]}`:               "duplicate",
		`{"value":1,"headers":[{"key":1,"key":2,"value":1}]}`: "duplicate",
		`{"value":"paid","Value":null}`:                       "field",
		`{"value":1,"partition":4294967296}`:                  "partition",
		"{\"value\":\"\xff\"}":                                "not UTF-8",
		`{"key":"a"}`:                                         "tombstone",
	} {
		_, lineErr := new(Parser).Line([]byte(record))
		_, requestErr := request(record)
		for _, err := range []error{lineErr, requestErr} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", record, err, want)
			}
		}
	}
}

func TestRequest(t *testing.T) {
	const asWritten = `{"a": 1, "a": "\ud83d", "n": 1e400}`
	for record, want := range map[string]Record{
		`{"Key":"\ud83d\ude00","VALUE":""}`:                               {Key: []byte("😀"), Value: []byte{}},
		`{"value":` + asWritten + `}`:                                     {Value: []byte(asWritten)},
		`{"value_encoding":"base64","value":"","key":null}`:               {Value: []byte{}},
		`{"value":"\/w==","value_encoding":"base64"}`:                     {Value: []byte{0xff}},
		`{"value":null,"value_encoding":"json","key_encoding":"json"}`:    {Value: []byte("null")},
		`{"value":null,"headers":[{"key":"h"}]}`:                          {Headers: []Header{{Key: "h"}}},
		`{"value":null,"headers":null,"partition":null,"timestamp":null}`: {},
	} {
		want.Partition = -1
		if got, err := request(record); err != nil || !reflect.DeepEqual(got, []Record{want}) {
			t.Errorf("%s: got %+v, %v", record, got, err)
		}
	}
	for _, record := range []string{`{"value":1,"topic":"other"}`, `{"value":1,"partition":-1}`, `null`, `],"records":[`} {
		if _, err := request(record); err == nil {
			t.Errorf("%s was accepted", record)
		}
	}
}

func TestLineDoesNotAllocate(t *testing.T) {
	var p Parser
	line := []byte(`{"key":"a\n","value_base64":"YQ==","partition":1,"timestamp":5,"offset":1}`)
	if n := testing.AllocsPerRun(100, func() { _, _ = p.Line(line) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// FuzzRequest compares what is accepted with what encoding/json makes of it.
func FuzzRequest(f *testing.F) {
	f.Add(`{"key":"a\u00e9\n","value":[1, 2],"headers":[{"key":"h"}]},{"value":"b\t"}`)
	f.Fuzz(func(t *testing.T, text string) {
		records, err := request(text)
		if err != nil {
			return
		}
		var body struct {
			Records []struct {
				Value    any
				Encoding any `json:"value_encoding"`
			}
		}
		d := json.NewDecoder(strings.NewReader(`{"records":[` + text + `]}`))
		d.UseNumber()
		if err := d.Decode(&body); err != nil || len(body.Records) != len(records) {
			t.Fatalf("%d records, but %d and %v", len(records), len(body.Records), err)
		}
		for i, want := range body.Records {
			if value, ok := want.Value.(string); ok && want.Encoding == nil && value != string(records[i].Value) {
				t.Errorf("got %q, want %q", records[i].Value, value)
			}
		}
	})
}
