package schemaweb

import (
	"math"
	"net/http"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/schemaview"
	"gregor/internal/schema/schemaclient"
)

// requestMemory covers a schema of the largest size as the registry sends it, as it is indented, and as HTML.
const requestMemory = 16 << 20

// Routes returns the JSON routes and the pages.
func Routes() []web.Route {
	p := newPages()
	return []web.Route{
		web.Get(web.API+"/schemas", asJSON(list)),
		web.Get(web.API+"/schemas/{subject}", asJSON(describe)),
		web.Post(web.API+"/schemas/{subject}", registerSchema),
		web.Delete(web.API+"/schemas/{subject}", deleteSchema),

		web.Get("/schemas", p.list),
		web.Form("/schemas", maxSchemaBody, p.submitSchema),
		web.Get("/schemas/{subject}", p.subject),
		web.Get("/schemas/{subject}/delete", p.confirmDelete),
		web.Form("/schemas/{subject}/delete", web.MaxBody, p.delete),
	}
}

func asJSON[T any](load func(*web.Request) (T, error)) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error {
		result, err := load(r)
		if err != nil {
			return err
		}
		return web.JSON(w, http.StatusOK, result)
	}
}

func list(r *web.Request) (schemaview.Listed, error) {
	q, err := r.List()
	if err == nil {
		err = r.Reserve(requestMemory)
	}
	if err != nil {
		return schemaview.Listed{}, err
	}
	return schemaview.List(r.Context(), r.Caller, q)
}

func describe(r *web.Request) (schemaview.Subject, error) {
	if err := r.Reserve(requestMemory); err != nil {
		return schemaview.Subject{}, err
	}
	return versionIn(r, "version")
}

// versionIn returns the version that a parameter names, or else the latest.
func versionIn(r *web.Request, param string) (schemaview.Subject, error) {
	version, err := r.Int(param, schemaclient.Latest, 1, math.MaxInt32)
	if err != nil {
		return schemaview.Subject{}, err
	}
	return schemaview.Describe(r.Context(), r.Caller, r.Name("subject"), int(version))
}
