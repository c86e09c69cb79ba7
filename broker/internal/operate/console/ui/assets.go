package ui

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"gregor/broker/internal/operate/console/web"
)

// asset is a static file, ready to be sent.
type asset struct {
	plain, gzipped []byte
	hash           string
}

// Assets returns a public route that serves static/* of own below prefix, such as "/static/records/".
func Assets(prefix string, own fs.FS) web.Route {
	load := sync.OnceValues(func() (map[string]asset, error) { return loadAssets(own) })
	serve := func(w http.ResponseWriter, r *web.Request) error {
		assets, err := load()
		if err != nil {
			return err
		}
		name := r.PathValue("file")
		if file, ok := assets[name]; ok {
			file.serve(w, r.Request, name)
		} else {
			http.NotFound(w, r.Request)
		}
		return nil
	}
	return web.Route{Method: http.MethodGet, Path: prefix + "{file}", Handle: serve, Public: true}
}

func loadAssets(own fs.FS) (map[string]asset, error) {
	entries, err := fs.ReadDir(own, "static")
	if err != nil {
		return nil, err
	}
	assets := make(map[string]asset, len(entries))
	compressor := gzip.NewWriter(nil)
	for _, entry := range entries {
		plain, err := fs.ReadFile(own, "static/"+entry.Name())
		if err != nil {
			return nil, err
		}
		var gzipped bytes.Buffer
		compressor.Reset(&gzipped)
		if _, err := compressor.Write(plain); err != nil {
			return nil, err
		}
		if err := compressor.Close(); err != nil {
			return nil, err
		}
		sum := sha256.Sum256(plain)
		assets[entry.Name()] = asset{plain: plain, gzipped: gzipped.Bytes(), hash: fmt.Sprintf("%x", sum[:12])}
	}
	return assets, nil
}

func (a asset) serve(w http.ResponseWriter, r *http.Request, name string) {
	body, tag := a.plain, a.hash
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		body, tag = a.gzipped, a.hash+"-gzip"
		w.Header().Set("Content-Encoding", "gzip")
	}
	w.Header().Set("Content-Type", contentType(name))
	w.Header().Set("ETag", `"`+tag+`"`)
	w.Header().Set("Vary", "Accept-Encoding")
	w.Header().Set("Cache-Control", "no-cache") // revalidated, so that an upgrade shows at once
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(body))
}

// contentType avoids package mime, which would load the system's table of types into memory.
func contentType(name string) string {
	switch path.Ext(name) {
	case ".css":
		return "text/css; charset=utf-8"
	case ".js":
		return "text/javascript; charset=utf-8"
	case ".svg":
		return "image/svg+xml"
	}
	return "application/octet-stream"
}
