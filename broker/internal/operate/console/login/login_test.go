package login

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/security/sasl/scram"
)

// fixture has the users alice and bob, whose password is "right", and a clock that stands still.
type fixture struct {
	*passwords
	t    *testing.T
	ctx  context.Context
	time time.Time
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, ctx: t.Context(), time: time.Unix(1e9, 0)}
	f.passwords = newPasswords(new(scram.Users), func() time.Time { return f.time })
	for user, m := range map[string]scram.Mechanism{"alice": scram.SHA256, "bob": scram.SHA512} {
		c, err := m.Derive("right", scram.NewSalt(), scram.MinIterations)
		if err == nil {
			err = f.users.Set(user, map[string]string{m.String(): c.Encode()})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return f
}

func (f *fixture) status(user, password, from string) int {
	if _, _, err := f.check(f.ctx, user, password, netip.MustParseAddr(from)); err != nil {
		return web.ProblemOf(err).Status
	}
	return 200
}

func (f *fixture) want(status int, user, password, from string) {
	f.t.Helper()
	if got := f.status(user, password, from); got != status {
		f.t.Fatalf("%s with %q from %s: status %d, want %d", user, password, from, got, status)
	}
}

func TestFailuresAreLimitedByAddress(t *testing.T) {
	f := newFixture(t)
	f.want(200, "bob", "right", "2001:db8::1")
	for i := range maxFailures {
		f.want(401, fmt.Sprint("user", i), "wrong", fmt.Sprint("2001:db8::", i))
	}
	f.want(429, "alice", "right", "2001:db8::ff")
	f.want(200, "bob", "right", "2001:db8::1")
	f.want(200, "alice", "right", "2001:db8:1::1")
	f.time = f.time.Add(failureInterval)
	f.want(200, "alice", "right", "2001:db8::ff")
}

func TestFailuresAreLimitedByUser(t *testing.T) {
	for _, user := range []string{"nobody", "alice"} {
		f := newFixture(t)
		f.want(200, "alice", "right", "192.0.2.100")
		for i := range maxFailures {
			f.want(401, user, "wrong", fmt.Sprint("192.0.2.", i))
		}
		f.want(429, user, "right", "192.0.2.200")
		f.want(200, "alice", "right", "192.0.2.100")
	}
}

func TestParallelAttemptsGetNoMoreTries(t *testing.T) {
	for _, remembered := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			if remembered {
				f.want(200, "alice", "right", "192.0.2.1")
			}
			var tried atomic.Int32
			var attempts sync.WaitGroup
			for i := range 10 * maxFailures {
				attempts.Go(func() {
					if f.status("alice", fmt.Sprint(i), "192.0.2.1") == 401 {
						tried.Add(1)
					}
				})
			}
			attempts.Wait()
			if tried.Load() > maxFailures {
				t.Errorf("%d passwords were tried", tried.Load())
			}
			f.want(429, "alice", "right", "192.0.2.1")
		})
	}
}

func TestRepeatedWrongPasswordCountsOnce(t *testing.T) {
	f := newFixture(t)
	for range 2 { // at a new address, and then at a known one
		for range 2 * maxFailures {
			f.want(401, "alice", "next", "192.0.2.1")
		}
		f.want(200, "alice", "right", "192.0.2.1")
	}
	if err := f.users.SetPassword("alice", "next"); err != nil {
		t.Fatal(err)
	}
	f.want(200, "alice", "next", "192.0.2.1")
	f.want(401, "alice", "right", "192.0.2.1")
}

func TestApplicationsOutlastGuessesFromTheirAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const address = "192.0.2.1"
		f := newFixture(t)
		f.now = time.Now
		connected := *f
		connected.ctx = WithConnection(t.Context())
		connected.want(200, "alice", "right", address)
		start := time.Now()
		wantIntervals := func(n time.Duration) {
			t.Helper()
			if got := time.Since(start); got != n*failureInterval {
				t.Fatalf("%v have passed, want %v", got, n*failureInterval)
			}
		}
		for i := range maxFailures {
			f.want(401, "alice", fmt.Sprint(i), address)
		}
		connected.want(200, "alice", "right", address)
		wantIntervals(0)
		f.want(429, "alice", "another guess", address)
		wantIntervals(1)
		for range 100 {
			f.want(200, "alice", "right", address)
		}
		wantIntervals(2)

		f.want(401, "alice", "uses up the limit", address)
		connected.want(429, "alice", "a guess on the connection", address)
		connected.want(200, "alice", "right", address)
		wantIntervals(4)
	})
}

func TestRememberedPasswordIsNotHashed(t *testing.T) {
	f := newFixture(t)
	f.want(200, "alice", "right", "192.0.2.1")
	f.hashing <- struct{}{}
	f.want(200, "alice", "right", "192.0.2.1")
	<-f.hashing
	if err := f.users.Set("alice", nil); err != nil {
		t.Fatal(err)
	}
	f.want(401, "alice", "right", "192.0.2.1")
}

func TestOldFailuresTakeNoMemory(t *testing.T) {
	var f failures
	for i := range 10_000 {
		f.add(time.Unix(int64(i), 0), source{user: fmt.Sprint(i)})
	}
	if n := len(f.forgotten); n > 20 {
		t.Errorf("%d entries", n)
	}
}

func TestSessionsExpireAndAreLimited(t *testing.T) {
	var s sessions
	now := time.Unix(1e9, 0)
	open := func(cookie string, at time.Time) bool {
		_, ok := s.get(idOf(cookie), at)
		return ok
	}
	bob := s.begin(User{Name: "bob"}, now)
	var alice []string
	for i := range maxSessionsPerUser + 1 {
		alice = append(alice, s.begin(User{Name: "alice"}, now.Add(time.Duration(i))))
	}
	if open(alice[0], now) || !open(alice[1], now) || !open(bob, now) || open("", now) {
		t.Error("a login over the limit must end the oldest session of that user, and no other")
	}
	if !open(bob, now.Add(sessionLifetime-1)) || open(bob, now.Add(sessionLifetime)) {
		t.Error("a session must last for sessionLifetime")
	}
	if s.begin(User{Name: "bob"}, now.Add(2*sessionLifetime)); len(s.byID) != 1 {
		t.Errorf("%d sessions are kept", len(s.byID))
	}
}

// BenchmarkWrongPassword shows that the time of a failure does not tell whether the user exists.
func BenchmarkWrongPassword(b *testing.B) {
	p := newPasswords(new(scram.Users), time.Now)
	c, _ := scram.SHA256.Derive("right", scram.NewSalt(), scram.MinIterations)
	if err := p.users.Set("known", map[string]string{scram.SHA256.String(): c.Encode()}); err != nil {
		b.Fatal(err)
	}
	for _, user := range []string{"known", "unknown"} {
		b.Run(user, func(b *testing.B) {
			for b.Loop() {
				p.hash(user, "wrong")
			}
		})
	}
}
