package web

import (
	"encoding/base64"
	"net/http"
	"strings"
)

const (
	// messageCookie carries the result of a form to the next page. In the URL, anyone could put words on that page.
	messageCookie = "gregor_message"
	// maxMessage keeps the cookie below the 4 KB that browsers store.
	maxMessage = 1000
)

// Redirect answers a form by sending the browser to a path of the console. The page there shows message, if any.
func Redirect(w http.ResponseWriter, r *Request, path, message string) error {
	if len(message) > maxMessage {
		message = strings.ToValidUTF8(message[:maxMessage], "") + "…"
	}
	if message != "" {
		setMessage(w, r, base64.RawURLEncoding.EncodeToString([]byte(message)), 60)
	}
	r.Outcome = Outcome{Status: http.StatusSeeOther, Location: LocalPath(path), Message: message}
	w.Header().Set("Location", r.Outcome.Location)
	w.WriteHeader(http.StatusSeeOther)
	return nil
}

// TakeMessage returns the message of the last Redirect, once. It must be called before the response is written.
func TakeMessage(w http.ResponseWriter, r *Request) string {
	c, err := r.Cookie(messageCookie)
	if err != nil {
		return ""
	}
	setMessage(w, r, "", -1)
	message, err := base64.RawURLEncoding.DecodeString(c.Value)
	if err != nil {
		return ""
	}
	return string(message)
}

func setMessage(w http.ResponseWriter, r *Request, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: messageCookie, Value: value, Path: "/", MaxAge: seconds,
		HttpOnly: true, Secure: r.TLS != nil, SameSite: http.SameSiteStrictMode,
	})
}

// LocalPath returns path if a browser takes it for a place on this host, and otherwise "/". Browsers read a backslash
// as a slash and skip tabs and line breaks.
func LocalPath(path string) string {
	if !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") || strings.HasPrefix(path, `/\`) ||
		strings.ContainsFunc(path, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return "/"
	}
	return path
}
