package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gregor/internal/limits/budget"
)

// desk submits forms to a handler that counts its runs.
type desk struct {
	*Submissions
	clock  time.Time
	runs   int
	answer Handler
}

func newDesk() *desk {
	d := &desk{clock: time.Unix(1e9, 0)}
	d.Submissions = NewSubmissions(func() time.Time { return d.clock })
	d.answer = func(w http.ResponseWriter, r *Request) error { return Redirect(w, r, "/", fmt.Sprint("run ", d.runs)) }
	return d
}

// submit returns the message or the error that the user sees.
func (d *desk) submit(user, target, body string) string {
	w := httptest.NewRecorder()
	r := &Request{Request: httptest.NewRequest(http.MethodPost, target, strings.NewReader(body)), User: user}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Memory = NewMemory(&budget.Budget{Limit: MaxBody}, w)
	defer r.Memory.Release()
	err := d.Serve(Form("/", MaxBody, func(w http.ResponseWriter, r *Request) error {
		d.runs++
		return d.answer(w, r)
	}), w, r)
	if err != nil {
		return err.Error()
	}
	return r.Outcome.Message
}

func TestOnlyTheSameSubmissionIsRepeated(t *testing.T) {
	d := newDesk()
	for _, step := range []struct{ what, user, target, body, want string }{
		{"the first", "ann", "/a", "once=1&n=1", "run 1"},
		{"the same", "ann", "/a", "once=1&n=1", "run 1"},
		{"another user", "bob", "/a", "once=1&n=1", "run 2"},
		{"an edit", "ann", "/a", "once=1&n=2", "run 3"},
		{"another preview", "ann", "/a?before=5", "once=1&n=1", "run 4"},
		{"a new page", "ann", "/a", "once=2&n=1", "run 5"},
		{"a script", "ann", "/a", "n=1", "run 6"},
		{"the script again", "ann", "/a", "n=1", "run 7"},
		{"the first again", "ann", "/a", "once=1&n=1", "run 1"},
	} {
		if got := d.submit(step.user, step.target, step.body); got != step.want {
			t.Errorf("%s: got %q, want %q", step.what, got, step.want)
		}
	}
}

func TestRefusalRunsAgainAndFailureOnlyLater(t *testing.T) {
	d := newDesk()
	status := http.StatusBadRequest
	d.answer = func(http.ResponseWriter, *Request) error { return Errorf(status, "%d in run %d", status, d.runs) }
	want := func(want string) {
		t.Helper()
		if got := d.submit("", "/", "once=1"); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	want("400 in run 1")
	status = http.StatusGatewayTimeout // the change may have been made
	want("504 in run 2")
	want("504 in run 2")
	d.clock = d.clock.Add(failureLifetime)
	want("504 in run 3")
}

func TestOutcomesAreBoundedAndOneUserCannotEvictAnother(t *testing.T) {
	d := newDesk()
	d.submit("ann", "/", "once=0")
	const fit = maxOutcomeBytes / outcomeOverhead
	for n := range fit + 100 {
		d.submit("bob", "/", fmt.Sprint("once=", n))
	}
	if d.bytes > maxOutcomeBytes || len(d.byID) > fit {
		t.Errorf("%d outcomes take %d bytes", len(d.byID), d.bytes)
	}
	if got := d.submit("ann", "/", "once=0"); got != "run 1" {
		t.Errorf("ann sees %q", got)
	}
}
