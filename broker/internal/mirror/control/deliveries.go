package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/progress"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/internal/admin/inventory"
	"gregor/internal/protocol/placement"
	"gregor/internal/protocol/topickey"
)

// copyDeliveries copies which delayed records the source has delivered.
func (r *round) copyDeliveries(ctx context.Context, topics []topic) error {
	if len(topics) == 0 {
		return nil
	}
	all, err := r.client.Deliveries(ctx)
	if errors.Is(err, peers.ErrUnsupported) {
		for _, t := range topics {
			if t.local.Config().Delivery.To != "" {
				r.lacksDeliveries(t.name)
			}
		}
		return nil
	}
	if err == nil && r.final {
		err = r.checkDeliveriesRest(ctx, all)
	}
	if err != nil {
		return fmt.Errorf("the progress of delayed delivery is not copied: %w", err)
	}
	copied := map[string]bool{}
	for _, t := range topics {
		copied[t.name] = r.checkOutput(t.name, t.local.Config().Delivery.To)
	}
	cursors := map[placement.ID]timetable.Cursor{}
	for _, d := range all {
		if copied[d.Topic] {
			cursors[placement.ID{Topic: d.Topic, Partition: d.Partition}] = d.Cursor
		}
	}
	passed, err := r.deliveries.advance(ctx, r, topics, cursors, time.Now())
	if err != nil || len(passed.values) == 0 {
		return err
	}
	return r.saveDeliveries(ctx, passed)
}

func (r *round) saveDeliveries(ctx context.Context, passed reading[placement.ID, timetable.Cursor]) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	entries, err := r.Progress.Deliveries.List(ctx)
	if err != nil {
		return err
	}
	stored := make(map[deliverystate.Key]deliverystate.Value, len(entries))
	for _, e := range entries {
		stored[e.Key] = e.Value
	}
	ids := slices.Collect(maps.Keys(passed.values))
	return controller.InParallel(len(ids), func(i int) error {
		end, known := passed.End(ids[i].Topic, ids[i].Partition)
		p := r.mirroringPartition(ids[i].Topic, ids[i].Partition)
		if !known || p == nil {
			return nil
		}
		cursor := passed.values[ids[i]].Below(end)
		return delivery.SaveMirrored(ctx, r.Progress.Deliveries, p, stored[deliverystate.KeyOf(p)], cursor)
	})
}

// checkDeliveriesRest makes a promotion wait while the source can still deliver. The fetchers run until they hear
// of the stop, however long that takes, and would copy a delivery that the progress lacks.
func (r *round) checkDeliveriesRest(ctx context.Context, all []progress.Delivery) error {
	for _, t := range r.topics() {
		r.moveTogether(t.name, t.local.Config().Delivery.To)
	}
	for _, d := range all {
		if t, _ := r.topic(d.Topic); d.InRound && r.includes(d.Topic) && t.local != nil && t.local.Config().Delivery.To != "" {
			return fmt.Errorf("the source is writing records of topic %s to their target; if that lasts, open the target "+
				"there for a moment, or check that topic there", d.Topic)
		}
	}
	waiting, err := r.client.Waiting(ctx)
	for _, w := range waiting {
		if r.includes(w.Topic) {
			return fmt.Errorf("records of topic %s could be delivered here and by the source%s", w.Topic, closeTarget(w.Target))
		}
	}
	return err
}

// deliveryWarnings names what checkDeliveriesRest cannot see: a record that reaches the source after the check.
func deliveryWarnings(topics []topic) []string {
	var targets []string
	for _, t := range topics {
		if t.local != nil && t.local.Config().Delivery.To != "" {
			targets = append(targets, t.local.Config().Delivery.To)
		}
	}
	if len(targets) == 0 {
		return nil
	}
	return []string{"a delayed record that a producer writes to the source during the stop can be delivered twice, " +
		"unless you have closed these targets there to new records: " + listed(distinct(targets))}
}

func closeTarget(name string) string {
	return "; to stop its delayed delivery, close the partitions of " + name + " there"
}

// deliveryTargets returns the topics that the given ones deliver to.
func deliveryTargets(topics []topic) map[string]bool {
	targets := map[string]bool{}
	for _, t := range topics {
		targets[t.local.Config().Delivery.To] = true
	}
	return targets
}

func (c *comparison) lacksDeliveries(topic string) {
	c.lacks(inventory.Gap{
		Level: inventory.Missing, Name: topic, Topic: topic,
		What: "the source does not show what these topics have delivered, so all their records would be delivered again",
		Fix:  "upgrade the source, or remove " + topickey.DeliverTo + " there once no record waits",
	})
}

// compareDeliveries names the topics that deliver, where copyDeliveries does not run.
func (c *comparison) compareDeliveries(ctx context.Context) error {
	if c.definition.carries(inventory.Deliveries) {
		return nil
	}
	if isGregor, err := c.client.IsGregor(ctx); !isGregor {
		return err
	}
	settings, err := c.client.Settings(ctx, c.names, []string{topickey.DeliverTo})
	for name, s := range settings {
		if s.Values[topickey.DeliverTo] != "" {
			c.notCarried(name, "the records that wait in these topics would not be delivered here")
		}
	}
	return err
}
