package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"

	"gregor/internal/limits/budget"
)

func request(target, body string) *Request {
	return &Request{
		Request: httptest.NewRequest("POST", target, strings.NewReader(body)),
		Memory:  NewMemory(&budget.Budget{Limit: MaxBody}, httptest.NewRecorder()),
	}
}

func TestReadJSON(t *testing.T) {
	for body, want := range map[string]string{
		"\uFEFF{\"offset\": 7}\r\n":       "{7 0} <nil>",
		`{"offset": "9007199254740993"}`:  "{9007199254740993 0} <nil>",
		`{"offset": "x"}`:                 `field "offset" must be a whole number`,
		`{"offset": [1]}`:                 `field "offset" must be a whole number`,
		`{"offset": null}`:                "{0 0} <nil>",
		`{"partition": 3000000000}`:       `field "partition" must be a whole number of at most 32 bits`,
		`{"ofset": 1}`:                    `unknown field "ofset"`,
		`{'offset': 1}`:                   "at byte 2",
		`{"offset": 1`:                    "ends in the middle",
		`{"offset": 1, "offset": 2}`:      "duplicate",
		`{"offset": 1, "Offset": 2}`:      "duplicate",
		`{"Offset": 2}`:                   "{2 0} <nil>",
		`{} {}`:                           "send one value",
		`[]`:                              "must be an object",
		"":                                "is empty",
		"\xff\xfe{\x00}\x00":              "not UTF-8",
		strings.Repeat(" ", 100) + "{}\n": "limit of 100 bytes",
	} {
		var v struct {
			Offset    Int64 `json:"offset"`
			Partition int32 `json:"partition"`
		}
		r := request("/", body)
		r.ContentLength = -1
		err := r.ReadJSON(&v, 100)
		if got := fmt.Sprint(v, " ", err); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", body, got, want)
		}
	}
}

func TestParameters(t *testing.T) {
	r := request("/?limit=5000&bare&empty=&n=1", "n=2")
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if _, err := r.List(); err == nil || !strings.Contains(err.Error(), `limit="5000"`) {
		t.Errorf("List: %v", err)
	}
	bare, _ := r.Bool("bare")
	empty, _ := r.Bool("empty")
	missing, _ := r.Int("missing", 9, 0, 9)
	before := r.Param("n")
	got := fmt.Sprint(bare, empty, missing, r.ReadForm(10), " ", before, r.Param("n"))
	if got != "true false 9 <nil> 12" {
		t.Error(got)
	}
}

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"2026-01-31T09:00:00.5+01:00": "2026-01-31T08:00:00.5Z",
		"2026-01-31T09:00:00 01:00":   "2026-01-31T08:00:00Z",
		"2026-01-31T09:00:00+0100":    "2026-01-31T08:00:00Z",
		"2026-01-31 08:00":            "2026-01-31T08:00:00Z",
		"2026-01-31":                  "2026-01-31T00:00:00Z",
		"1900-01-01":                  "1970-01-01T00:00:00Z",
		"1500":                        "1970-01-01T00:00:01.5Z",
		"10m ago":                     "2026-01-31T07:50:00Z",
		"1 hour 10 minutes":           "2026-01-31T06:50:00Z",
		"2026-01-31 08:00:00 UTC":     "2026-01-31T08:00:00Z",
		"7:05":                        "2026-01-31T07:05:00Z",
		"16:05 09:00":                 "2026-01-31T07:05:00Z",
		"7d":                          "2026-01-24T08:00:00Z",
		"1769846400000":               "2026-01-31T08:00:00Z",
		"1769846400":                  "", // seconds
		"-1":                          "", "+10m": "", "yesterday": "", "9223372036854775807": "",
	} {
		got, err := ParseTime("at", text, now)
		if (err != nil) != (want == "") || err == nil && got.Format(time.RFC3339Nano) != want {
			t.Errorf("%q: got %v, %v; want %q", text, got, err, want)
		}
	}
}

func FuzzParseTime(f *testing.F) {
	for _, seed := range []string{"", "-", "0", "65535d", "2026-01-31 08:00 01:00", "9999-12-31T23:59:59-23:00"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		at, err := ParseTime("at", text, time.Unix(1e9, 0))
		if _, unwritable := at.MarshalJSON(); err == nil && (at.UnixMilli() < 0 || unwritable != nil) {
			t.Errorf("%q gives %v", text, at)
		}
	})
}

func TestProblemOf(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string
	}{
		{kafkaerr.New(kerr.GroupIDNotFound, "no <g>"),
			`{"detail":"no \u003cg\u003e","error":"GROUP_ID_NOT_FOUND","status":404,"title":"Not Found"}`},
		{fmt.Errorf("wrapped: %w", BadRequest("bad").With("nearest", Int64(1))), `"nearest":"1","status":400`},
		{relay.Unreachable{Broker: 2, Reason: "gone"}, `"silent_brokers":[{"broker":2,"reason":"gone"}],"status":503`},
		{kerr.NotEnoughReplicas, `"status":503`},
		{context.DeadlineExceeded, `"status":504`},
		{io.ErrClosedPipe, `"status":500`},
	} {
		w := httptest.NewRecorder()
		if err := WriteProblem(w, ProblemOf(c.err)); err != nil || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%v: got %s, %v; want %s", c.err, w.Body, err, c.want)
		}
	}
}

func TestRedirect(t *testing.T) {
	for _, path := range []string{"", "https://example.com", "//example.com", `/\example.com`, "/\t/example.com"} {
		if got := LocalPath(path); got != "/" {
			t.Errorf("LocalPath(%q) = %q", path, got)
		}
	}
	const message = "Created \"ä\";\r\n"
	w, next := httptest.NewRecorder(), request("/topics", "")
	if err := Redirect(w, next, "/topics", message); err != nil {
		t.Fatal(err)
	}
	next.AddCookie(w.Result().Cookies()[0])
	w = httptest.NewRecorder()
	if got := TakeMessage(w, next); got != message || w.Result().Cookies()[0].MaxAge >= 0 {
		t.Errorf("got %q and the cookie %v", got, w.Result().Cookies())
	}
}

func TestEventStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := httptest.NewRecorder()
		s := Events(w, request("/", ""))
		if s.Send("a", "1\ndata: forged", 0) == nil {
			t.Error("an id with a line break was sent")
		}
		err := s.Send("a", "1", "x\n\ny")
		time.Sleep(keepAlive + 1)
		s.Close()
		if want := ":\n\nevent: a\nid: 1\ndata: \"x\\n\\ny\"\n\n:\n\n"; err != nil || w.Body.String() != want {
			t.Errorf("got %q, %v; want %q", w.Body, err, want)
		}
		if err := s.Send("", "", 0); !errors.Is(err, context.Canceled) {
			t.Errorf("after Close: %v", err)
		}
	})
}
