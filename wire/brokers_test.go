package wire

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"
)

// recognizer treats all connections as the test says.
type recognizer struct{ nodeAddress, claims atomic.Bool }

func (r *recognizer) Handle(ctx context.Context, req *Request) Reply {
	reply := echo(ctx, req)
	reply.Exempt = r.claims.Load()
	return reply
}

func (r *recognizer) ExpectsBroker(string, netip.Addr) bool  { return r.nodeAddress.Load() }
func (r *recognizer) ConfirmsBroker(string, netip.Addr) bool { return r.nodeAddress.Load() }
func (r *recognizer) MayBeFromBroker(*Request) bool          { return r.claims.Load() }

func TestOnlyBrokersExceedTheLimitsOfAnAddress(t *testing.T) {
	for name, cfg := range map[string]Config{
		"count": {Limits: Limits{MaxConnsPerIP: -1}},
		"rate":  {Delay: func(netip.Addr) time.Duration { return time.Millisecond }},
	} {
		t.Run(name, func(t *testing.T) {
			r := new(recognizer)
			cfg.Handler, cfg.Brokers, cfg.Limits.Exempt = r, r, "INTERNAL"
			s, _ := running(t, cfg)
			internal, err := s.Listen("INTERNAL", "127.0.0.1:0", nil)
			if err != nil {
				t.Fatal(err)
			}
			dial(t, internal.String()).closed()

			r.nodeAddress.Store(true)
			neighbour := dial(t, internal.String())
			neighbour.send(frame(produceRequest(3, 1, 1), 1))
			neighbour.closed()

			r.claims.Store(true)
			broker := dial(t, internal.String())
			broker.alive(2)
			r.claims.Store(false) // the trial has ended
			broker.alive(3)
		})
	}
}

func TestSilentConnectionOnTrialIsClosed(t *testing.T) {
	r := new(recognizer)
	r.nodeAddress.Store(true)
	s := prepared(t, Config{Handler: r, Brokers: r, Limits: Limits{MaxConnsPerIP: -1}}, stallWindow)
	s.trialTimeout = time.Millisecond
	addr, err := s.Listen("INTERNAL", "127.0.0.1:0", nil)
	if err != nil {
		t.Fatal(err)
	}
	s.Serve()
	staysSilent(t, addr.String())
}
