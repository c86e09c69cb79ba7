package login

import (
	"embed"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
)

//go:embed templates
var files embed.FS

// maxNext limits the path to return to, which has to fit into the form.
const maxNext = 2000

// form is the data of login.html.
type form struct{ User, Next string }

// Routes returns the routes for logging in and out.
func (m *Manager) Routes() []web.Route {
	return []web.Route{
		{Method: http.MethodGet, Path: "/login", Handle: m.showForm, Public: true},
		{Method: http.MethodPost, Path: "/login", Handle: m.logIn, Public: true},
		{Method: http.MethodPost, Path: "/logout", Handle: m.logOut, Public: true},
	}
}

// Redirect sends a browser to the login form, and afterwards back to the page that it asked for.
func Redirect(w http.ResponseWriter, r *web.Request) {
	query := url.Values{}
	if next := r.URL.RequestURI(); next != "/" && len(next) <= maxNext {
		query.Set("next", next) // a form is posted to the address of its page
	}
	if r.Method != http.MethodGet {
		query.Set("unsent", "1")
	}
	_ = web.Redirect(w, r, strings.TrimSuffix("/login?"+query.Encode(), "?"), "") // never fails
}

func (m *Manager) showForm(w http.ResponseWriter, r *web.Request) error {
	if !m.config.Offered() {
		return web.Redirect(w, r, "/", "")
	}
	var page ui.Page
	if r.Param("unsent") != "" {
		page.Problem = "Your session has ended, so the form was not carried out. Log in, and send it again."
	}
	return m.render(w, r, page, "")
}

func (m *Manager) render(w http.ResponseWriter, r *web.Request, page ui.Page, user string) error {
	page.Title, page.Bare, page.Data = "Log in", true, form{user, web.LocalPath(r.Param("next"))}
	return m.templates.Render(w, r, "login.html", page)
}

func (m *Manager) logIn(w http.ResponseWriter, r *web.Request) error {
	if !m.config.Offered() {
		return web.Redirect(w, r, "/", "")
	}
	if err := r.ReadForm(maxCredentials); err != nil {
		return err
	}
	name := r.PostForm.Get("user") // not from the URL, which ends up in histories and logs
	user, err := m.check(r, byForm, name, r.PostForm.Get("password"))
	if err != nil {
		p := web.ProblemOf(err)
		maps.Copy(w.Header(), p.Header)
		return m.render(w, r, ui.Page{Status: p.Status, Problem: "Cannot log in: " + p.Detail + "."}, name)
	}
	m.endSession(r)
	m.setCookie(w, m.sessions.begin(user, m.config.Now()), int(sessionLifetime/time.Second))
	return web.Redirect(w, r, r.Param("next"), "")
}

func (m *Manager) logOut(w http.ResponseWriter, r *web.Request) error {
	m.endSession(r)
	m.setCookie(w, "", -1)
	return web.Redirect(w, r, "/login", "You have logged out.")
}

func (m *Manager) endSession(r *web.Request) {
	if cookie, err := r.Cookie(m.cookie); err == nil {
		m.sessions.end(idOf(cookie.Value))
	}
}

func (m *Manager) setCookie(w http.ResponseWriter, value string, seconds int) {
	// Lax keeps the login when a link of another site, as in an alert, is followed. Such a site still cannot send a form.
	http.SetCookie(w, &http.Cookie{
		Name: m.cookie, Value: value, Path: "/", MaxAge: seconds,
		HttpOnly: true, Secure: true, SameSite: http.SameSiteLaxMode,
	})
}
