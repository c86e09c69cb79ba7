package integration_test

import (
	"log/slog"
	"testing"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/security/sasl/tokens"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

func TestChangingTokenThatHasNotArrivedYet(t *testing.T) {
	const owner = "User:alice"
	ctx, z := t.Context(), brokertest.NewZooKeeper(t)
	open := func(session *brokertest.Lagging) *tokens.Store {
		s, err := tokens.Open(ctx, tokens.Config{
			Jobs: jobs.NewSupervisor(slog.New(slog.DiscardHandler)),
			Tree: session, SessionEnd: session.Expired, Secret: "secret", RenewalMs: 1 << 30, LifetimeMs: 1 << 30,
			SweepInterval: time.Hour, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
		})
		brokertest.Must(t, err)
		t.Cleanup(s.Close)
		return s
	}
	brokertest.Must(t, meta.EnsureRoot(ctx, z))
	session := z.Lagging()
	issuer, behind := open(z.Lagging()), open(session)
	create := func() []byte {
		session.Lag(t)
		issued, err := issuer.Create(ctx, owner, owner, nil, -1)
		brokertest.Must(t, err)
		return issued.HMAC
	}
	if _, err := behind.Expire(ctx, create(), owner, -1); err != nil {
		t.Errorf("revoking: %v", err)
	}
	if _, err := behind.Renew(ctx, create(), owner, -1); err != nil {
		t.Errorf("renewing: %v", err)
	}
}
