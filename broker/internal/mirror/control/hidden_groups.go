package control

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/security/acl"
	"gregor/internal/admin/inventory"
)

// nameHidden says where the rights of the link's user may hide groups or their topics. Nothing else names those, so the
// link cannot ask for them.
func (c *comparison) nameHidden(ctx context.Context) {
	groups := inventory.Gap{
		Kind: c.kind, Level: inventory.Unknown,
		What: "groups that the link's user may not describe are left behind unseen",
		Fix:  "allow it DESCRIBE on the cluster at the source",
	}
	topics := inventory.Gap{
		Kind: c.kind, Level: inventory.Unknown,
		What: "internal topics of Kafka Streams that the link's user may not describe are left behind unseen",
		Fix:  "allow it DESCRIBE on all topics at the source, without a DENY",
	}
	hidesGroups, hidesTopics := slices.Contains(c.previous, groups), slices.Contains(c.previous, topics)
	if c.thorough { // the source logs each denial
		if g, t, err := c.findHidden(ctx); err == nil {
			hidesGroups, hidesTopics = g, t
		}
	}
	if hidesGroups {
		c.lacks(groups)
	}
	if hidesTopics {
		c.lacks(topics)
	}
}

func (c *comparison) findHidden(ctx context.Context) (groups, topics bool, _ error) {
	all, err := c.client.ACLs(ctx)
	if errors.Is(err, remote.ErrNoAuthorizer) {
		return false, false, nil
	}
	groups = errors.As(err, new(remote.Denial)) // the right that shows ACLs also lists all groups
	// The link does not know its principal, so it tries a name that only a wildcard allows, and those that are denied.
	names := []string{"any-topic.gregor-mirror"}
	for _, r := range all {
		if r.Permission == acl.Deny && r.Type == kmsg.ACLResourceTypeTopic && r.Name != acl.Wildcard {
			names = append(names, r.Name)
		}
	}
	topics, err = c.client.HidesAny(ctx, distinct(names))
	return groups, topics, err
}
