package broker

import "context"

// shareFetch holds the parts that deliver records to share groups.
type shareFetch struct{}

// serveShareFetch serves ShareFetch and ShareAcknowledge.
func (b *Broker) serveShareFetch(ctx context.Context, s *services) {}
