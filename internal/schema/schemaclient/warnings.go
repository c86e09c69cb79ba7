package schemaclient

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/sr"
)

// Warnings describes the risky changes in s since a version, by default the latest. It has none if either schema cannot
// be read, because the registry's own check reports that.
func (c Client) Warnings(ctx context.Context, v sr.SubjectVersion, s Schema) []string {
	stored, err := c.SchemaByVersion(ctx, v.Subject, cmp.Or(v.Version, Latest))
	if err != nil {
		return nil
	}
	r := NewResolver(c, NewCache())
	old, oldErr := r.parse(ctx, v.Subject, stored)
	next, nextErr := r.parse(ctx, v.Subject, s)
	if cmp.Or(oldErr, nextErr) != nil {
		return nil
	}
	return next.Warnings(old)
}
