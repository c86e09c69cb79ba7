package question

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/internal/protocol"
)

// PreviewAccess returns the broker's warnings about a change of ACLs or users. There are none if it cannot tell, as
// with Apache Kafka, or if the command works on files.
func PreviewAccess(ctx context.Context, s *admin.Session, change protocol.AccessChange) (preview protocol.AccessPreview) {
	if s.Client == nil {
		return preview
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	_, err := Ask(ctx, s, protocol.PreviewAccess, change, &preview)
	if err != nil && !errors.Is(err, ErrNotGregor) && !errors.Is(err, kerr.UnsupportedVersion) {
		s.Warnf("could not check whether this locks you out: %v", s.Connection.Explain(err))
	}
	return preview
}
