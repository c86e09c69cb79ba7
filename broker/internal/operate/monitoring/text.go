package monitoring

import (
	"context"
	"strings"

	"gregor/broker/internal/coordinator/groupcoord/lag"
)

// Text returns what a scrape would.
func (s *Server) Text(ctx context.Context) string {
	p := s.pageIfHung()
	if p == nil {
		p = s.collect(ctx)
	}
	var out strings.Builder
	_, _ = p.WriteTo(&out) // a Builder does not fail
	return out.String()
}

// TextOnce is Text for a broker without a metrics listener, which measures neither requests nor syncs. It closes
// sources.Peers.
func TextOnce(ctx context.Context, c Config, sources Sources) string {
	s := New(c)
	s.lag = lag.NewMeter(sources.Peers, c.Now)
	s.state.Store(&state{sources: &sources})
	defer s.Detach()
	return s.Text(ctx)
}
