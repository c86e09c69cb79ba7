package wire

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testkit/waittest"
)

// hangingDisk is a Handler whose Produce requests hang until resume, unless they have acks=1.
type hangingDisk struct {
	resumed chan struct{}
	resume  func()
	entered atomic.Int32
}

func (d *hangingDisk) Handle(ctx context.Context, req *Request) Reply {
	if r, ok := req.Body.(*kmsg.ProduceRequest); ok && r.Acks != 1 {
		d.entered.Add(1)
		<-d.resumed
	}
	return echo(ctx, req)
}

func (d *hangingDisk) awaitEntered(t *testing.T, n int) {
	t.Helper()
	waittest.For(t, func() bool { return int(d.entered.Load()) == n })
}

func newHangingDisk() *hangingDisk {
	d := &hangingDisk{resumed: make(chan struct{})}
	d.resume = sync.OnceFunc(func() { close(d.resumed) })
	return d
}

// givingUpSoon starts a server that has memory for two orphans of each kind.
func givingUpSoon(t *testing.T, h Handler) (*Server, string) {
	s := prepared(t, Config{Handler: h}, stallWindow)
	s.closedTimeout = 20 * time.Millisecond
	s.orphans.share = 2 * orphanBytes
	addr, err := s.Listen("PLAINTEXT", "127.0.0.1:0", nil)
	if err != nil {
		t.Fatal(err)
	}
	s.Serve()
	return s, addr.String()
}

func awaitConnections(t *testing.T, s *Server, n int) {
	t.Helper()
	waittest.For(t, func() bool { return int(s.Stats().Connections) == n && len(s.Connections()) == n })
}

func TestClosedConnectionGivesUpItsPlaceButNotItsRequests(t *testing.T) {
	disk := newHangingDisk()
	defer disk.resume()
	s, addr := givingUpSoon(t, disk)
	s.SetLimits(Limits{MaxConns: 1})
	producer := dial(t, addr)
	producer.send(frame(produceRequest(9, 0, 100), 1))
	disk.awaitEntered(t, 1)
	producer.send(frame(produceRequest(9, 0, 2*chunkSize), 2), frame(produceRequest(9, 0, 100), 3))
	_ = producer.Conn.(*net.TCPConn).CloseWrite() // the next line notices a failure
	producer.closed()

	consumer := dial(t, addr)
	consumer.send(frame(kmsg.NewPtrFetchRequest(), 1))
	consumer.recvIDs(1)

	disk.resume()
	disk.awaitEntered(t, 3)
	waittest.For(t, func() bool { return len(s.allConns()) == 1 && s.orphans.total.Load() == 0 })
	awaitConnections(t, s, 1)
}

func TestClosedTLSConnectionKeepsItsRequests(t *testing.T) {
	disk := newHangingDisk()
	defer disk.resume()
	server, trusting := tlsPair(t)
	s := prepared(t, Config{Handler: disk}, stallWindow)
	s.closedTimeout = 20 * time.Millisecond
	c := client{t, tls.Client(dial(t, protect(t, s, &Protection{TLS: server})).Conn, trusting)}
	c.send(frame(produceRequest(9, 0, 100), 1))
	disk.awaitEntered(t, 1)
	c.send(frame(produceRequest(9, 0, 2*chunkSize), 2))
	c.Close()
	awaitConnections(t, s, 0)
	disk.resume()
	disk.awaitEntered(t, 2)
}

func TestOrphansAreBounded(t *testing.T) {
	disk := newHangingDisk()
	defer disk.resume()
	s, addr := givingUpSoon(t, disk)
	waiting, otherDisk := dial(t, addr), dial(t, addr)
	waiting.send(frame(produceRequest(9, -1, 100), 1))
	for range 10 {
		c := dial(t, addr)
		c.send(frame(kmsg.NewPtrFetchRequest(), 1))
		c.recvIDs(1) // other kinds of requests are served
		c.send(frame(produceRequest(9, -1, 100), 2))
		c.Close()
		awaitConnections(t, s, 2)
	}
	disk.awaitEntered(t, 1+2)
	waittest.For(t, func() bool { return len(s.allConns()) == 2+2 })

	otherDisk.send(frame(produceRequest(9, 1, 100), 1))
	otherDisk.recvIDs(1)

	late := dial(t, addr)
	late.send(frame(produceRequest(9, -1, 100), 1))
	awaitConnections(t, s, 3)
	disk.resume()
	waiting.recvIDs(1)
	late.recvIDs(1)
}

func TestClosedConnectionStopsWaitingForItsCommit(t *testing.T) {
	s, addr := givingUpSoon(t, handlerFunc(func(ctx context.Context, req *Request) Reply {
		return Reply{Pending: newPromise(ctx, req), Pipeline: true}
	}))
	c := dial(t, addr)
	c.send(frame(produceRequest(9, -1, 100), 1), frame(produceRequest(9, -1, 100), 2))
	awaitConnections(t, s, 1)
	c.Close()
	awaitConnections(t, s, 0)
}
