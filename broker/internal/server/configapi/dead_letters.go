package configapi

import (
	"context"
	"maps"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/metanode"
	"gregor/internal/config"
)

// alterGroup changes the keys of a group. Brokers write dead letters in their own name, so whoever sends them somewhere
// needs the rights to do the same by hand. Stopping them, and changing other keys, needs none.
//
// The topics that the group will consume are not known yet. So the sender is stored as the group's copier, whose right
// to read is checked with each copy.
func (h *Handlers) alterGroup(ctx context.Context, req api.Request, group string, validateOnly bool, change change) error {
	server := h.Settings.Current()
	edit := validated(change, server.ValidateGroup)
	return h.Groups.Alter(ctx, group, validateOnly, func(stored configsync.Keys) (configsync.Keys, error) {
		before, copier := server.ShareGroup(stored), stored[metanode.CopierKey]
		delete(stored, metanode.CopierKey) // to the client's change, it is an unknown key
		keys, err := edit(stored)
		if err != nil {
			return nil, err
		}
		next := server.ShareGroup(keys)
		if next.DeadLetterTopic == "" {
			return keys, nil
		}
		if next.DeadLetterTopic != before.DeadLetterTopic || next.CopyDeadLetters && !before.CopyDeadLetters {
			if req.Unrestricted() {
				return keys, nil
			}
			if err := h.checkDeadLetterTopic(req, &next); err != nil {
				return nil, err
			}
			copier = metanode.Copier{Type: req.Principal.Type, Name: req.Principal.Name, Host: req.Host()}.String()
		}
		if next.CopyDeadLetters && copier != "" {
			keys = maps.Clone(keys) // the original goes to the log
			keys[metanode.CopierKey] = copier
		}
		return keys, nil
	})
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
