package recordweb

import (
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/operate/inspect/recordview"
	"gregor/broker/internal/operate/inspect/topicview"
)

// summarizedGroups is how many groups a summary lists: those with the most lag.
const summarizedGroups = 5

// summary is what a topic's page opens with.
type summary struct {
	Topic topicview.Detail
	recordview.TopicCount
	Groups  groupview.Listing
	Offline []int32 // brokers
}

// wantsSummary reports whether the user has just opened the topic, and has not asked for certain records.
func wantsSummary(r *web.Request) bool { return r.URL.RawQuery == "" }

func readSummary(r *web.Request) (*summary, error) {
	var s summary
	name := r.Name("topic")
	query := groupview.Query{Query: listing.Query{Sort: "-lag", Limit: summarizedGroups}, Topic: name, TopicLag: true}
	err := relay.Together(
		func() (err error) { s.Topic, err = topicview.Get(r.Context(), r.Caller, name); return err },
		func() (err error) { s.Groups, err = groupview.List(r.Context(), r.Caller, query); return err },
	)
	if err == nil {
		s.TopicCount = recordview.CountTopic(r.Context(), r.Caller, s.Topic)
	}
	if err == nil && s.Topic.Health != topicview.Healthy {
		s.Offline, err = topicview.OfflineBrokers(r.Context(), r.Caller, name)
	}
	if err != nil {
		return nil, err
	}
	return &s, nil
}

// GroupsMissing reports whether a coordinator has not told of its groups.
func (s *summary) GroupsMissing() bool { return len(s.Groups.Silent)+len(s.Groups.Unavailable) > 0 }
