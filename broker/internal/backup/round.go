package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
)

// stateTopics are those whose records a backup has.
func stateTopics() (names []string) {
	for _, t := range systemtopic.All() {
		if t.InBackup {
			names = append(names, t.Name)
		}
	}
	return names
}

// round is one attempt to make a backup with the scope tiered.
type round struct {
	*Service
	caller   relay.Caller
	number   int64
	previous index // without the parts that are missing
	topics   map[string]meta.TopicNode
}

// backUp makes a backup. If nothing has changed, it only updates the time of the last one.
func (s *Service) backUp(ctx context.Context) error {
	began := s.config.Now()
	found, last, version, err := s.findNewest(ctx)
	if err != nil {
		return err
	}
	r := &round{Service: s, caller: s.config.Asking.Self(), number: last + 1}
	if err := r.readPrevious(ctx, found); err != nil {
		return err
	}
	next, err := r.storeParts(ctx)
	if err != nil {
		return err
	}
	next.Summary, next.LastMoment = s.summary(began), r.previous.LastMoment
	if r.previous.Delta != nil {
		next.LastMoment = began
	}
	s.mustPrune = s.mustPrune || !s.lastMoment.Equal(next.LastMoment)
	s.lastMoment = next.LastMoment
	if found.newest() == last && r.previous.Delta == nil && slices.Equal(next.parts(), r.previous.parts()) {
		return s.objects.writeIndex(ctx, last, next)
	}
	// Of two brokers that both act as the controller, only one gets this number.
	if err := s.config.Tree.Multi(ctx, meta.SetOp(NumberNode, encodeNumber(r.number), version)); err != nil {
		return err
	}
	if err := s.objects.writeIndex(ctx, r.number, next); err != nil {
		return err
	}
	s.mustPrune = true
	return nil
}

// readPrevious reads the last index. It also verifies one of its parts in turn, since backups may share one for years.
func (r *round) readPrevious(ctx context.Context, found listing) error {
	if found.newest() == 0 {
		return nil
	}
	x := &r.previous
	if err := r.objects.readJSON(ctx, indexKey(found.newest()), x); err != nil && !unusable(err) {
		return err
	}
	parts := x.parts()
	if key := parts[r.rounds%len(parts)]; key != "" {
		if err := r.objects.read(ctx, key, func([]byte) error { return nil }); unusable(err) {
			r.config.Logger.Warn("a part of the last backup is stored again", "error", err)
			delete(found.keys, key)
		}
	}
	r.rounds++
	for _, key := range []*string{&x.Tree, &x.Tiered} {
		if found.keys[*key] == 0 {
			*key = ""
		}
	}
	x.Logs = slices.DeleteFunc(x.Logs, func(l logPart) bool { return l.Key != "" && found.keys[l.Key] == 0 })
	return nil
}

func (r *round) storeParts(ctx context.Context) (*index, error) {
	tree, err := readTree(ctx, r.config.Tree, r.previous.Tree)
	if err != nil {
		return nil, err
	}
	if r.topics, err = tree.Topics(); err != nil {
		return nil, err
	}
	tiered, err := r.gatherTiered(ctx)
	if err != nil {
		return nil, err
	}
	next := &index{Tree: r.previous.Tree, Tiered: r.previous.Tiered}
	if next.Logs, err = r.storeLogs(ctx); err != nil {
		return nil, err
	}
	return next, r.objects.writeMetadata(ctx, r.number, next, tree, tiered)
}

// gatherTiered asks the leaders. A partition that has none keeps what the last backup knew of it.
func (r *round) gatherTiered(ctx context.Context) ([]Tiered, error) {
	var all []Tiered
	if key := r.previous.Tiered; key != "" {
		if err := r.objects.readJSON(ctx, key, &all); unusable(err) {
			r.previous.Tiered = ""
		} else if err != nil {
			return nil, err
		}
	}
	for _, b := range r.caller.Cluster().Brokers {
		led, err := relay.Ask(ctx, r.caller, b.ID, tieredQuestion, struct{}{})
		if err != nil {
			return nil, fmt.Errorf("asking broker %d, which needs tiered storage turned on too: %w", b.ID, err)
		}
		all = append(all, led...)
	}
	latest := map[Partition]Tiered{}
	for _, t := range all {
		if topic, ok := r.topics[t.Topic]; ok && controller.FormatID(topic.ID) == t.TopicID {
			latest[t.Partition] = t
		}
	}
	return slices.SortedFunc(maps.Values(latest), func(a, b Tiered) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
	}), nil
}

