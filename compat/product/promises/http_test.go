package promises

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

func get(t *testing.T, url string) (*http.Response, string) {
	t.Helper()
	resp, err := (&http.Client{Timeout: waitLimit}).Get(url)
	check(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	check(t, err)
	return resp, string(body)
}

// TestHTTP covers the health checks, the pages of the console and the HTTP API. It reads the API from its OpenAPI
// description, which the test beside that file keeps equal to the code.
func TestHTTP(t *testing.T) {
	console, monitoring := harness.FreeAddr(t), harness.FreeAddr(t)
	b := harness.Start(t, harness.Config{Set: []string{"gregor.http.listener=" + console,
		"gregor.metrics.listener=" + monitoring, "offsets.topic.num.partitions=1"}})
	b.Create(t, 1, nil, "orders")
	connect(t, b).commit("billing", 0, 0)
	poll.True(t, "the broker to be ready", func() bool {
		resp, _ := get(t, "http://"+monitoring+"/health/ready")
		return resp.StatusCode == http.StatusOK
	})

	routes := names{}
	for addr, paths := range map[string][]string{
		monitoring: {"/health/live", "/health/ready"},
		console: {"/", "/brokers", "/clients", "/transactions", "/groups", "/groups/billing", "/groups/billing/delete",
			"/topics", "/topics/orders", "/topics/orders/partitions", "/topics/orders/settings", "/topics/orders/why",
			"/topics/orders/delete", "/api/openapi.json"},
	} {
		for _, path := range paths {
			resp, _ := get(t, "http://"+addr+path)
			routes.add("GET "+path, resp.Status, resp.Header.Get("Content-Type"))
		}
	}
	_, description := get(t, "http://"+console+"/api/v1/openapi.json")
	var api openAPI
	check(t, json.Unmarshal([]byte(description), &api))
	api.addTo(t, routes)
	routes.requireBaseline(t, "http.txt")
}

type openAPI struct {
	Paths      map[string]map[string]json.RawMessage
	Components struct {
		Parameters map[string]parameter
		Schemas    map[string]*schema
	}
}

type parameter struct {
	Ref      string `json:"$ref"`
	Name, In string
}

type body struct {
	Content map[string]struct{ Schema *schema }
}

type schema struct {
	Ref                 string `json:"$ref"`
	Type                any
	Enum                []any
	Properties          map[string]*schema
	Items               *schema
	AllOf, AnyOf, OneOf []*schema
}

func (api openAPI) addTo(t *testing.T, to names) {
	for route, methods := range api.Paths {
		delete(methods, "parameters") // those that all methods share are part of the path
		for method, description := range methods {
			var operation struct {
				Parameters  []parameter
				RequestBody body
				Responses   map[string]body
			}
			check(t, json.Unmarshal(description, &operation))
			name := strings.ToUpper(method) + " /api/v1" + route
			to.add(name)
			for _, p := range operation.Parameters {
				if p.Ref != "" {
					p = api.Components.Parameters[path.Base(p.Ref)]
				}
				to.add(name, p.In+"="+p.Name)
			}
			operation.RequestBody.addTo(to, name+" request")
			for status, response := range operation.Responses {
				to.add(name, "status="+status)
				response.addTo(to, name+" "+status)
			}
		}
	}
	for name, s := range api.Components.Schemas {
		s.addTo(to, "schema "+name)
	}
}

func (b body) addTo(to names, name string) {
	for contentType, content := range b.Content {
		to.add(name, contentType)
		content.Schema.addTo(to, name)
	}
}

// addTo adds the type and values of a schema, and a name for each of its fields.
func (s *schema) addTo(to names, name string) {
	if s == nil {
		return
	}
	if s.Ref != "" {
		to.add(name, "type="+path.Base(s.Ref))
	}
	if s.Type != nil {
		to.add(name, fmt.Sprint("type=", s.Type))
	}
	for _, value := range s.Enum {
		to.add(name, fmt.Sprint("value=", value))
	}
	for field, s := range s.Properties {
		s.addTo(to, name+"."+field)
	}
	s.Items.addTo(to, name+"[]")
	for _, parts := range [][]*schema{s.AllOf, s.AnyOf, s.OneOf} {
		for _, part := range parts {
			part.addTo(to, name)
		}
	}
}
