package groupview

import (
	"context"

	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/api"
	"gregor/internal/protocol"
)

// lagStarts answers protocol.LagStarts, so that the commands show the same lag as the console.
func (s *Source) lagStarts(ctx context.Context, req api.Request, asked []protocol.PartitionOffset) ([]int64, error) {
	v := s.newSurvey(req)
	v.meter = lag.NewHighMeter(s.config.Peers, s.config.Now) // the shared one would remember any offset that a user names
	next := make([]int64, len(asked))
	var measured []int // the index in asked of each reading
	for i, at := range asked {
		next[i] = at.Offset
		if t := v.topic(at.Topic); t != nil && t.Partition(at.Partition) != nil && at.Offset >= 0 {
			v.addPosition(t.Partition(at.Partition), at.Offset, note{})
			measured = append(measured, i)
		}
	}
	v.measure(ctx, groupPatience)
	for k, i := range measured {
		if r := &v.readings[k]; r.Known {
			next[i] = max(next[i], r.Skips.Move(r.End, -r.Records))
		}
	}
	return next, nil
}
