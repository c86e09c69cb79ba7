package configs

import (
	"context"
	"errors"

	"gregor/broker/config"
	"gregor/broker/internal/api"
	"gregor/broker/internal/configsync"
)

// errSourcesUnchecked interrupts the change of a group, so that its coordinator is not asked while the node is locked.
var errSourcesUnchecked = errors.New("the rights on the topics of the group are not checked yet")

// alterGroup changes the keys of a group. Brokers write dead letters in their own name, so whoever sends them somewhere
// needs the rights to do the same by hand. Stopping them, and changing other keys, needs none.
func (h *Handlers) alterGroup(ctx context.Context, req api.Request, group string, validateOnly bool, change change) error {
	server := h.Settings.Current()
	edit, mayCopy := validated(change, server.ValidateGroup), false
	authorized := func(stored configsync.Keys) (configsync.Keys, error) {
		before := server.ShareGroup(stored) // the edit may modify stored
		keys, err := edit(stored)
		if err != nil {
			return nil, err
		}
		next := server.ShareGroup(keys)
		widened := next.DeadLetterTopic != before.DeadLetterTopic || next.CopyDeadLetters && !before.CopyDeadLetters
		if next.DeadLetterTopic == "" || !widened {
			return keys, nil
		}
		if err := h.checkDeadLetterTopic(req, &next); err != nil {
			return nil, err
		}
		if next.CopyDeadLetters && !mayCopy {
			return nil, errSourcesUnchecked
		}
		return keys, nil
	}
	if err := h.Groups.Alter(ctx, group, validateOnly, authorized); !errors.Is(err, errSourcesUnchecked) {
		return err
	}
	if err := h.CheckReadSources(ctx, req, group); err != nil {
		return err
	}
	mayCopy = true
	return h.Groups.Alter(ctx, group, validateOnly, authorized)
}

// checkDeadLetterTopic asks for WRITE first, so that the sender learns nothing about a topic that is hidden from them.
func (h *Handlers) checkDeadLetterTopic(req api.Request, group *config.ShareGroup) error {
	name := group.DeadLetterTopic
	if err := req.Check(api.Write, api.Topic(name)); err != nil {
		return err
	}
	if group.CreateDeadLetterTopics && h.Catalog.ByName(name) == nil {
		return req.CheckTopicOrCluster(api.Create, name)
	}
	return nil
}
