package question

import (
	"context"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/internal/protocol"
)

// AccessWarnings returns the broker's warnings about a change of ACLs, users or quotas. There are none if it cannot
// tell, as with Apache Kafka, or if the command works on files.
func AccessWarnings(ctx context.Context, s *admin.Session, change protocol.AccessChange) (warnings []string) {
	if s.Client == nil {
		return nil
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	_, err := Ask(ctx, s, protocol.PreviewAccess, change, &warnings)
	if err != nil && !IsUnknown(err) {
		s.Warnf("could not check whether this locks you out: %v", s.Connection.Explain(err))
	}
	return warnings
}