// storeLogs finds all leaders first, so that a partition that stays offline does not leave parts behind in every round.
func (r *round) storeLogs(ctx context.Context) (parts []logPart, err error) {
	var leaders []int32
	for _, name := range stateTopics() {
		node, topic := r.topics[name], r.config.Catalog.ByName(name)
		for n := range int32(len(node.Replicas)) {
			part := logPart{Partition: Partition{name, controller.FormatID(node.ID), n}, LeaderEpoch: -1}
			if topic == nil || topic.Partition(n) == nil || topic.Partition(n).Leadership().Leader == replica.NoLeader {
				return nil, fmt.Errorf("partition %s has no leader", part.Partition)
			}
			if i := slices.IndexFunc(r.previous.Logs, func(l logPart) bool { return l.Partition == part.Partition }); i >= 0 {
				part = r.previous.Logs[i]
			}
			parts, leaders = append(parts, part), append(leaders, topic.Partition(n).Leadership().Leader)
		}
	}
	for i, previous := range parts {
		ctx, cancel := context.WithTimeout(ctx, partTimeout)
		parts[i], err = relay.Ask(ctx, r.caller, leaders[i], storeLogQuestion, storeLogRequest{r.number, previous})
		if cancel(); err != nil {
			return nil, fmt.Errorf("partition %s on broker %d: %w", previous.Partition, leaders[i], err)
		}
	}
	return parts, nil
}

// backUpTiered is an attempt with the scope tiered.
func (s *Service) backUpTiered(ctx context.Context) error {
	interval, began := config.RemoteBackupInterval.Of(s.config.Settings), s.config.Now()
	s.known = s.outlines()
	if err := s.backUp(ctx); err != nil {
		s.due = time.Now().Add(s.retry.Next(retryDelay, interval))
		s.announce(ctx, notice{Status: Status{Scope: config.ScopeTiered, Newest: s.Status().Newest}})
		return err
	}
	s.retry.Reset()
	s.due = time.Now().Add(interval)
	s.announce(ctx, notice{Status: Status{Scope: config.ScopeTiered, Newest: began}})
	if s.mustPrune {
		_ = s.pruning.Do(ctx, s.prune) // the job has the error
	}
	if time.Since(s.sweptAt) >= expiryInterval {
		s.sweptAt = time.Now()
		_, _ = s.sweepStore(ctx) // this scope reports no erasure, so the next attempt is soon enough
	}
	return nil
}

// prune waits until the moments that the scope all has left are beyond their retention.
func (s *Service) prune(ctx context.Context) error {
	if !s.lastMoment.IsZero() && s.config.Earliest().Sub(s.lastMoment) < s.retention() {
		return nil
	}
	err := s.objects.prune(ctx)
	s.mustPrune = err != nil
	return err
}

func (s *Service) mustNotWait() bool {
	return !maps.Equal(s.outlines(), s.known) || config.BackupScope.Of(s.config.Current()) == config.ScopeAll
}

// outline is what must not wait for the next interval, because a restore would lose copied records without it.
type outline struct {
	partitions                  int
	retentionMs, retentionBytes int64
}

// outlines returns those of the tiered topics by id.
func (s *Service) outlines() map[[16]byte]outline {
	all := map[[16]byte]outline{}
	for _, t := range s.config.Catalog.Unsorted() {
		if c := t.Config(); c.RemoteStorageEnable {
			all[t.ID] = outline{len(t.Partitions()), c.RetentionMs, c.RetentionBytes}
		}
	}
	return all
}
