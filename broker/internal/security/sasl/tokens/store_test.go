package tokens

import (
	"errors"
	"log/slog"
	"math"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/meta"
)

const (
	alice, bob = "User:alice", "User:bob"
	hour       = int64(time.Hour / time.Millisecond)
	sample     = `{"version":3,"owner":"User%3Aa%20b","tokenRequester":"User%3Ac","renewers":["User%3Ad"],` +
		`"issueTimestamp":1,"maxTimestamp":3,"expiryTimestamp":2,"tokenId":"id"}`
)

func TestStoredForm(t *testing.T) {
	want := Token{"id", "User:a b", "User:c", []string{"User:d"}, 1, 2, 3}
	if got, err := Decode([]byte(sample)); err != nil || !reflect.DeepEqual(got, want) || string(Encode(want)) != sample {
		t.Errorf("decoded %+v, %v; encoded %s", got, err, Encode(want))
	}
	old := strings.NewReplacer(`"version":3`, `"version":1`, `"tokenRequester":"User%3Ac",`, "").Replace(sample)
	if got, err := Decode([]byte(old)); err != nil || got.Requester != got.Owner {
		t.Errorf("version 1: %+v, %v", got, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(sample))
	f.Fuzz(func(t *testing.T, data []byte) {
		if token, err := Decode(data); err == nil {
			if again, err := Decode(Encode(token)); err != nil || !reflect.DeepEqual(again, token) {
				t.Errorf("%+v became %+v, %v", token, again, err)
			}
		}
	})
}

func newTree(t *testing.T) meta.Tree {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	must(t, err)
	t.Cleanup(func() { tree.Close() })
	return tree
}

// open returns a store whose tokens last for two hours at a time, and five in all.
func open(t *testing.T, tree meta.Tree, sessionEnd func() <-chan struct{}) *Store {
	s, err := Open(t.Context(), Config{
		Jobs: jobs.NewSupervisor(slog.New(slog.DiscardHandler)),
		Tree: tree, SessionEnd: sessionEnd, Secret: "secret", RenewalMs: 2 * hour, LifetimeMs: 5 * hour,
		SweepInterval: 24 * time.Hour, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestLifeOfAToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, tree := t.Context(), newTree(t)
		s := open(t, tree, nil)
		issued, err := s.Create(ctx, alice, alice, []string{bob}, math.MaxInt64)
		want := func(expiresAfter int64, wantErr error) func(Token, error) {
			return func(got Token, err error) {
				t.Helper()
				if !errors.Is(err, wantErr) || err == nil && got.ExpiryMs != issued.IssuedMs+expiresAfter {
					t.Errorf("got %+v, %v; want %d ms, %v", got, err, expiresAfter, wantErr)
				}
			}
		}
		want(2*hour, nil)(issued.Token, err)
		<-time.After(time.Hour)
		want(3*hour, nil)(s.Renew(ctx, issued.HMAC, bob, math.MaxInt64))
		want(0, kerr.DelegationTokenOwnerMismatch)(s.Renew(ctx, issued.HMAC, "User:eve", -1))
		want(0, kerr.DelegationTokenOwnerMismatch)(s.Expire(ctx, issued.HMAC, "User:eve", -1))
		want(0, kerr.DelegationTokenNotFound)(s.Renew(ctx, []byte("other"), alice, -1))
		want(5*hour, nil)(s.Expire(ctx, issued.HMAC, alice, math.MaxInt64))

		restarted := open(t, tree, nil)
		if c, err := restarted.Credential(issued.ID, scram.SHA256); err != nil || c.Owner != "alice" {
			t.Errorf("after a restart: %q, %v", c.Owner, err)
		}
		<-time.After(5 * time.Hour)
		want(0, kerr.DelegationTokenExpired)(s.Renew(ctx, issued.HMAC, alice, -1))
		if _, err := s.Credential(issued.ID, scram.SHA256); err == nil {
			t.Error("an expired token can log in")
		}
		<-time.After(24 * time.Hour)
		synctest.Wait()
		if stored, _ := tree.Children(ctx, Root); len(stored)+len(s.All())+len(restarted.All()) > 0 {
			t.Error("the expired token is not deleted")
		}
	})
}

func TestOtherBrokersFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, tree, sessions := t.Context(), newTree(t), make(chan chan struct{}, 1)
		sessions <- make(chan struct{})
		sessionEnd := func() <-chan struct{} {
			current := <-sessions
			sessions <- current
			return current
		}
		a, b := open(t, tree, sessionEnd), open(t, tree, sessionEnd)
		wantTokens := func(n int) {
			t.Helper()
			if synctest.Wait(); len(a.All()) != n || !reflect.DeepEqual(a.All(), b.All()) {
				t.Fatalf("the brokers have %v and %v, want %d tokens", a.All(), b.All(), n)
			}
		}
		first, err := a.Create(ctx, alice, alice, []string{}, 0)
		must(t, err)
		second, err := a.Create(ctx, bob, bob, []string{}, 0)
		must(t, err)
		wantTokens(2)
		<-time.After(time.Hour)
		_, err = b.Expire(ctx, first.HMAC, alice, -1)
		must(t, err)
		wantTokens(1)
		if left, _ := tree.Children(ctx, ChangesPath); len(left) != 1 {
			t.Errorf("notifications %v, want only the last", left)
		}

		// The notification of this deletion has come and gone while the session was lost.
		must(t, tree.Multi(ctx, meta.DeleteOp(Path(second.ID), meta.AnyVersion)))
		lost := <-sessions
		sessions <- make(chan struct{})
		close(lost)
		wantTokens(0)
	})
}

func TestLimits(t *testing.T) {
	s := open(t, newTree(t), nil)
	if _, err := s.Create(t.Context(), alice, alice, []string{bob + strings.Repeat("b", maxNodeSize)}, 0); err == nil {
		t.Error("a huge token is accepted")
	}
	s.requested[alice] = maxPerRequester
	if _, err := s.Create(t.Context(), bob, alice, nil, 0); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("one token too many: %v", err)
	}
}
