package link

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"gregor/broker/internal/core/relay"
	"gregor/internal/login/lockout"
)

// refusedQuestion has the controller try the login of a link, and say whether its password or key is refused.
const refusedQuestion = relay.Question[refusedRequest, bool]("mirror.login_refused")

type refusedRequest struct {
	Link string `json:"link"`
}

// ShareRefusals makes the controller try a password or key before any other broker does. A wrong one then costs the
// account the failures of one broker, whatever the size of the cluster.
func (s *Sources) ShareRefusals(answering, asking *relay.Registry) {
	s.Guards.asking.Store(asking)
	relay.AnswerBrokers(answering, refusedQuestion, func(ctx context.Context, r refusedRequest) (bool, error) {
		if live := asking.Self().Cluster(); live == nil || live.Controller != live.Self {
			return false, nil // its own attempt would pass the question on
		}
		return s.isRefused(ctx, r.Link)
	})
}

func (s *Sources) isRefused(ctx context.Context, name string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	source, err := s.read(ctx, name) // a new Source has no Kerberos tickets, so it must use its key
	if err != nil {
		return false, err
	}
	for _, i := range rand.Perm(len(source.Servers)) {
		if source.guard.AccountPaused() {
			break
		}
		if conn, err := source.Dial(ctx, source.Servers[i]); err == nil {
			return false, conn.Close()
		}
	}
	return source.guard.AccountPaused(), nil
}

// askController fails only if the controller has been refused. The copy must go on while the controller is down, too
// old for the question, or cut off from the source.
func (g *Guards) askController(ctx context.Context, name string) error {
	asking := g.asking.Load()
	if asking == nil {
		return nil
	}
	self := asking.Self()
	live := self.Cluster()
	if live == nil || live.Controller < 0 || live.Controller == live.Self {
		return nil
	}
	left := dialTimeout
	if deadline, ok := ctx.Deadline(); ok {
		left = min(left, time.Until(deadline))
	}
	ctx, cancel := context.WithTimeout(ctx, left/2) // the other half is for the login
	defer cancel()
	if refused, _ := relay.Ask(ctx, self, live.Controller, refusedQuestion, refusedRequest{name}); refused {
		return fmt.Errorf("%w, because its password or key was refused for broker %d", lockout.ErrPaused, live.Controller)
	}
	return nil
}
