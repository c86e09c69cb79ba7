package ui

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"slices"
	"sync"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/brokerview"
)

//go:embed templates static
var files embed.FS

// Templates are the pages of one package, together with the layout and the components.
type Templates struct {
	parsed func() (*template.Template, error)
}

// NewTemplates returns the pages in templates/*.html of own, which are parsed when the first one is rendered. They can
// call funcs, which may be nil, besides the functions of this package.
func NewTemplates(own fs.FS, funcs template.FuncMap) *Templates {
	return &Templates{parsed: sync.OnceValues(func() (*template.Template, error) {
		shared, err := template.New("").Funcs(functions()).Funcs(funcs).ParseFS(files, "templates/shared/*.html")
		if err != nil {
			return nil, err
		}
		return shared.ParseFS(own, "templates/*.html")
	})}
}

// Render answers with the named file inside the layout. If the template fails, nothing has been written.
func (t *Templates) Render(w http.ResponseWriter, r *web.Request, file string, page Page) error {
	view := View{Page: page, User: r.User, ReadOnly: r.ReadOnly, path: r.URL.EscapedPath(), query: r.URL.Query()}
	view.Restricted = r.Restricted
	view.bootstrap = sync.OnceValues(func() (brokerview.Bootstrap, error) {
		return brokerview.ClientBootstrap(r.Context(), r.Caller)
	})
	view.Message = web.TakeMessage(w, r)
	body, err := t.execute(file, view)
	if err != nil {
		return fmt.Errorf("render %s: %w", file, err)
	}
	r.Outcome = web.Outcome{Status: cmp.Or(page.Status, http.StatusOK), Message: page.Problem}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(r.Outcome.Status)
	_, _ = w.Write(withBasePath(withOnceFields(body), r.BasePath)) // a browser that has left needs no error page
	return nil
}

// withOnceFields gives each form that is posted its web.OnceField, so that no template can forget it. Like
// withBasePath, it cannot match the text of a client.
func withOnceFields(page []byte) []byte {
	parts := bytes.SplitAfter(page, []byte(` method="post"`))
	if len(parts) == 1 {
		return page
	}
	for i := 1; i < len(parts); i++ {
		field := fmt.Appendf(nil, `><input type="hidden" name="%s" value="%s">`, web.OnceField, rand.Text())
		parts[i] = bytes.Replace(parts[i], []byte(">"), field, 1)
	}
	return bytes.Join(parts, nil)
}

// withBasePath adds base to every URL of a page that begins at the root. It cannot change a record or a name, because
// their quotes are escaped.
func withBasePath(page []byte, base string) []byte {
	if base == "" {
		return page
	}
	for _, attribute := range []string{`href="`, `src="`, `action="`, `data-url="`} {
		page = bytes.ReplaceAll(page, []byte(attribute+"/"), []byte(attribute+base+"/"))
	}
	return page
}

func (t *Templates) execute(file string, view View) ([]byte, error) {
	set, err := t.parsed()
	if err != nil {
		return nil, err
	}
	parts := []string{"layout top", file + " actions", "layout middle", file, "layout bottom"}
	if set.Lookup(parts[1]) == nil {
		parts = slices.Delete(parts, 1, 2)
	}
	var page bytes.Buffer
	for _, part := range parts {
		if err := set.ExecuteTemplate(&page, part, view); err != nil {
			return nil, err
		}
	}
	return page.Bytes(), nil
}

// Shell serves what belongs to no subject: the style sheet, the script and the error page.
type Shell struct {
	templates *Templates
}

// NewShell returns a Shell.
func NewShell() *Shell { return &Shell{templates: NewTemplates(files, nil)} }

// Routes returns the route of the static files, which the login page needs too.
func (s *Shell) Routes() []web.Route {
	return []web.Route{Assets("/static/", files)}
}

// Error answers with a page that shows detail.
func (s *Shell) Error(w http.ResponseWriter, r *web.Request, status int, detail string) {
	page := Page{Title: http.StatusText(status), Status: status, Data: detail}
	if err := s.templates.Render(w, r, "error.html", page); err != nil {
		http.Error(w, detail, status)
	}
}
