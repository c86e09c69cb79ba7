package schemaclient

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/registryapi"
	"gregor/internal/schema"
)

// script is a registry with a fixed response for each path.
type script struct {
	responses map[string]string
	fallback  func(ctx context.Context, path string) (string, error)
	requests  int
}

func (s *script) resolver(cache *Cache) *Resolver {
	return NewResolver(Over(func(ctx context.Context, in registryapi.Request) (_ registryapi.Response, err error) {
		s.requests++
		path, _, _ := strings.Cut(in.Path, "?")
		body := s.responses[path]
		if body == "" && s.fallback != nil {
			body, err = s.fallback(ctx, path)
		}
		if body == "" {
			return registryapi.Response{Status: 404, Body: []byte(`{"error_code":40403,"message":"not found"}`)}, err
		}
		return registryapi.Response{Status: 200, Body: []byte(body)}, nil
	}), cache)
}

const intSchema = `{"schema":"\"int\""}`

// one is the Avro number 1 with a schema's id.
func one(id uint32) Field {
	return Field{Topic: "t", Part: Value, Data: append(binary.BigEndian.AppendUint32([]byte{0}, id), 2)}
}

func wantDecoded(t *testing.T, r *Resolver, f Field, want string) {
	t.Helper()
	text, identity, err := r.Decode(t.Context(), f)
	if got := fmt.Sprintf("%s %v %v", text, identity, err); !strings.Contains(got, want) {
		t.Fatalf("% x: got %s, want %s", f.Data, got, want)
	}
}

func TestASharedCacheSharesNoRightsAndNoIDs(t *testing.T) {
	cache := NewCache()
	allowed := &script{responses: map[string]string{
		"/schemas/ids/1":          intSchema,
		"/schemas/ids/1/versions": `[{"subject":"a","version":1},{"subject":"t-value","version":2},{"subject":"z","version":3}]`,
	}}
	r := allowed.resolver(cache)
	for range 3 {
		wantDecoded(t, r, one(1), "1 &{1  AVRO t-value 2}")
	}
	if allowed.requests != 2 {
		t.Errorf("three records took %d requests, want 2", allowed.requests)
	}
	wantDecoded(t, new(script).resolver(cache), one(1), "not found")
	other := &script{responses: map[string]string{"/schemas/ids/1": `{"schema":"\"double\""}`}}
	wantDecoded(t, other.resolver(cache), one(1), "schema 1 cannot read it")
}

func TestAnUnknownTypeIsNoOutage(t *testing.T) {
	s := &script{responses: map[string]string{
		"/schemas/ids/1": `{"schemaType":"XML","schema":"<a/>"}`, "/schemas/ids/2": intSchema,
	}}
	r := s.resolver(NewCache())
	wantDecoded(t, r, one(1), "XML")
	wantDecoded(t, r, one(2), "1 &")
}

func TestTheSubjectDotDotKeepsItsPath(t *testing.T) {
	s := &script{responses: map[string]string{"/subjects/%2E%2E/versions/latest": intSchema}}
	if _, err := s.resolver(nil).client.SchemaByVersion(t.Context(), "..", Latest); err != nil {
		t.Error(err)
	}
}

func TestDataWithoutASchemaNeedsNoRegistry(t *testing.T) {
	for _, f := range []Field{{}, {Data: []byte("text")}, {Data: []byte{0, 0}}, one(0), {Header: one(1).Data[:5]}} {
		wantDecoded(t, NewResolver(Client{}, nil), f, " <nil> <nil>")
	}
}

func TestFailuresAreRememberedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{responses: map[string]string{}}
		r := s.resolver(NewCache())
		r.Timeout, r.MaxMisses = time.Second, 2
		wantDecoded(t, r, one(1), "not found")
		s.responses["/schemas/ids/1"] = intSchema
		wantDecoded(t, r, one(1), "not found")
		time.Sleep(failureTime)
		wantDecoded(t, r, one(1), "1 &")

		s.fallback = func(ctx context.Context, _ string) (string, error) { <-ctx.Done(); return "", ctx.Err() }
		began := time.Now()
		for id := range uint32(5) {
			wantDecoded(t, r, one(2+id), ErrUnavailable.Error())
		}
		if waited := time.Since(began); waited != r.Timeout {
			t.Errorf("five lookups waited %v, want one timeout", waited)
		}
		wantDecoded(t, r, one(1), "1 &")

		s.fallback = nil
		time.Sleep(failureTime)
		wantDecoded(t, r, one(2), "not found")
		wantDecoded(t, r, one(3), "too many")
		wantDecoded(t, r, Field{Part: Key, Data: one(1).Data}, "1 &")
	})
}

func TestReferencesEnd(t *testing.T) {
	for name, next := range map[string]func(int) int{"cycle": func(int) int { return 1 }, "chain": func(n int) int { return n }} {
		s := &script{responses: map[string]string{"/schemas/ids/1/versions": "[]"}}
		s.fallback = func(context.Context, string) (string, error) {
			return fmt.Sprintf(`{"schema":"\"A\"","references":[{"name":"A","subject":"a","version":%d}]}`, next(s.requests)), nil
		}
		_, _, err := s.resolver(NewCache()).Decode(t.Context(), one(1))
		if err == nil || errors.Is(err, ErrUnavailable) || s.requests > schema.MaxReferences+10 {
			t.Errorf("%s: got %v after %d requests", name, err, s.requests)
		}
	}
}

func TestParseVersion(t *testing.T) {
	for text, want := range map[string]string{
		"a": "{a 0}", "a:2": "{a 2}", "a:latest": "{a -1}", "urn:a": "{urn:a 0}", "a:1:latest": "{a:1 -1}",
		":.c:7": "{:.c:7 0}", ":.c:a:7": "{:.c:a 7}",
		"": "", "a:": "", "a:0": "", ":1": "", ":.c:": "", "a:99999999999": "",
	} {
		if got, err := ParseVersion(text); (err != nil) != (want == "") || err == nil && fmt.Sprint(got) != want {
			t.Errorf("%q: got %v and %v, want %q", text, got, err, want)
		}
	}
}

func TestReadableLeavesDeepTextAlone(t *testing.T) {
	deep := strings.Repeat("[", 5000) + strings.Repeat("]", 5000)
	for text, want := range map[string]string{`{"a":1.0}`: "{\n  \"a\": 1.0\n}", "{broken\r\n": "{broken", deep: deep} {
		if got := Readable(Schema{Text: text}); got != want {
			t.Errorf("%.20q: got %.40q", text, got)
		}
	}
}
