package wire

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTurnAway(t *testing.T) {
	entered, release := make(chan struct{}), make(chan struct{})
	s := prepared(t, Config{Handler: handlerFunc(func(ctx context.Context, req *Request) Reply {
		if req.Key == kmsg.CreateTopics.Int16() {
			close(entered)
			<-release // like a write that hangs, it ignores ctx
		}
		return echo(ctx, req)
	})}, patience)
	defer close(release)
	bound, err := s.Listen("PLAINTEXT", "127.0.0.1:0", nil)
	if err != nil {
		t.Fatal(err)
	}
	s.Serve()
	addr := bound.String()
	stuck, spared := dial(t, addr), dial(t, addr)
	stuck.send(frame(kmsg.NewPtrCreateTopicsRequest(), 1))
	<-entered
	spared.send(frame(essential(0), 2))
	spared.recvIDs(2)

	s.TurnAway(func(req *Request) bool { return req.Key != kmsg.SASLAuthenticate.Int16() })
	stuck.wasReset()
	late := dial(t, addr)
	late.send(frame(kmsg.NewPtrMetadataRequest(), 3))
	late.wasReset()
	spared.send(frame(essential(0), 4))
	spared.recvIDs(4)

	s.TurnAway(nil)
	spared.send(frame(kmsg.NewPtrMetadataRequest(), 5))
	spared.recvIDs(5)
}

func TestHandlerTurnsItsClientAway(t *testing.T) {
	s := prepared(t, Config{Handler: handlerFunc(func(_ context.Context, req *Request) Reply {
		req.Conn.TurnAway(errors.New("not ready"))
		return Reply{Close: "not ready"}
	})}, patience)
	addr, err := s.Listen("PLAINTEXT", "127.0.0.1:0", nil)
	if err != nil {
		t.Fatal(err)
	}
	s.Serve()
	c := dial(t, addr.String())
	c.send(frame(kmsg.NewPtrMetadataRequest(), 1))
	c.wasReset()
}
