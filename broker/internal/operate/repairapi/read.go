package repairapi

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/protocol"
)

func (s *Server) read(ctx context.Context, req api.Request, r protocol.SetAsideRead) ([]byte, error) {
	if err := req.Check(api.Describe, api.Cluster()); err != nil {
		return nil, err
	}
	it := s.findToRead(ctx, r.ID)
	if it == nil || !it.isVisibleTo(req) {
		return nil, kafkaerr.New(kerr.InvalidRequest, "%v; run gregor repair again", decision.ErrChanged)
	}
	if err := it.checkRead(req); err != nil {
		return nil, err
	}
	if r.File < 0 || r.File >= len(it.Files) || r.Position < 0 || r.Position > it.Files[r.File].Bytes {
		return nil, kafkaerr.New(kerr.InvalidRequest, "item %s has no byte %d in a file %d", r.ID, r.Position, r.File)
	}
	data, err := readChunk(it.Dir, it.Files[r.File], r.Position)
	if err != nil {
		return nil, kafkaerr.New(kerr.KafkaStorageError, "%v", err)
	}
	s.relay.ChargeFetch(req, int64(len(data)))
	return data, nil
}

// checkRead asks for the right of a follower, which reads all topics, if the item does not show its topic.
func (it *item) checkRead(req api.Request) error {
	if it.Topic == "" {
		return req.Check(api.ClusterAction, api.Cluster())
	}
	return req.Check(api.Read, api.Topic(it.Topic))
}

// findToRead remembers its result, so that not every chunk costs a listing of all partitions.
func (s *Server) findToRead(ctx context.Context, id string) *item {
	s.mu.Lock()
	last := s.lastRead
	s.mu.Unlock()
	if last != nil && last.shown.ID == id {
		return last
	}
	items, _ := s.find(ctx, protocol.RepairFilter{ID: id})
	if id == "" || len(items) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastRead = items[0]
	return items[0]
}

func readChunk(dir string, listed protocol.SetAsideFile, position int64) ([]byte, error) {
	file, err := os.OpenInRoot(dir, listed.Name) // it may have been replaced by a link since the listing
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data := make([]byte, min(protocol.SetAsideChunk, listed.Bytes-position))
	if _, err = file.ReadAt(data, position); errors.Is(err, io.EOF) {
		err = decision.ErrChanged
	}
	return data, err
}
