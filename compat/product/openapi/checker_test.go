package openapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
)

// checker is a transport that checks every exchange against the description, and remembers what it has seen.
type checker struct {
	t    *testing.T
	next *http.Transport
	doc  *openapi3.T

	mux    *http.ServeMux
	routes map[string]*routers.Route // by the pattern in mux

	statuses  map[string][]int   // by pattern
	schemas   map[string]bool    // by reference
	succeeded map[string]request // the first, by pattern
}

type request struct{ method, path, body string }

// check makes c and the clients that are derived from it use a checker.
func check(c *client) *checker {
	doc, err := openapi3.NewLoader().LoadFromData([]byte(c.send("GET", "/api/openapi.json", "").want(200).body))
	must(c.t, err)
	must(c.t, doc.Validate(c.t.Context())) // also validates the examples
	k := &checker{
		t: c.t, next: c.http.Transport.(*http.Transport), doc: doc, mux: http.NewServeMux(),
		routes: map[string]*routers.Route{}, statuses: map[string][]int{}, schemas: map[string]bool{},
		succeeded: map[string]request{},
	}
	for path, item := range doc.Paths.Map() {
		for method, operation := range item.Operations() {
			pattern := method + " " + api + path
			k.routes[pattern] = &routers.Route{Spec: doc, Path: path, PathItem: item, Method: method, Operation: operation}
			k.mux.HandleFunc(pattern, func(http.ResponseWriter, *http.Request) {})
		}
	}
	c.http.Transport = k
	return k
}

func (k *checker) CloseIdleConnections() { k.next.CloseIdleConnections() }

func (k *checker) RoundTrip(r *http.Request) (*http.Response, error) {
	sent, _ := io.ReadAll(r.Body) // it is in memory
	r.Body = io.NopCloser(bytes.NewReader(sent))
	resp, err := k.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	in := k.route(r, sent)
	k.statuses[in.Request.Pattern] = append(k.statuses[in.Request.Pattern], resp.StatusCode)
	if resp.StatusCode < 300 {
		if _, ok := k.succeeded[in.Request.Pattern]; !ok {
			k.succeeded[in.Request.Pattern] = request{r.Method, r.URL.RequestURI(), string(sent)}
		}
		k.report(r, k.checkRequest(in))
	}
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		return resp, nil // the test passes the events to checkEvent
	}
	body, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	resp.Body = io.NopCloser(bytes.NewReader(body))
	if err := k.checkResponse(in, resp, body); err != nil {
		k.report(r, fmt.Errorf("%w\nstatus %d: %.2000s", err, resp.StatusCode, body))
	}
	return resp, err
}

func (k *checker) report(r *http.Request, err error) {
	if err != nil {
		k.t.Errorf("%s %s: %v", r.Method, r.URL.RequestURI(), err)
	}
}

func (k *checker) route(r *http.Request, body []byte) *openapi3filter.RequestValidationInput {
	r = r.Clone(r.Context())
	r.Body = io.NopCloser(bytes.NewReader(body))
	if r.Header.Get("Content-Type") == "" {
		r.Header.Set("Content-Type", "application/json")
	}
	if _, pattern := k.mux.Handler(r); k.routes[pattern] == nil {
		k.t.Fatalf("%s %s is not described", r.Method, r.URL)
	}
	k.mux.ServeHTTP(nil, r) // sets the pattern and the path values
	in := &openapi3filter.RequestValidationInput{
		Request: r, Route: k.routes[r.Pattern], PathParams: map[string]string{},
		Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc},
	}
	for _, p := range in.Route.PathItem.Parameters {
		in.PathParams[p.Value.Name] = r.PathValue(p.Value.Name)
	}
	return in
}

func (k *checker) checkRequest(in *openapi3filter.RequestValidationInput) error {
	for name := range in.Request.URL.Query() {
		if in.Route.Operation.Parameters.GetByInAndName("query", name) == nil {
			return fmt.Errorf("the parameter %s is not described", name)
		}
	}
	if body := in.Route.Operation.RequestBody; body != nil {
		if media := body.Value.Content.Get(in.Request.Header.Get("Content-Type")); media != nil && media.Schema != nil {
			k.markAll(media.Schema)
		}
	}
	return openapi3filter.ValidateRequest(in.Request.Context(), in)
}

