package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/admin/inventory"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/protocol/topickey"
)

const readAdvice = "allow it READ and DESCRIBE_CONFIGS on them, or add them to the link's --exclude"

// including returns s with a pattern that also matches the needed topics.
func (s stored) including(needed map[string][]string) *stored {
	matches := s.matchTopic
	s.matchTopic = func(name string) bool { return matches(name) || needed[name] != nil && !s.excludesTopic(name) }
	return &s
}

// includeNeeded adds to the link the topics that its topics depend on, and names those that it cannot add. An error
// must not hold up other topics, so it is kept for compareTopics.
func (c *comparison) includeNeeded(ctx context.Context) {
	if c.definition.Stopped {
		return
	}
	c.needed, c.dependenciesErr = c.findDependencies(ctx)
	for _, name := range slices.Sorted(maps.Keys(c.needed)) {
		c.kind = inventory.Records
		if name == systemtopic.Schemas {
			c.kind = inventory.Schemas
		}
		copied, err := c.checkNeeded(ctx, name)
		if err != nil {
			c.dependenciesErr = cmp.Or(c.dependenciesErr, err)
			c.unfinished = append(c.unfinished, c.kind)
		}
		if !copied {
			delete(c.needed, name)
		}
	}
	if c.dependenciesErr != nil {
		c.dependenciesErr = fmt.Errorf("looking for the topics that the copied ones depend on: %w", c.dependenciesErr)
	}
	c.definition = c.definition.including(c.needed)
}

// checkNeeded reports whether this link is to copy a needed topic.
func (c *comparison) checkNeeded(ctx context.Context, name string) (copied bool, err error) {
	local := c.here.Catalog.ByName(name)
	switch {
	case local != nil && linkOf(local) == c.definition.Name:
		return true, nil
	case c.definition.excludesTopic(name):
		c.lacksNeeded(name, inventory.Notice, "are excluded", "")
		return false, nil
	case local != nil:
		return false, c.compareExisting(ctx, local)
	case c.definition.hasMoved(c.listing[name]): // and was deleted here
		return false, nil
	case c.definition.Legacy():
		c.lacksNeeded(name, inventory.Notice, "are not copied", updateAdvice)
		return false, nil
	}
	err = c.client.CheckReadable(ctx, []string{name})
	if err == nil {
		var settings map[string]remote.Settings
		settings, err = c.client.Settings(ctx, []string{name}, []string{"cleanup.policy"})
		err = cmp.Or(err, settings[name].Err)
	}
	if errors.As(err, new(remote.Denial)) {
		c.lacksNeeded(name, inventory.Missing, "the link's user may not read", readAdvice)
		return false, nil
	}
	return err == nil, err
}

func (c *comparison) lacksNeeded(name string, level inventory.Level, why, fix string) {
	what := "the copied topics depend on topics of the source that " + why
	if name == systemtopic.Schemas {
		what = "schema ids in the copied records may mean other schemas here, because they depend on topics of the " +
			"source that " + why
	}
	var update inventory.Update
	switch {
	case level == inventory.Missing: // each fix ends with leaving the topic out
		update = inventory.UpdateExclude
	case fix != "":
		update = inventory.UpdateAsItIs
	}
	if c.definition.Legacy() { // its promotion goes ahead as it always did
		level = inventory.Notice
	}
	for _, by := range c.needed[name] {
		c.lacks(inventory.Gap{Level: level, Name: name, Topic: by, What: what, Fix: fix, Update: update})
	}
}

func linkOf(local *replica.Topic) string {
	state, _ := link.ParseTopic(local.Config().Mirror)
	return state.Link
}

// compareExisting names a needed topic whose name is taken here, unless one side is a copy of the other. It is never
// adopted unasked, since that would close it to the applications here.
func (c *comparison) compareExisting(ctx context.Context, local *replica.Topic) error {
	settings, err := c.client.Settings(ctx, []string{local.Name}, []string{topickey.Mirror})
	if err != nil {
		return err
	}
	if there, isMirror := link.ParseTopic(settings[local.Name].Values[topickey.Mirror]); isMirror && there.SourceID == local.ID {
		return nil
	}
	switch record, err := c.recordOfCopy(ctx, local); {
	case err != nil:
		return err
	case record == nil && local.Name == systemtopic.Schemas:
		c.lacksNeeded(local.Name, inventory.Missing, "exist here too", "on the way back, add it to --topics with --adopt; "+
			"otherwise "+importAdvice)
	case record == nil:
		c.lacksNeeded(local.Name, inventory.Missing, "exist here too", "on the way back, add them to --topics with --adopt; "+
			"otherwise delete them here, or add them to the link's --exclude")
	case local.Name == systemtopic.Schemas && record.Stop != nil:
		return c.comparePromotedSchemas(ctx, record.Stop)
	}
	return nil
}

// recordOfCopy returns the record of the link that copies a topic from this source or has promoted it, or nil.
func (c *comparison) recordOfCopy(ctx context.Context, local *replica.Topic) (*link.Record, error) {
	names, err := link.Names(ctx, c.here.Tree)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		var record link.Record
		if _, err := link.ReadNode(ctx, c.here.Tree, link.RecordPath(name, local.Name), &record); errors.Is(err, meta.ErrNoNode) {
			continue
		} else if err != nil {
			return nil, err
		}
		l, err := link.Read(ctx, c.here.Tree, name)
		if err != nil {
			return nil, err
		}
		promoted := record.Stop != nil && record.Stop.TopicID == controller.FormatID(local.ID)
		if l.ClusterID == c.definition.ClusterID && (promoted || linkOf(local) == name) {
			return &record, nil
		}
	}
	return nil, nil
}
