package scrub

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/integrity/repair"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem/advice"
	"gregor/log"
	"gregor/log/logdir"
)

// maxPlaces bounds the damaged places that an item names.
const maxPlaces = 5

// Damage returns the source of the partitions with damage that could not be repaired. salvage returns the choice to cut
// it out of so many segments in a directory.
func (s *Scrubber) Damage(salvage func(dir string, segments int) decision.Choice) decision.Source {
	return func(context.Context) (items []decision.Item, _ error) {
		byPartition := map[logdir.TopicPartition][]*damagedSegment{}
		s.mu.Lock()
		for _, d := range s.damaged {
			byPartition[d.partition] = append(byPartition[d.partition], d)
		}
		s.mu.Unlock()
		byName := func(a, b logdir.TopicPartition) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		}
		for _, id := range slices.SortedFunc(maps.Keys(byPartition), byName) {
			p := s.find(id.Topic, id.Partition)
			segments := slices.DeleteFunc(byPartition[id], func(d *damagedSegment) bool {
				return p == nil || p.Log != d.log || p.Log.SegmentAt(d.offset()) != d.damage[0].Segment
			})
			if len(segments) > 0 {
				items = append(items, s.damageItem(p, segments, salvage(p.Log.Dir(), len(segments))))
			}
		}
		return items, nil
	}
}

func (s *Scrubber) damageItem(p *replica.Partition, segments []*damagedSegment, salvage decision.Choice) decision.Item {
	slices.SortFunc(segments, func(a, b *damagedSegment) int { return cmp.Compare(a.offset(), b.offset()) })
	var all []log.Damage
	for _, d := range segments {
		all = append(all, d.damage...)
	}
	l, live := p.Leadership(), s.config.Cluster.Snapshot()
	down := slices.DeleteFunc(slices.Clone(l.Replicas), live.IsLive)
	item := decision.Item{
		Topic: p.Topic.Name, Partition: new(p.Index), State: fmt.Sprint(p.Topic.ID, down),
		Stake: fmt.Sprintf("offsets %s are damaged, and no intact copy has been found; consumers stop there",
			describePlaces(all)),
	}
	if slices.ContainsFunc(segments, func(d *damagedSegment) bool { return d.rebuild }) {
		item.Stake = fmt.Sprintf("offsets %s are damaged, and cannot be repaired in place", describePlaces(all))
		item.Choices = []decision.Choice{decision.Advicef("wait: %s", repair.AwaitRebuild(p))}
		return item
	}
	if l.Replicated() && len(down) > 0 {
		item.Choices = append(item.Choices,
			decision.Advice(fmt.Sprintf("start the brokers %v, whose replicas may have an intact copy", down)))
	}
	item.Choices = append(item.Choices, decision.Advice("lose nothing: "+restoreFile))
	isInternal := systemtopic.Named(p.Topic.Name) != nil
	if !isInternal {
		item.Choices = append(item.Choices, decision.Advice(fmt.Sprintf(
			"skip the first damage: move each group to offset %d, as gregor group reset --help shows", all[0].Next)))
	}
	if !canSalvage(all) {
		salvage = decision.Advicef("cut out only the damaged batches: %s prints the steps",
			advice.Command("cluster scrub", advice.Operand(p.Topic.Name)))
	}
	item.Choices = append(item.Choices, salvage)
	if before, ok := trimPast(p, segments[len(segments)-1]); ok && !isInternal && p.Topic.Config().CleanupPolicy.Delete {
		item.Choices = append(item.Choices, decision.Trim(p.Topic.Name, p.Index, l.Leader, before))
	}
	return item
}

// trimPast returns the lowest log start that gets rid of the damage in a segment, if there is one.
func trimPast(p *replica.Partition, s *damagedSegment) (before int64, ok bool) {
	if !slices.ContainsFunc(s.damage, func(d log.Damage) bool { return d.BadHeader }) {
		return s.damage[len(s.damage)-1].Next, true
	}
	end := p.Log.EndOffset()
	before = following(p.Log, s.damage[0].Segment, s.offset(), end) // only deleting the file gets rid of the header
	return before, before < end
}

func describePlaces(all []log.Damage) string {
	var places []string
	for _, d := range all[:min(len(all), maxPlaces)] {
		places = append(places, fmt.Sprintf("%d to %d", d.First, d.Next-1))
	}
	text := strings.Join(places, ", ")
	if more := len(all) - maxPlaces; more > 0 {
		text += fmt.Sprintf(" and %s up to %d", prose.Count(more, "more range"), all[len(all)-1].Next-1)
	}
	return text
}
