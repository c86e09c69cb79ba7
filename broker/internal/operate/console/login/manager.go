package login

import (
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/sasl/scram"
)

// maxCredentials limits the size of the login form, and of a user name with its password.
const maxCredentials = 8 << 10

// The ways to log in, as the audit log names them.
const (
	byForm  = "HTTP form"
	byBasic = "HTTP Basic"
)

// Config is what a Manager needs.
type Config struct {
	Users    *scram.Users
	Audit    *audit.Log
	Now      func() time.Time
	Listener string // for the audit log
	Port     uint16 // of the console
	// BasePath keeps apart the cookies of consoles that share the host of a proxy.
	BasePath string
	// Offered reports whether the console has a login at present.
	Offered func() bool
}

// Manager knows who is logged in. It is safe for concurrent use.
type Manager struct {
	config    Config
	cookie    string
	passwords *passwords
	sessions  sessions
	templates *ui.Templates
}

// New returns a Manager without sessions.
func New(c Config) *Manager {
	return &Manager{
		config: c,
		// Browsers send a cookie to every port of its host, so brokers on one machine need different names. The prefix
		// keeps other hosts of the domain from setting it.
		cookie:    "__Host-gregor_" + strconv.Itoa(int(c.Port)) + strings.ReplaceAll(c.BasePath, "/", "~"),
		passwords: newPasswords(c.Users, c.Now),
		templates: ui.NewTemplates(files, nil),
	}
}

// User is somebody who has proved a password.
type User struct {
	Name    string
	proof   proof
	session sessionID // zero for a script
}

// Authenticate returns the sender of a request. The error is a *web.Problem, with status 401 if a login would help.
func (m *Manager) Authenticate(r *web.Request) (user User, err error) {
	if name, password, ok := r.BasicAuth(); ok {
		user, err = m.check(r, byBasic, name, password)
	} else if user, ok = m.sessionOf(r); !ok {
		err = web.Errorf(http.StatusUnauthorized, "log in as a SCRAM user, for example with curl -u NAME")
	}
	if err == nil {
		return user, nil
	}
	p := web.ProblemOf(err)
	// A browser would answer the challenge with a dialog of its own, and then keep the password until it is closed.
	if p.Status == http.StatusUnauthorized && r.Header.Get("Sec-Fetch-Site") == "" {
		p.WithHeader("WWW-Authenticate", `Basic realm="gregor", charset="UTF-8"`)
	}
	return User{}, p
}

// Valid reports whether a user's credential is unchanged, and its session, if any, has not ended.
func (m *Manager) Valid(user User) bool {
	if user.session != (sessionID{}) {
		if _, ok := m.sessions.get(user.session, m.config.Now()); !ok {
			return false
		}
	}
	return m.passwords.holds(user.Name, user.proof)
}

func (m *Manager) sessionOf(r *web.Request) (User, bool) {
	cookie, err := r.Cookie(m.cookie)
	if err != nil {
		return User{}, false
	}
	user, ok := m.sessions.get(idOf(cookie.Value), m.config.Now())
	return user, ok && m.passwords.holds(user.Name, user.proof)
}

// check checks a password and writes the audit log. A script's repeated requests count as one login.
func (m *Manager) check(r *web.Request, way, name, password string) (User, error) {
	if name == "" || len(name)+len(password) > maxCredentials {
		return User{}, wrongPassword()
	}
	client := audit.Client{
		Listener: m.config.Listener, Address: net.TCPAddrFromAddrPort(r.From()), ID: relay.ConsoleClientID,
	}
	matched, first, err := m.passwords.check(r.Context(), name, password, r.From().Addr())
	if err != nil {
		m.config.Audit.LoginFailed(client, way, name, err.Error())
		return User{}, err
	}
	if first || way == byForm {
		m.config.Audit.Login(client, way, "User:"+name)
	}
	return User{Name: strings.Clone(name), proof: matched}, nil
}
