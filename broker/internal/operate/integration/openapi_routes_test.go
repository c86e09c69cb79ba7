package integration_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"gregor/broker/internal/operate/console"
	"gregor/broker/internal/operate/console/web"
)

// TestOpenAPIHasExactlyTheServedRoutes compares only the routes. compat/product/openapi checks what they return.
func TestOpenAPIHasExactlyTheServedRoutes(t *testing.T) {
	var document struct{ Paths map[string]map[string]any }
	text, err := os.ReadFile("../console/openapi/openapi.json")
	if err == nil {
		err = json.Unmarshal(text, &document)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range console.Routes() {
		if path, ok := strings.CutPrefix(r.Path, web.API+"/"); ok {
			item, method := document.Paths["/"+path], strings.ToLower(r.Method)
			if item[method] == nil {
				t.Errorf("openapi.json lacks %s %s", r.Method, r.Path)
			}
			delete(item, method)
		}
	}
	for path, item := range document.Paths {
		for _, method := range []string{"get", "put", "post", "delete", "options", "head", "patch", "trace"} {
			if item[method] != nil {
				t.Errorf("openapi.json has %s %s, which is not served", strings.ToUpper(method), web.API+path)
			}
		}
	}
}
