package maintenance

import (
	"context"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
)

// Preview is what a retention check would do with a leader's log under other settings.
type Preview struct {
	Config *config.Topic // that the check would go by
	Start  int64         // the log start offset afterwards
	Bytes  int64         // of the segments that it would delete
}

// PreviewRetention applies the rules of a check to p, as if its topic had these overrides. It changes nothing, and does
// not wait for gregor.retention.schedule.
func (m *Manager) PreviewRetention(ctx context.Context, p *replica.Partition, overrides map[string]string) (Preview, error) {
	conf, err := m.policies.preview(p.Topic, overrides)
	if err != nil {
		return Preview{}, err
	}
	f, err := p.Log.Forecast(ctx, m.protect(p, conf, Limits(conf)))
	if err != nil {
		return Preview{}, err
	}
	preview := Preview{Config: conf, Start: p.Log.StartOffset()}
	for _, s := range Deletable(f.Segments) {
		preview.Start = max(preview.Start, s.Next)
		preview.Bytes += s.Bytes
	}
	return preview, nil
}
