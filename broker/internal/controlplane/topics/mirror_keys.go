package topics

import (
	"context"
	"slices"
	"strings"

	"gregor/broker/config"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/core/systemtopic"
)

// This file has the rules for the keys that a mirror topic takes from its source.

// mirrorStateParts is how many parts of the value of mirrorKey come before the list of keys; see link.Topic.
const mirrorStateParts = 5

// MirroredKeys returns the keys whose effective values a mirror topic takes, even if they are defaults of the source.
func MirroredKeys() []string {
	return []string{
		"retention.ms", "retention.bytes", "cleanup.policy", "delete.retention.ms", "min.compaction.lag.ms",
		"max.compaction.lag.ms", "segment.bytes", "segment.ms", "max.message.bytes", "message.timestamp.type",
		retentionGroupsKey,
	}
}

// CopiedKeys returns the keys of a mirror topic that its link decides. The others belong to the users here.
func CopiedKeys(keys map[string]string) []string {
	copied := MirroredKeys()
	parts := strings.Split(keys[mirrorKey], "/")
	if len(parts) <= mirrorStateParts {
		return copied
	}
	for change := range strings.SplitSeq(parts[mirrorStateParts], ",") {
		if key, added := strings.CutPrefix(change, "+"); added {
			copied = append(copied, key)
		} else {
			copied = slices.DeleteFunc(copied, func(key string) bool { return change == "-"+key })
		}
	}
	return copied
}

// SetCopiedKeys stores the result of CopiedKeys, as its difference from MirroredKeys. Earlier releases ignore it.
func SetCopiedKeys(keys map[string]string, copied []string) {
	var changes []string
	for _, key := range copied {
		if !slices.Contains(MirroredKeys(), key) {
			changes = append(changes, "+"+key)
		}
	}
	for _, key := range MirroredKeys() {
		if !slices.Contains(copied, key) {
			changes = append(changes, "-"+key)
		}
	}
	slices.Sort(changes)
	parts := strings.Split(keys[mirrorKey], "/")
	if list := strings.Join(changes, ","); len(parts) > mirrorStateParts {
		parts[mirrorStateParts] = list
	} else {
		parts = append(parts, list)
	}
	keys[mirrorKey] = strings.TrimSuffix(strings.Join(parts, "/"), "/")
}

// CopiedChange is a change that a link wants to make to the keys of a mirror topic, which may not exist yet.
type CopiedChange struct {
	Topic         string
	Before, After map[string]string
	// Sibling returns the keys of another mirror topic of the same link, and nil for any other name.
	Sibling func(topic string) map[string]string
}

// CheckCopied returns why this cluster cannot take a change. A link acts without a user, so it may deliver only to its
// own mirrors: the source decides their records anyway.
func (a *Admin) CheckCopied(ctx context.Context, c CopiedChange) error {
	settings := a.settings()
	next, err := settings.Topic(c.After)
	if err != nil {
		return err
	}
	before, _ := settings.Topic(c.Before) // if it is invalid, every key counts as new
	if err := systemtopic.Named(c.Topic).CheckAlter(settings, withoutMirrored(c.Before), withoutMirrored(c.After)); err != nil {
		return err
	}
	if err := CheckArchivable(settings, &next); err != nil && !before.Archive {
		return err
	}
	if err := CheckReplicable(c.Topic, &next); err != nil && settings.InCluster() && next.Magic != before.Magic {
		return err
	}
	if err := a.checkCopiedRoute(ctx, c); err != nil {
		return err
	}
	if err := a.checkSchemaSettings(ctx, api.Request{}, c.Topic, &before, &next); err != nil {
		return err
	}
	if err := a.checkNewerKeys(ctx, c.Topic, c.Before, c.After); err != nil {
		return err
	}
	return a.checkCopiedTiering(ctx, c.Topic, &before, &next)
}

// withoutMirrored leaves out the keys that even the mirror of an internal topic takes as they are.
func withoutMirrored(keys map[string]string) map[string]string {
	mirrored, rest := MirroredKeys(), map[string]string{}
	for key, value := range keys {
		if !slices.Contains(mirrored, key) {
			rest[key] = value
		}
	}
	return rest
}

func (a *Admin) checkCopiedRoute(ctx context.Context, c CopiedChange) error {
	target := config.DeliveryOf(c.After).To
	if target == "" || target == config.DeliveryOf(c.Before).To {
		return nil
	}
	if c.Sibling(target) == nil || systemtopic.Named(target) != nil {
		return invalidRoute("its target %.300q is not a mirror of the same link: add that to --topics", target)
	}
	overrides := func(topic string) (map[string]string, error) { return c.Sibling(topic), nil }
	return a.checkRoute(ctx, route{source: c.Topic, target: target, overrides: overrides})
}

// checkCopiedTiering does not check the local retention, which may be the user's and must not hold up the source's.
func (a *Admin) checkCopiedTiering(ctx context.Context, name string, before, next *config.Topic) error {
	switch why := whyNotTiered(name, next); {
	case !setting.RemoteStorageEnable.Of(next):
		return nil
	case why != "":
		return invalidTiering("the topic cannot be tiered, because %s", why)
	case setting.RemoteStorageEnable.Of(before):
		return nil
	case !setting.Tiering.Of(a.settings()):
		return invalidTiering("this cluster has no remote store, so all records stay on its disks: set gregor.remote.url")
	}
	return a.checkTieredMirror(ctx, name)
}

// TieredMirrorCapability is what a broker with a remote store registers if it keeps the last batch of a mirror on its
// disk. Without that batch, it could not tell whether the source still has the same log.
const TieredMirrorCapability = "tiered-mirror"

// checkTieredMirror returns why a topic cannot be both tiered and a mirror in this cluster.
func (a *Admin) checkTieredMirror(ctx context.Context, topic string) error {
	id, found, err := a.findBrokerWithout(ctx, TieredMirrorCapability, topic)
	if found {
		return invalidTiering("broker %d cannot hold a tiered mirror: start it with this version and gregor.remote.url", id)
	}
	return err
}
