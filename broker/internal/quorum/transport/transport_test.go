package transport

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"gregor/broker/internal/quorum/rpc"
)

// Package node tests the transport under a real raft. These tests cover what raft seldom brings about.

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const peer = "1/d"

// loopback is a transport that calls itself, with a function in the place of raft.
type loopback struct {
	*Transport
	mux     rpc.Mux
	down    atomic.Bool
	deposed atomic.Bool
	sent    []rpc.Message
	log     fakeLog
}

// fakeLog has begun the term of the last request, and has committed nothing.
type fakeLog struct{ term atomic.Uint64 }

func (l *fakeLog) History() rpc.History {
	term := l.term.Load()
	return rpc.History{Term: term, Last: rpc.Position{Term: term, Index: 1}, Leaderships: []rpc.Leadership{{Term: term, Start: 1}}}
}
func (l *fakeLog) Applied() (snapshot, entry uint64)       { return 0, 0 }
func (l *fakeLog) ExpectSnapshot(uint64, []rpc.Leadership) {}
func (l *fakeLog) Diverged(error)                          {}

func newLoopback(t *testing.T, respond func(raft.RPC) any) *loopback {
	l := &loopback{}
	self := rpc.Member{Node: 1, Directory: "d"}
	l.mux.SetIdentity(rpc.Quorum{}, self)
	l.Transport = New(Config{
		Self: self, Network: l, Mux: &l.mux, ElectionTimeout: time.Second, LogProblem: func() error { return nil },
		Replicates: func(uint64, raft.ServerID, raft.ServerAddress) bool { return !l.deposed.Load() },
		Log:        &l.log,
	})
	l.Listen()
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			select {
			case call := <-l.Consumer():
				call.Respond(respond(call), nil)
			case <-l.ctx.Done():
				return
			}
		}
	}()
	return l
}

func (l *loopback) Call(ctx context.Context, _ string, m rpc.Message) ([]byte, error) {
	if l.down.Load() {
		return nil, rpc.ErrRefused
	}
	if len(m.Body) > rpc.MaxBody {
		panic("the message is too large")
	}
	if m.Kind == rpc.InstallSnapshot {
		l.sent = append(l.sent, m)
	}
	return l.mux.Serve(ctx, m)
}

func (l *loopback) append(req raft.AppendEntriesRequest) (resp raft.AppendEntriesResponse, err error) {
	l.log.term.Store(req.Term)
	err = l.AppendEntries(peer, "address", &req, &resp)
	return resp, err
}

func accept(call raft.RPC) any {
	if req, ok := call.Command.(*raft.AppendEntriesRequest); ok {
		return &raft.AppendEntriesResponse{Term: req.Term, Success: true}
	}
	return &raft.InstallSnapshotResponse{Success: true}
}

func TestPiecesOfABatchFollowEachOtherAndCommitOnlyThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got [][4]uint64
		l := newLoopback(t, func(call raft.RPC) any {
			req := call.Command.(*raft.AppendEntriesRequest)
			got = append(got, [4]uint64{req.PrevLogEntry, req.PrevLogTerm, uint64(len(req.Entries)), req.LeaderCommitIndex})
			return accept(call)
		})
		_, err := l.append(raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, PrevLogTerm: 1, LeaderCommitIndex: 20, Entries: []*raft.Log{
			{Index: 11, Term: 2, Data: make([]byte, maxPiece+1)}, {Index: 12, Term: 3}, {Index: 13, Term: 3},
		}})
		if want := [][4]uint64{{10, 1, 1, 11}, {11, 2, 2, 13}}; err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
		if now, later := l.Peer(peer, 3).Match, l.Peer(peer, 4).Match; now != 13 || later != 0 {
			t.Errorf("the match is %d, and %d in the next term", now, later)
		}
	})
}

