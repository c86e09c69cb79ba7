package declared

import (
	"cmp"
	"context"
	"strconv"

	"gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/admin/queues"
	"gregor/internal/protocol/topickey"
)

type preparedQueue struct {
	place
	*queues.Plan
}

// groupKey is a key of a queue's entry that stands for a setting of its share group.
type groupKey struct {
	name, setting string
	isDuration    bool
}

func groupKeys() []groupKey {
	return []groupKey{
		{"dead-letter-topic", queues.DeadLetterTopicKey, false}, {"deliveries", queues.DeliveriesKey, false},
		{"lock", queues.LockKey, true}, {"backoff", queues.BackoffKey, true}, {"max-backoff", queues.MaxBackoffKey, true},
	}
}

// prepareQueues adds the topics that the queues lack to the missing ones.
func (p *topicPlanner) prepareQueues(ctx context.Context) (prepared []preparedQueue, err error) {
	deadLetterTopics := map[string]string{} // a group has one for all its queues
	for _, q := range p.state.queues {
		deadLetterTopics[q.Group] = cmp.Or(q.DeadLetterTopic, deadLetterTopics[q.Group])
	}
	planner := queues.Planner{Cluster: p.target.Cluster}
	for _, q := range p.state.queues {
		if p.skipsCopy(q.place, q.Jobs.Name) {
			continue
		}
		jobs, declared := p.declared[q.Jobs.Name]
		if declared {
			q.Jobs = jobs.NewTopic
		}
		q.DeadLetterTopic = deadLetterTopics[q.Group]
		plan, err := planner.Prepare(ctx, q.Queue)
		if err != nil {
			jobs.place = q.place
			return nil, jobs.placeOf(err).wrap(inKeys{err})
		}
		deadLetterTopics[q.Group] = plan.DeadLetterTopic
		for _, t := range plan.Topics {
			p.require(q.place, t.NewTopic)
		}
		for _, name := range plan.TopicNames() {
			p.queuesOf[name] = append(p.queuesOf[name], plan)
		}
		prepared = append(prepared, preparedQueue{q.place, plan})
	}
	return prepared, nil
}

// require adds a missing topic, or completes its settings if the file or another queue has it too.
func (p *topicPlanner) require(at place, needed admin.NewTopic) {
	t, known := p.missing[needed.Name]
	if !known {
		p.missing[needed.Name] = topic{place: at, NewTopic: needed}
		return
	}
	for key, value := range needed.Settings {
		_, declared := t.keys[key]
		switch present := t.setting(key); {
		case t.Settings[key] == nil:
			t.Settings[key] = value
		case key == topickey.RetentionGroups && present != "":
			t.Settings[key] = new(joinLists(present, *value))
		case key == "max.message.bytes" && !declared: // dead letters need room for the largest job of any queue
			a, _ := strconv.Atoi(present)
			b, _ := strconv.Atoi(*value)
			t.Settings[key] = new(strconv.Itoa(max(a, b)))
		}
	}
}

// addQueues adds what remains to be done once the topics exist.
func (p *topicPlanner) addQueues(prepared []preparedQueue) {
	for _, q := range prepared {
		for _, warning := range q.Warnings {
			p.warnf(q.place, "%s", warning)
		}
		for _, d := range q.Differences {
			old, value := *cmp.Or(d.Old, new("")), *cmp.Or(d.New, new(resetValue))
			c := Change{Kind: "queue", Name: q.Jobs.Name, Key: d.Key, Old: old, New: value}
			if p.partitions[q.Jobs.Name] != nil || q.Present()[queues.DeadLetterTopicKey].Own { // the group may have jobs
				c = c.judged(consequence.Group, valuesOf(q.Present()))
			}
			p.add(q.place, c)
		}
		p.steps = append(p.steps, func(ctx context.Context) error {
			if _, err := q.ConfigureTopics(ctx); err != nil {
				return q.wrap(err)
			}
			return q.wrap(q.ConfigureGroup(ctx))
		})
	}
}
