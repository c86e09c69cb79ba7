package peers

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"gregor/internal/meta"
)

const sessionLifetime = 10 * time.Second

// loginPool returns a pool for broker 1, which is f and asks for a SASL login.
func loginPool(t *testing.T, f *fake) (pool *Pool, dials *atomic.Int32) {
	for _, key := range []kmsg.Key{kmsg.Metadata, kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
		f.newest[int16(key)] = 1
	}
	dials = new(atomic.Int32)
	login := func() (sasl.Mechanism, error) { return plain.Auth{User: "a", Pass: "b"}.AsMechanism(), nil }
	dialer := Dialer{Security: &Security{SASL: login}}
	dialer.DialContext = func(context.Context, string, string) (net.Conn, error) {
		dials.Add(1)
		ours, theirs := net.Pipe()
		go f.serve(t.Context(), theirs)
		return ours, nil
	}
	endpoints := []meta.Endpoint{
		{Listener: "PLAINTEXT", Protocol: "PLAINTEXT"}, {Listener: "A", Protocol: "SASL_PLAINTEXT", Host: "h", Port: 1},
	}
	pool = NewPool(dialer, func(int32) (Broker, bool) { return Broker{ID: 1, Endpoints: endpoints}, true })
	t.Cleanup(func() { pool.Close() })
	return pool, dials
}

func TestSessionIsRenewedBeforeItEnds(t *testing.T) {
	for name, inPlace := range map[string]bool{"on the same connection": true, "on a new one": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFake(t)
				pool, dials := loginPool(t, f)
				var logins int32
				var end time.Time
				f.answer = func(req kmsg.Request) (kmsg.Response, error) {
					switch req.(type) {
					case *kmsg.SASLHandshakeRequest:
						if !inPlace && logins == dials.Load() {
							return nil, errHangUp
						}
					case *kmsg.SASLAuthenticateRequest:
						logins, end = logins+1, time.Now().Add(sessionLifetime)
						return &kmsg.SASLAuthenticateResponse{SessionLifetimeMillis: sessionLifetime.Milliseconds()}, nil
					default:
						if !time.Now().Before(end) {
							return nil, errors.New("a request outside a session")
						}
					}
					return nil, nil
				}
				for range 30 {
					if _, err := pool.Request(t.Context(), 1, kmsg.NewPtrMetadataRequest()); err != nil {
						t.Fatal(err)
					}
					<-time.After(time.Second)
				}
				if logins != 4 || (dials.Load() == 1) != inPlace {
					t.Errorf("%d logins on %d connections", logins, dials.Load())
				}
			})
		})
	}
}

func TestRefusedLoginNamesTheFix(t *testing.T) {
	for want, refusal := range map[string]kmsg.Response{
		"add PLAIN to its": &kmsg.SASLHandshakeResponse{ErrorCode: kerr.UnsupportedSaslMechanism.Code},
		"a port with SASL": &kmsg.SASLHandshakeResponse{ErrorCode: kerr.IllegalSaslState.Code},
		"user_NAME":        &kmsg.SASLAuthenticateResponse{ErrorCode: kerr.SaslAuthenticationFailed.Code},
	} {
		f := newFake(t)
		f.answer = func(req kmsg.Request) (kmsg.Response, error) {
			if req.Key() == refusal.Key() {
				return refusal, nil
			}
			return nil, nil
		}
		pool, _ := loginPool(t, f)
		_, err := pool.Request(t.Context(), 1, kmsg.NewPtrMetadataRequest())
		if !errors.Is(err, ErrAuthentication) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
