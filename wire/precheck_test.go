package wire

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// numbered handles Produce requests whose records repeat the low byte of their number.
type numbered struct {
	t          *testing.T
	panics     bool // in each Precheck
	handled    atomic.Int32
	started    atomic.Int32
	overlapped atomic.Int32 // requests that were handled while the Precheck of the next had been started
}

type numberedCheck struct {
	records []byte
	panics  bool
	intact  bool
}

func (c *numberedCheck) Run() {
	if c.panics {
		panic("in a precheck")
	}
	c.intact = bytes.Count(c.records, c.records[:1]) == len(c.records)
}

func recordsOf(req *Request) []byte {
	return req.Body.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records
}

func (n *numbered) precheck(req *Request) Precheck {
	if req.Body.(*kmsg.ProduceRequest).Acks == 1 {
		return nil
	}
	n.started.Store(req.Body.(*kmsg.ProduceRequest).TimeoutMillis)
	return &numberedCheck{records: recordsOf(req), panics: n.panics}
}

func (n *numbered) Handle(ctx context.Context, req *Request) Reply {
	number := n.handled.Add(1) - 1
	if req.Key != keyProduce {
		return echo(ctx, req)
	}
	if records := recordsOf(req); bytes.Count(records, []byte{byte(number)}) != len(records) {
		n.t.Errorf("request %d has the bytes of another", number)
	}
	if check, ran := req.Prechecked.(*numberedCheck); ran && !check.intact {
		n.t.Errorf("the precheck of request %d has failed, or seen other bytes", number)
	}
	if n.started.Load() > number {
		n.overlapped.Add(1)
	}
	return echo(ctx, req)
}

// numberedFrame is mostly a large Produce request.
func numberedFrame(random *rand.Rand, number int32) []byte {
	r := produceRequest(9, -1, minPrecheckBytes+random.IntN(minPrecheckBytes))
	switch random.IntN(20) {
	case 0:
		return frame(versioned(kmsg.NewPtrMetadataRequest(), 9), number)
	case 1:
		r = produceRequest(9, -1, 100)
	case 2:
		r.Acks = 1
	}
	r.TimeoutMillis = number
	p := &r.Topics[0].Partitions[0]
	p.Records = bytes.Repeat([]byte{byte(number)}, len(p.Records))
	return frame(r, number)
}

// sendUntilOverlap sends rounds of requests until some have overlapped, and returns how many it has sent.
func sendUntilOverlap(t *testing.T, c client, n *numbered) (sent int32) {
	const round = 50
	random := rand.New(rand.NewPCG(1, 1))
	for ; n.overlapped.Load() < 20; sent += round {
		if sent > 1000*round {
			t.Fatal("requests do not overlap")
		}
		var frames [][]byte
		for i := range int32(round) {
			frames = append(frames, numberedFrame(random, sent+i))
		}
		c.send(frames...)
		c.recvIDs(ids(int(sent), int(sent+round))...)
	}
	return sent
}

func startNumbered(t *testing.T, n *numbered, queuedBytes int64) client {
	s, addr := running(t, Config{Handler: n, Precheck: n.precheck, QueuedBytes: queuedBytes})
	s.mu.Lock()
	s.cores = 2
	s.mu.Unlock()
	return dial(t, addr)
}

func TestPrecheckedRequestsKeepTheirOrderAndBytes(t *testing.T) {
	for name, c := range map[string]struct {
		panics      bool
		queuedBytes int64
	}{"plain": {}, "panics": {panics: true}, "memory for two or three": {queuedBytes: 4 * minPrecheckBytes}} {
		t.Run(name, func(t *testing.T) {
			n := &numbered{t: t, panics: c.panics}
			sendUntilOverlap(t, startNumbered(t, n, c.queuedBytes), n)
		})
	}
}

func TestPrecheckedRequestIsHandledBeforeABadFrame(t *testing.T) {
	n := &numbered{t: t}
	c := startNumbered(t, n, 0)
	sent := sendUntilOverlap(t, c, n)
	random := rand.New(rand.NewPCG(2, 2))
	c.send(numberedFrame(random, sent), numberedFrame(random, sent+1), []byte{0xff, 0, 0, 0})
	c.recvIDs(sent, sent+1)
	c.closed()
}

func TestConnectionsThatFillTheCoresAreNotPrechecked(t *testing.T) {
	for _, c := range []struct {
		cores, connections int
		want               bool
	}{{1, 1, false}, {2, 1, true}, {2, 2, false}, {16, 6, true}, {16, 12, false}} {
		s, all := &Server{cores: c.cores}, make([]rivals, c.connections)
		for turn := range 100 * c.connections {
			for range 5 {
				if got := all[turn%c.connections].note(s); turn >= 50*c.connections && got != c.want {
					t.Fatalf("%+v: %v in turn %d", c, got, turn)
				}
			}
		}
	}
}
