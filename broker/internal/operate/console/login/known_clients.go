package login

import (
	"context"
	"crypto/hmac"
	"net/http"
	"strings"
	"time"

	"gregor/broker/internal/operate/console/web"
)

// limitWait is how long a known client waits for the limit of failures. Registry clients wait 30 seconds or more.
const limitWait = 20 * time.Second

// knownClient is a user at an address from which it has logged in.
type knownClient struct {
	turn chan struct{} // its attempts are checked one at a time, in the order of their arrival
	last *remembered   // guarded by turn
}

// checkKnown keeps applications running while somebody at their address sends wrong passwords. To let the right
// password pass at once would answer any number of guesses. So an attempt waits until the limit allows one more, and
// since a right password uses up nothing, all applications that were waiting get in.
func (p *passwords) checkKnown(ctx context.Context, a attempt, client *knownClient) (_ proof, first bool, _ error) {
	conn := connectionOf(ctx)
	limited := p.wait(a.source) > 0
	if limited && conn.user == a.user && p.holds(a.user, conn.proved.proof) {
		return p.checkConnection(a, conn)
	}
	waiting, cancel := context.WithTimeout(ctx, limitWait)
	defer cancel()
	select {
	case client.turn <- struct{}{}:
		defer func() { <-client.turn }()
	case <-waiting.Done():
		return proof{}, false, tooManyFailures(failureInterval)
	}
	for wait := p.wait(a.source); wait > 0; wait = p.wait(a.source) {
		limited = true
		select {
		case <-time.After(wait):
		case <-waiting.Done():
			return proof{}, false, tooManyFailures(wait)
		}
	}
	first = !client.last.matches(a) || !p.holds(a.user, client.last.proof)
	if first {
		matched, err := p.hashInTurn(ctx, a, a.source)
		if err != nil {
			*conn = connection{}
			return proof{}, true, p.refuse(a, err, limited)
		}
		client.last = &remembered{a.digest, matched}
	}
	conn.note(a.user, client.last)
	return client.last.proof, first, nil
}

// refuse returns the error for a password that differs from the remembered one.
func (p *passwords) refuse(a attempt, err error, limited bool) error {
	if web.ProblemOf(err).Status != http.StatusUnauthorized {
		p.countFailure(a.source) // it was not hashed, but the comparison has told something about it
	} else if limited {
		return tooManyFailures(failureInterval)
	}
	return err
}

// checkConnection spares a connection the wait for as long as it sends the password that it has proved. Another one
// counts beyond the limit, so that users who share connections through a proxy gain no guesses in the long run.
func (p *passwords) checkConnection(a attempt, conn *connection) (_ proof, first bool, _ error) {
	if conn.proved.matches(a) {
		return conn.proved.proof, false, nil
	}
	*conn = connection{}
	p.countFailure(a.source)
	return proof{}, false, tooManyFailures(p.wait(a.source))
}

func (r *remembered) matches(a attempt) bool { return hmac.Equal(r.digest[:], a.digest[:]) }

// connection is the last login on an HTTP/1 connection, which has one request at a time.
type connection struct {
	user   string
	proved *remembered
}

type connectionKey struct{}

// WithConnection returns the context for the requests of an HTTP/1 connection that belongs to one client.
func WithConnection(ctx context.Context) context.Context {
	return context.WithValue(ctx, connectionKey{}, new(connection))
}

func connectionOf(ctx context.Context) *connection {
	if c, ok := ctx.Value(connectionKey{}).(*connection); ok {
		return c
	}
	return new(connection)
}

func (c *connection) note(user string, proved *remembered) {
	if c.proved != proved {
		c.user, c.proved = strings.Clone(user), proved // the name is a part of the text that has the password
	}
}
