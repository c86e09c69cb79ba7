package validation

import (
	"gregor/internal/config"
	"gregor/internal/schema/schemaid"
)

// Query asks for the live versions of a subject. Without a subject, it asks which of some schemas are live in a subject
// that consists of Prefix and the name of their record: to list all of those, the leader would parse the whole registry.
type Query struct {
	Subject string `json:"subject"`

	Prefix  string          `json:"prefix,omitempty"`
	Numbers []int32         `json:"ids,omitempty"`
	GUIDs   []schemaid.GUID `json:"guids,omitempty"`

	// Confirm asks the leader to make sure that it still leads, because the answer may reject a record.
	Confirm bool `json:"confirm,omitempty"`
}

// subject says where the schemas of a topic's keys or values are registered.
type subject struct{ topic, part, strategy string }

func (s subject) byRecord() bool {
	return s.strategy == config.RecordNameStrategy || s.strategy == config.TopicRecordNameStrategy
}

func (s subject) prefix() string {
	if s.strategy == config.RecordNameStrategy {
		return ""
	}
	return s.topic + "-"
}

func (s subject) String() string {
	if s.byRecord() {
		return s.prefix() + "<record name>"
	}
	return s.prefix() + s.part
}

// query returns the question whose answer replaces known, and decides on the unknown ids.
func (s subject) query(known idSet, unknown map[schemaid.ID]bool) Query {
	q := Query{Confirm: len(unknown) > 0}
	if !s.byRecord() {
		q.Subject = s.String()
		return q
	}
	q.Prefix = s.prefix()
	for id := range known.has {
		if !id.IsGUID { // each is there under both names
			q.Numbers = append(q.Numbers, id.Number)
		}
	}
	for id := range unknown {
		if id.IsGUID {
			q.GUIDs = append(q.GUIDs, id.GUID)
		} else {
			q.Numbers = append(q.Numbers, id.Number)
		}
	}
	return q
}