func TestAppendWaitsForPeerUntilDeposed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLoopback(t, accept)
		l.down.Store(true)
		time.AfterFunc(time.Hour, func() { l.deposed.Store(true) })
		start := time.Now()
		if _, err := l.append(raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1}); !errors.Is(err, rpc.ErrRefused) {
			t.Errorf("got %v, want ErrRefused", err)
		}
		if waited := time.Since(start); waited < time.Hour || !l.Peer(peer, 1).Gone() {
			t.Errorf("waited %v, and the peer is %+v", waited, l.Peer(peer, 1))
		}
	})
}

func TestBusyRaftIsCoveredOnlyForItsLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := make(chan struct{})
		defer close(disk)
		l := newLoopback(t, func(call raft.RPC) any {
			if !isHeartbeat(call.Command.(*raft.AppendEntriesRequest)) {
				<-disk
			}
			return accept(call)
		})
		heartbeat := func(term uint64) bool {
			resp, err := l.append(raft.AppendEntriesRequest{Term: term})
			return err == nil && resp.Success
		}
		heartbeat(2)
		go func() { _, _ = l.append(raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1}) }()
		synctest.Wait()
		if earlier, same, later := heartbeat(1), heartbeat(2), heartbeat(3); earlier || !same || later {
			t.Errorf("heartbeats of the terms 1, 2 and 3 succeed: %v, %v, %v", earlier, same, later)
		}
	})
}

func TestDelayedMessageInstallsNoSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var installed [][]byte
		l := newLoopback(t, func(call raft.RPC) any {
			data, _ := io.ReadAll(call.Reader)
			installed = append(installed, data)
			return accept(call)
		})
		data := bytes.Repeat([]byte("abc"), maxPiece/2)
		req := raft.InstallSnapshotRequest{
			SnapshotVersion: 1, Size: int64(len(data)), Configuration: raft.EncodeConfiguration(raft.Configuration{}),
		}
		if err := l.InstallSnapshot(peer, "address", &req, new(raft.InstallSnapshotResponse), bytes.NewReader(data)); err != nil {
			t.Fatal(err)
		}
		for _, m := range l.sent[1:] {
			if _, err := l.mux.Serve(t.Context(), m); !errors.Is(err, errInterrupted) {
				t.Errorf("got %v, want errInterrupted", err)
			}
		}
		if len(installed) != 1 || !bytes.Equal(installed[0], data) {
			t.Errorf("%d snapshots were installed, or another one", len(installed))
		}
	})
}

// FuzzServe checks that raft gets nothing that it would panic on.
func FuzzServe(f *testing.F) {
	configuration := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: peer, Address: "address"}}})
	for _, entry := range []*raft.Log{
		nil, {Index: 2}, {Index: 5}, {Index: 2, Type: 99},
		{Index: 2, Type: raft.LogConfiguration, Data: configuration}, {Index: 2, Type: raft.LogConfiguration, Data: []byte("x")},
	} {
		body, _ := json.Marshal(raft.AppendEntriesRequest{PrevLogEntry: 1, Entries: []*raft.Log{entry}})
		f.Add(int8(rpc.AppendEntries), body)
	}
	f.Add(int8(rpc.InstallSnapshot), []byte(`{"Transfer":"t","Offset":-1,"Data":"eA=="}`))
	f.Add(int8(rpc.InstallSnapshot), []byte(`{"Request":{"SnapshotVersion":1,"Configuration":"eA=="}}`))
	f.Add(int8(rpc.RequestVote), []byte(`null`))
	f.Fuzz(func(t *testing.T, kind int8, body []byte) {
		l := newLoopback(t, func(call raft.RPC) any {
			if req, ok := call.Command.(*raft.AppendEntriesRequest); ok {
				for i, e := range req.Entries {
					if e.Index != req.PrevLogEntry+1+uint64(i) || e.Type > raft.LogConfiguration {
						t.Errorf("raft gets %+v", e)
					}
					if e.Type == raft.LogConfiguration {
						raft.DecodeConfiguration(e.Data)
					}
				}
			}
			return accept(call)
		})
		_, _ = l.mux.Serve(t.Context(), rpc.Message{Kind: rpc.Kind(kind), To: l.config.Self, Body: body})
	})
}
