package queues

import (
	"gregor/internal/admin"
	"gregor/internal/protocol"
)

// TopicNames returns the names of all topics of the queue, whether they exist or not.
func (p *Plan) TopicNames() []string {
	return []string{p.Jobs.Name, p.DeadLetterTopic, p.DeadLetterTopic + protocol.ReplayTopicSuffix}
}

// Sets reports whether the queue gives one of its topics a key without being asked to.
func (p *Plan) Sets(topic, key string) bool {
	switch {
	case p.KeptFor(topic) == "":
		return ProgressTopic(p.DeadLetterTopic, 0).Settings[key] != nil
	case key == acceptKey || key == sizeKey:
		return topic == p.DeadLetterTopic
	}
	return key == policyKey || key == groupsKey
}

// KeptFor returns the group for which the retention of one of the queue's topics waits, if there is one.
func (p *Plan) KeptFor(topic string) string {
	switch topic {
	case p.Jobs.Name:
		return p.Group
	case p.DeadLetterTopic:
		return protocol.ReplayGroup(p.Jobs.Name, p.Group)
	}
	return ""
}

// HasDefaultDeadLetterTopic reports whether the dead-letter topic has the name that a new queue would give it.
func (p *Plan) HasDefaultDeadLetterTopic() bool { return p.DeadLetterTopic == p.defaultDeadLetterTopic }

// Present returns the settings that the group had when the plan was made.
func (p *Plan) Present() map[string]admin.Setting { return p.groupSettings }
