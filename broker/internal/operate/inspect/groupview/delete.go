package groupview

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/internal/admin"
	"gregor/internal/admin/queues"
	"gregor/internal/protocol"
)

// PreviewDeletion says what the deletion of a group does to queues, and refuses it as Delete would for their sake.
func PreviewDeletion(ctx context.Context, c relay.Caller, g Summary) (warnings []string, err error) {
	if g.Type != "share" {
		return nil, checkReplayGroup(ctx, c, g.ID)
	}
	all, err := relay.Ask(ctx, c, c.Cluster().Self, protocol.ListQueues, struct{}{})
	return queues.GroupDeletionWarnings(ctx, adminrelay.Cluster(c), all.Items, g.ID), err
}

func checkReplayGroup(ctx context.Context, c relay.Caller, id string) error {
	if !strings.HasPrefix(id, protocol.ReplayGroupPrefix) {
		return nil
	}
	all, err := relay.Ask(ctx, c, c.Cluster().Self, protocol.ListQueues, struct{}{})
	if err != nil {
		return err
	}
	return admin.CheckGroupDeletion(all.Items, id)
}

// Delete deletes a group without members, and its offsets.
func Delete(ctx context.Context, c relay.Caller, id string) error {
	if err := c.Request().Check(api.Delete, api.Group(id)); err != nil {
		return err
	}
	if err := checkReplayGroup(ctx, c, id); err != nil {
		return err
	}
	g, err := askStatus(ctx, c, id)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrDeleteGroupsRequest()
	req.Groups = []string{id}
	resp, err := relay.Send[*kmsg.DeleteGroupsResponse](ctx, c, g.Coordinator, req)
	if err != nil {
		return err
	}
	switch code := kerr.TypedErrorForCode(resp.Groups[0].ErrorCode); code {
	case nil:
		return nil
	case kerr.NonEmptyGroup:
		return g.NotEmptyError()
	case kerr.GroupIDNotFound:
		return notFound(id)
	default:
		return kafkaerr.New(code, "group %s was not deleted: %s", prose.Quote(id), code.Description)
	}
}
