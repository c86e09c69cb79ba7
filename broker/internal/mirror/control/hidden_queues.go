package control

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/mirror/remote"
	"gregor/internal/admin/inventory"
	"gregor/internal/protocol"
)

// A source lists only the groups and topics that the link's user may describe. The parts of a queue name each other, so
// this file asks by name for those that are not listed.

// checkHiddenGroups fails if the source hides a matching group for which a topic keeps its jobs.
func (r *round) checkHiddenGroups(ctx context.Context, topics []topic) error {
	unseen := map[string]bool{}
	for _, t := range topics {
		for _, id := range t.local.Config().RetentionGroups {
			if _, seen := r.readers[id]; !seen && r.definition.matchGroup(id) && !strings.HasPrefix(id, protocol.ReplayGroupPrefix) {
				unseen[id] = true
			}
		}
	}
	if len(unseen) == 0 {
		return nil
	}
	_, err := r.client.ShareGroups(ctx, func(id string) bool { return unseen[id] }, slices.Sorted(maps.Keys(unseen)))
	if !errors.As(err, new(remote.Denial)) { // a group that has never run may have no coordinator
		return nil
	}
	return err
}

// checkHiddenLetters names the topics of dead letters and of their replays that the source hides.
func (r *round) checkHiddenLetters(ctx context.Context, letters string, jobs []string) error {
	if letters == "" || len(jobs) == 0 || r.definition.excludesTopic(letters) {
		return nil
	}
	isGregor, err := r.client.IsGregor(ctx)
	if err != nil {
		return err
	}
	names := []string{letters}
	if isGregor {
		names = append(names, letters+protocol.ReplayTopicSuffix)
	}
	for _, name := range names {
		if _, listed := r.listing[name]; listed || r.definition.excludesTopic(name) {
			continue
		}
		switch err := r.client.CheckReadable(ctx, []string{name}); {
		case errors.As(err, new(remote.Denial)):
			for _, by := range jobs {
				r.lacks(inventory.Gap{
					Level: inventory.Missing, Name: name, Topic: by,
					What: "the link's user may not read these topics of a queue", Fix: readAdvice,
					Update: inventory.UpdateExclude,
				})
			}
		case err != nil:
			return err
		}
	}
	return nil
}