func (k *checker) markAll(ref *openapi3.SchemaRef) {
	s := ref.Value
	k.schemas[ref.Ref] = true
	for _, p := range s.Properties {
		k.markAll(p)
	}
	if s.Items != nil {
		k.markAll(s.Items)
	}
}

func (k *checker) checkResponse(in *openapi3filter.RequestValidationInput, resp *http.Response, body []byte) error {
	described := in.Route.Operation.Responses.Status(resp.StatusCode)
	if described == nil {
		described = in.Route.Operation.Responses.Default()
		if !strings.Contains(*described.Value.Description, strconv.Itoa(resp.StatusCode)+":") {
			return errors.New("the status is not described")
		}
	}
	if err := openapi3filter.ValidateResponse(in.Request.Context(), &openapi3filter.ResponseValidationInput{
		RequestValidationInput: in, Status: resp.StatusCode, Header: resp.Header, Body: io.NopCloser(bytes.NewReader(body)),
	}); err != nil {
		return err
	}
	var value any
	if kind := resp.Header.Get("Content-Type"); strings.HasSuffix(kind, "json") && json.Unmarshal(body, &value) == nil {
		return k.checkFields("", value, described.Value.Content.Get(kind).Schema)
	}
	return nil
}

// checkEvent checks a server-sent event against a schema, since OpenAPI 3.1 cannot describe the events of a stream.
func (k *checker) checkEvent(e event, name, schema string) {
	ref := openapi3.NewSchemaRef("#/components/schemas/"+schema, k.doc.Components.Schemas[schema].Value)
	var value any
	must(k.t, json.Unmarshal([]byte(e.data), &value))
	err := errors.Join(ref.Value.VisitJSON(value, openapi3.EnableJSONSchema2020()), k.checkFields("", value, ref))
	if err != nil || e.name != name {
		k.t.Errorf("got %+v, want the event %s: %v", e, name, err)
	}
}

// checkFields finds fields that are not described. The schemas allow them, so that clients accept later versions.
func (k *checker) checkFields(at string, value any, ref *openapi3.SchemaRef) error {
	if value == nil {
		return nil
	}
	for _, alternative := range slices.Concat(ref.Value.AnyOf, ref.Value.OneOf) {
		if alternative.Value.VisitJSON(value, openapi3.EnableJSONSchema2020()) == nil {
			ref = alternative
		}
	}
	s := ref.Value
	k.schemas[ref.Ref] = true
	switch value := value.(type) {
	case []any:
		for i, item := range value {
			if err := k.checkFields(fmt.Sprintf("%s[%d]", at, i), item, s.Items); err != nil {
				return err
			}
		}
	case map[string]any:
		if len(s.Properties) == 0 { // a map, or any object
			return nil
		}
		for name, field := range value {
			if s.Properties[name] == nil {
				return fmt.Errorf("the field %s.%s is not described", at, name)
			}
			if err := k.checkFields(at+"."+name, field, s.Properties[name]); err != nil {
				return err
			}
		}
	}
	return nil
}

// wantEverythingSeen fails if an operation has not had each of its own statuses, or if no answer had some object.
func (k *checker) wantEverythingSeen(exceptSchemas ...string) {
	for _, pattern := range slices.Sorted(maps.Keys(k.routes)) {
		for status := range k.routes[pattern].Operation.Responses.Map() {
			if n, err := strconv.Atoi(status); err == nil && !slices.Contains(k.statuses[pattern], n) {
				k.t.Errorf("no test gets the status %d from %s", n, pattern)
			}
		}
	}
	for name, s := range k.doc.Components.Schemas {
		if s.Value.Type.Is("object") && !k.schemas["#/components/schemas/"+name] && !slices.Contains(exceptSchemas, name) {
			k.t.Errorf("no test gets a %s", name)
		}
	}
}
