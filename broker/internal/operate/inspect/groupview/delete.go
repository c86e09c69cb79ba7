package groupview

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
)

// Delete deletes a group without members, and its offsets.
func Delete(ctx context.Context, c relay.Caller, id string) error {
	if err := c.Request().Check(api.Delete, api.Group(id)); err != nil {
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
