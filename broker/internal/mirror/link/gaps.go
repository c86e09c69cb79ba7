package link

import (
	"context"
	"errors"

	"gregor/internal/admin/inventory"
	"gregor/internal/meta"
)

// GapsPath has the result of the last comparison. It is the node whose children are the records of the topics.
func GapsPath(link string) string { return TopicsPath(link) }

// ReadGaps returns nil if no comparison is stored.
func ReadGaps(ctx context.Context, tree meta.Tree, link string) (gaps []inventory.Gap, err error) {
	if _, err = ReadNode(ctx, tree, GapsPath(link), &gaps); errors.Is(err, meta.ErrBadNode) {
		return nil, nil
	}
	return gaps, err
}
