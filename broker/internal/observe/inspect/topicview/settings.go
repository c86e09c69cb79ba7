package topicview

import (
	"context"
	"slices"

	"gregor/broker/config"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
)

// Setting is one configuration key of a topic.
type Setting struct {
	Name  string  `json:"name"`
	Value *string `json:"value"` // nil if it has none, or is sensitive
	Type  string  `json:"type"`
	// Source says where the value is set, and SourceKey under which name, such as log.retention.hours.
	Source    Source `json:"source"`
	SourceKey string `json:"source_key"`
	// Inherited is the value that a reset would bring back. It is only set if Source is FromTopic.
	Inherited   *string `json:"inherited,omitempty"`
	Sensitive   bool    `json:"sensitive"`
	Description string  `json:"description"`
}

// Source is where the value of a setting comes from.
type Source string

// The sources, from the strongest to the weakest.
const (
	FromTopic          Source = "topic"
	FromDynamicBroker  Source = "dynamic_broker"
	FromDynamicCluster Source = "dynamic_cluster"
	FromStaticBroker   Source = "static_broker"
	FromDefault        Source = "default"
)

func sourceOf(s config.Source) Source {
	switch s {
	case config.SourceTopic:
		return FromTopic
	case config.SourceDynamicBroker:
		return FromDynamicBroker
	case config.SourceDynamicDefault:
		return FromDynamicCluster
	case config.SourceStatic:
		return FromStaticBroker
	}
	return FromDefault
}

// Origin says in words where the value comes from.
func (s Setting) Origin() string {
	switch s.Source {
	case FromTopic:
		return "set on the topic"
	case FromDynamicBroker:
		return "from the broker's dynamic " + s.SourceKey
	case FromDynamicCluster:
		return "from the cluster's dynamic " + s.SourceKey
	case FromStaticBroker:
		return "from the broker's " + s.SourceKey
	}
	return "the default"
}

// Settings is the configuration of a topic on one broker. Brokers may differ in what the topic does not set itself.
type Settings struct {
	// Items has the topic's own keys first, then those that the broker sets, then the defaults.
	Items  []Setting `json:"items"`
	Broker int32     `json:"broker"`
	// Problem says why the stored configuration is not in effect.
	Problem string `json:"problem,omitempty"`
}

// Find returns the setting with a name, or the zero value.
func (s Settings) Find(name string) Setting {
	if i := slices.IndexFunc(s.Items, func(s Setting) bool { return s.Name == name }); i >= 0 {
		return s.Items[i]
	}
	return Setting{}
}

const settingsQuestion = relay.Question[string, Settings]("topics.settings")

// GetSettings returns the configuration of a topic.
func GetSettings(ctx context.Context, c relay.Caller, topic string) (Settings, error) {
	return relay.Ask(ctx, c, c.Cluster().Self, settingsQuestion, topic)
}

func (l *local) settings(_ context.Context, req api.Request, name string) (Settings, error) {
	t, err := l.find(req, api.DescribeConfigs, name)
	if err != nil {
		return Settings{}, err
	}
	return l.describeSettings(t), nil
}

func (l *local) describeSettings(t *replica.Topic) Settings {
	server, overrides := l.Settings(), t.Overrides()
	var own, inherited, defaults []Setting
	for _, e := range server.DescribeTopic(overrides, nil) {
		origin := server.TopicOrigin(overrides, e.Name)
		s := Setting{
			Name: e.Name, Value: e.Value, Type: e.Type.String(), Description: e.Documentation,
			Source: sourceOf(origin.Source), SourceKey: origin.Name,
			Sensitive: e.Sensitive || e.Type == config.Password,
		}
		if s.Sensitive {
			s.Value = nil
		}
		switch s.Source {
		case FromTopic:
			if without := server.DescribeTopic(nil, []string{e.Name}); len(without) > 0 && !s.Sensitive {
				s.Inherited = without[0].Value
			}
			own = append(own, s)
		case FromDefault:
			defaults = append(defaults, s)
		default:
			inherited = append(inherited, s)
		}
	}
	all := Settings{Items: slices.Concat(own, inherited, defaults), Broker: l.Cluster.Snapshot().Self}
	if err := server.ValidateTopic(overrides); err != nil {
		all.Problem = err.Error()
	}
	return all
}
