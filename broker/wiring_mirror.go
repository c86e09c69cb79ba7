package broker

import (
	"context"

	"gregor/broker/internal/mirror/link"
)

// mirrorParts holds what copies topics from other clusters.
type mirrorParts struct {
	sources *link.Sources
	report  link.Reporter
}

// startMirror builds the parts of a mirror. They do nothing until a link exists.
func (b *Broker) startMirror(ctx context.Context, s *services) error {
	s.mirror.sources = link.NewSources(b.store.Tree, b.settings.Current)
	b.onStop(s.mirror.sources.Close)
	s.mirror.report = func(string) []link.PartitionReport { return nil }
	return nil
}
