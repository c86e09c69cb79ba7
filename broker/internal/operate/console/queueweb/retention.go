package queueweb

import (
	"slices"
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/operate/inspect/queueview"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/protocol"
)

// keeping says for how long one of a queue's topics really keeps its records.
type keeping struct {
	Text  string // empty if the retention is not known
	Loses bool   // a record can be deleted before the queue is done with it
}

func keepingOfJobs(q queueview.Detail) keeping {
	return keepingOf(q.Retention, q.Group, "job", "finished")
}

func keepingOfDeadLetters(q queueview.Detail) keeping {
	return keepingOf(q.DeadLetterRetention, protocol.ReplayGroup(q.Topic, q.Group), "dead letter", "replayed")
}

// keepingOf describes a retention for records that are done once a group has passed them.
func keepingOf(r *topicview.Retention, group, noun, done string) (k keeping) {
	if r == nil {
		return k
	}
	var limits []string
	if r.Millis >= 0 {
		limits = append(limits, "it is "+prose.Millis(r.Millis)+" old")
	}
	if r.Bytes >= 0 {
		limits = append(limits, "its partition exceeds "+prose.Bytes(r.Bytes))
	}
	switch when := strings.Join(limits, " or "); {
	case when == "":
		k.Text = "Retention never deletes a " + noun + "."
	case slices.Contains(r.Groups, group):
		k.Text = "A " + noun + " is kept until it is " + done + ", however long that takes. " +
			"After that, it is deleted once " + when + "."
	default:
		k.Text, k.Loses = "A "+noun+" is deleted once "+when+", even if it is not "+done+". "+
			"To keep it, add "+prose.Quote(group)+" to the topic's gregor.retention.groups.", true
	}
	var others []string
	for _, other := range r.Groups {
		if other != group && len(limits) > 0 {
			others = append(others, prose.Quote(other))
		}
	}
	if len(others) > 0 {
		k.Text += " Retention also waits for these groups: " + strings.Join(others, ", ") + "."
	}
	if r.Compact {
		k.Text += " Compaction can delete a " + noun + " that is not " + done + " if a later one has the same key."
		k.Loses = true
	}
	return k
}
