// Package openapi serves the description of the HTTP API.
//
// openapi.json is edited by hand. A test of package operate fails if it lacks a route or has one too many, and
// compat/product/openapi checks every operation against a running broker, so a new field in a response has to be
// described there.
package openapi

import (
	_ "embed"
	"io"
	"net/http"
	"strings"

	"gregor/broker/internal/operate/console/web"
)

//go:embed openapi.json
var document string

// Routes returns the routes of the description. They need no login, since it is the same for every broker.
func Routes() []web.Route {
	return []web.Route{
		{Method: http.MethodGet, Path: web.API + "/openapi.json", Handle: serve, Public: true},
		{Method: http.MethodGet, Path: "/api/openapi.json", Handle: serve, Public: true},
	}
}

func serve(w http.ResponseWriter, r *web.Request) error {
	w.Header().Set("Content-Type", "application/json")
	const server = `"servers": [{"url": "`
	_, err := io.WriteString(w, strings.Replace(document, server, server+r.BasePath, 1))
	return err
}
