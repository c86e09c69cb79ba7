package question

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/internal/protocol"
)

// AddForceFlag adds the flag for JudgeAccess.
func AddForceFlag(c *cobra.Command) *bool {
	return c.Flags().Bool("force", false, "make the change even if it locks the cluster's own nodes out")
}

// JudgeAccess returns the broker's verdict about a change of ACLs, users or quotas, and refuses one that locks the nodes
// out unless it is forced. The verdict is empty if the broker cannot tell, as with Apache Kafka, or if the command works
// on files.
func JudgeAccess(
	ctx context.Context, s *admin.Session, change protocol.AccessChange, force bool,
) (verdict protocol.AccessVerdict, _ error) {
	if s.Client == nil {
		return verdict, nil
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	_, err := Ask(ctx, s, protocol.JudgeAccess, change, &verdict)
	if err != nil && !IsUnknown(err) {
		s.Warnf("could not check whether this locks you or the nodes out: %v", s.Connection.Explain(err))
	}
	switch {
	case verdict.LocksNodesOut == "":
	case force:
		s.Warnf("%s", verdict.LocksNodesOut)
	default:
		return verdict, fmt.Errorf("nothing was changed: %s; to do it anyway, add --force", verdict.LocksNodesOut)
	}
	return verdict, nil
}
