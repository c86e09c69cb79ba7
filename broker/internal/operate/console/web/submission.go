package web

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// OnceField is the field with which package ui makes each rendering of a form unique.
const OnceField = "once"

const (
	// maxOutcomeBytes is the memory for the outcomes of all users. It has room for thousands.
	maxOutcomeBytes = 2 << 20
	outcomeOverhead = 256
	// failureLifetime covers repeated clicks. After it, reloading the page of a failure tries again.
	failureLifetime = 10 * time.Second
)

// Outcome is how a form was answered: by a redirect with its message, or by a page with its problem, if any.
type Outcome struct {
	Status            int
	Location, Message string
}

// mayHaveChanged reports whether running the form again could repeat a change. A preview or a refusal has made none,
// and running it again shows the form with what the user has typed.
func (o Outcome) mayHaveChanged() bool {
	return o.Location != "" || o.Status >= http.StatusInternalServerError
}

type submissionID [sha256.Size]byte

// submission is one form with what was typed into it. Only id and done may be read before done is closed.
type submission struct {
	id      submissionID
	done    chan struct{}
	outcome Outcome
	ended   time.Time
}

func (s *submission) size() int {
	return outcomeOverhead + len(s.outcome.Location) + len(s.outcome.Message)
}

// history has the finished submissions of one user, the oldest first.
type history struct {
	finished []*submission
	bytes    int
}

// Submissions makes each submission of a form happen once, however often a browser sends it. It is safe for concurrent
// use.
type Submissions struct {
	now func() time.Time

	mu     sync.Mutex
	byID   map[submissionID]*submission
	byUser map[string]*history
	bytes  int
}

// NewSubmissions returns Submissions that know of none.
func NewSubmissions(now func() time.Time) *Submissions {
	return &Submissions{now: now, byID: map[submissionID]*submission{}, byUser: map[string]*history{}}
}

// Serve reads the form of a route and runs its handler. If the user has already sent the same form with the same
// values, it waits for that submission and answers with its outcome instead.
func (s *Submissions) Serve(route Route, w http.ResponseWriter, r *Request) error {
	if err := r.ReadForm(route.MaxForm); err != nil {
		return err
	}
	if r.PostForm.Get(OnceField) == "" { // a script, which means each of its requests
		return route.Handle(w, r)
	}
	id := identify(r)
	for {
		first, isNew := s.begin(id)
		if isNew {
			return s.run(first, route.Handle, w, r)
		}
		select {
		case <-first.done:
		case <-r.Context().Done():
			return Errorf(http.StatusGatewayTimeout, "this form was already sent, and is still being carried out; "+
				"reload this page for its result")
		}
		if o := first.outcome; o.Location != "" {
			return Redirect(w, r, o.Location, o.Message)
		} else if o.mayHaveChanged() {
			return Errorf(o.Status, "%s", o.Message)
		}
	}
}

// identify includes the values, because a form that is edited and sent again asks for another change.
func identify(r *Request) (id submissionID) {
	h := sha256.New()
	fmt.Fprintf(h, "%q %q %s", r.User, r.URL.RequestURI(), r.PostForm.Encode())
	h.Sum(id[:0])
	return id
}

func (s *Submissions) begin(id submissionID) (_ *submission, isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := s.byID[id]; known != nil {
		hasFailed := !known.ended.IsZero() && known.outcome.Location == ""
		if !hasFailed || s.now().Sub(known.ended) < failureLifetime {
			return known, false
		}
	}
	s.byID[id] = &submission{id: id, done: make(chan struct{})}
	return s.byID[id], true
}

func (s *Submissions) run(sub *submission, handle Handler, w http.ResponseWriter, r *Request) error {
	// This stands if the handler panics.
	outcome := Outcome{Status: http.StatusInternalServerError, Message: "the request failed; the broker's log has the details"}
	defer func() { s.finish(r.User, sub, outcome) }()
	err := handle(w, r)
	outcome = r.Outcome
	if err != nil {
		p := ProblemOf(err)
		outcome = Outcome{Status: p.Status, Message: p.Detail}
	}
	return err
}

func (s *Submissions) finish(user string, sub *submission, outcome Outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer close(sub.done)
	sub.outcome, sub.ended = outcome, s.now()
	if !outcome.mayHaveChanged() {
		delete(s.byID, sub.id)
		return
	}
	if s.byUser[user] == nil {
		s.byUser[user] = new(history)
	}
	own := s.byUser[user]
	own.finished = append(own.finished, sub)
	own.bytes += sub.size()
	s.bytes += sub.size()
	for s.bytes > maxOutcomeBytes {
		s.forgetOne()
	}
}

// forgetOne drops the oldest outcome of the user who holds the most, so that nobody can push out those of others.
func (s *Submissions) forgetOne() {
	var user string
	largest := new(history)
	for name, h := range s.byUser {
		if h.bytes > largest.bytes {
			user, largest = name, h
		}
	}
	oldest := largest.finished[0]
	largest.finished[0] = nil
	largest.finished = largest.finished[1:]
	largest.bytes -= oldest.size()
	s.bytes -= oldest.size()
	if s.byID[oldest.id] == oldest { // a failure may have been tried again
		delete(s.byID, oldest.id)
	}
	if len(largest.finished) == 0 {
		delete(s.byUser, user)
	}
}
