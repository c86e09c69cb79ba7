package ui

import (
	"strings"

	"gregor/broker/internal/operate/console/web"
)

// maxTyped is the length of the longest name that a user has to type to confirm a change.
const maxTyped = 64

// ConfirmWord returns what has to be typed to confirm a change: the name, or the verb if the name cannot well be typed.
func ConfirmWord(name, verb string) string {
	if name == "" || len(name) > maxTyped || Text(name) != name || strings.Join(strings.Fields(name), " ") != name {
		return verb
	}
	return name
}

// Refused returns the page with the reason why its form was refused. With a nil error it returns the page as it is.
func (p Page) Refused(err error) Page {
	if err != nil {
		problem := web.ProblemOf(err)
		p.Problem, p.Status = problem.Detail, problem.Status
	}
	return p
}

// Apply is the argument of the "apply" component: the form that ends a preview.
type Apply struct {
	Action string // the URL that the form is posted to
	Plan   string // sent as the field "plan"; see web.Fingerprint
	Word   string // what has to be typed; empty if a click is enough
	Button string
	Cancel string // a URL
	Hidden bool   // the console is read-only
}

// Apply returns a form that is posted to the URL of the page, so the parameters of a preview reach its change.
func (v View) Apply(plan, word, button, cancel string) Apply {
	return Apply{Action: v.With(), Plan: plan, Word: word, Button: button, Cancel: cancel, Hidden: v.ReadOnly}
}
