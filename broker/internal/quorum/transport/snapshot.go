package transport

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

// maxSnapshot limits the memory that an arriving snapshot takes.
const maxSnapshot = 1 << 30

// snapshotMessage is one step of a transfer. The data comes first, in order, and then a message with only the request.
// The receiver collects the data in memory, so that raft's main goroutine never waits for the network.
type snapshotMessage struct {
	// Transfer is random. A delayed message of an earlier transfer must not install its snapshot over newer entries.
	Transfer string
	Offset   int64
	Data     []byte                       `json:",omitempty"`
	Request  *raft.InstallSnapshotRequest `json:",omitempty"`
	History  rpc.History                  `json:",omitzero"` // comes with Request
}

// InstallSnapshot implements raft.Transport. After a failure, it returns once another attempt is worth making.
func (t *Transport) InstallSnapshot(
	id raft.ServerID, address raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	to := target{id, address}
	err := t.sendSnapshot(to, req, resp, data)
	if err != nil {
		t.awaitPeer(to, req.Term)
	}
	return err
}

func (t *Transport) sendSnapshot(
	to target, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	history, _, begun := t.leadership(req.Term)
	if !begun {
		return errTermNotBegun
	}
	m := snapshotMessage{Transfer: rand.Text()}
	buffer := make([]byte, min(req.Size, maxPiece))
	for ; m.Offset < req.Size; m.Offset += int64(len(m.Data)) {
		m.Data = buffer[:min(req.Size-m.Offset, maxPiece)]
		if _, err := io.ReadFull(data, m.Data); err != nil {
			return fmt.Errorf("reading the snapshot: %w", err)
		}
		if err := t.call(to, rpc.InstallSnapshot, t.writeTimeout(maxPiece), m, &struct{}{}); err != nil {
			return err
		}
	}
	m.Data, m.Request, m.History = nil, req, history
	return t.call(to, rpc.InstallSnapshot, t.writeTimeout(req.Size), m, resp)
}

func (t *Transport) serveSnapshot(ctx context.Context, m *snapshotMessage) (any, error) {
	if m.Request == nil {
		return struct{}{}, t.snapshot.add(m)
	}
	if m.Request.SnapshotVersion != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("raft snapshot version %d is not supported", m.Request.SnapshotVersion)
	}
	if err := checkConfiguration(m.Request.Configuration); err != nil {
		return nil, err
	}
	data, err := t.snapshot.take(m.Transfer)
	if err != nil {
		return nil, err
	}
	return t.inTurn(ctx, func(ctx context.Context) (any, error) { return t.install(ctx, m, bytes.NewReader(data)) })
}

var errInterrupted = errors.New("the transfer of the snapshot was interrupted")

// staging holds the data of the snapshot that is arriving.
type staging struct {
	mu       sync.Mutex
	transfer string
	data     []byte
}

func (s *staging) add(m *snapshotMessage) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.Offset == 0 {
		s.transfer, s.data = m.Transfer, nil
	}
	if m.Transfer != s.transfer || m.Offset != int64(len(s.data)) {
		return errInterrupted
	}
	if len(s.data)+len(m.Data) > maxSnapshot {
		s.transfer, s.data = "", nil
		return fmt.Errorf("the snapshot is larger than %d bytes", maxSnapshot)
	}
	s.data = append(s.data, m.Data...)
	return nil
}

func (s *staging) take(transfer string) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if transfer != s.transfer || s.data == nil {
		return nil, errInterrupted
	}
	data := s.data
	s.transfer, s.data = "", nil
	return data, nil
}

func (s *staging) discard() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.transfer, s.data = "", nil
}
