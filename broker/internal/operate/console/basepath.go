package console

import (
	"net/http"
	"strings"
)

// Routes, handlers and templates all use paths from the root. gregor.http.base.path is removed from requests and added
// to redirects here, and package ui adds it to the links of a page.

// underBasePath serves next below base. It also serves requests without base, which come from a proxy that has removed
// it, or from a script that does not use the proxy.
func underBasePath(base string, next http.Handler) http.Handler {
	if base == "" {
		return next
	}
	stripped := http.StripPrefix(base, next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.EscapedPath(); {
		case path == base:
			http.Redirect(w, r, base+"/", http.StatusTemporaryRedirect)
		case strings.HasPrefix(path, base+"/"):
			stripped.ServeHTTP(locationPrefixer{w, base}, r)
		default:
			next.ServeHTTP(locationPrefixer{w, base}, r)
		}
	})
}

// locationPrefixer adds the base path to the Location header of a response.
type locationPrefixer struct {
	http.ResponseWriter
	base string
}

func (w locationPrefixer) WriteHeader(status int) {
	if location := w.Header().Get("Location"); strings.HasPrefix(location, "/") {
		w.Header().Set("Location", w.base+location)
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (w locationPrefixer) Unwrap() http.ResponseWriter { return w.ResponseWriter }
