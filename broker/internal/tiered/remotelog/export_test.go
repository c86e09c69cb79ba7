package remotelog

import "gregor/broker/internal/tiered/metastore"

// Metadata lets tests write records as a leader would.
func (s *Service) Metadata() *metastore.Store { return s.metadata }
