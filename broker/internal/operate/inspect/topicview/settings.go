package topicview

import (
	"context"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/configview"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/configapi"
)

const settingsQuestion = relay.Question[string, configview.Settings]("topics.settings")

// GetSettings returns the configuration of a topic. Unlike DescribeConfigs, it knows the origin of a value that is
// computed from several broker keys.
func GetSettings(ctx context.Context, c relay.Caller, topic string) (configview.Settings, error) {
	return relay.Ask(ctx, c, c.Cluster().Self, settingsQuestion, topic)
}

func (l *local) settings(_ context.Context, req api.Request, name string) (configview.Settings, error) {
	t, err := l.find(req, api.DescribeConfigs, name)
	if err != nil {
		return configview.Settings{}, err
	}
	return l.describeSettings(t), nil
}

func (l *local) describeSettings(t *replica.Topic) configview.Settings {
	server, overrides := l.Settings(), t.Overrides()
	var items []configview.Setting
	for _, e := range configapi.TopicInForce(t.Config(), server.DescribeTopic(overrides, nil)) {
		s := configview.Setting{
			Name: e.Name, Value: e.Value, Type: e.Type.String(), Description: e.Documentation,
			Source: configview.SourceOf(e.Origin.Source), SourceKey: e.Origin.Name, Sensitive: e.Sensitive,
		}
		if s.Source == configview.FromTopic {
			if without := server.DescribeTopic(nil, []string{e.Name}); len(without) > 0 {
				s.Inherited = without[0].Value
			}
		}
		items = append(items, s)
	}
	all := configview.NewSettings(l.Cluster.Snapshot().Self, items)
	if err := server.ValidateTopic(overrides); err != nil {
		all.Problem = err.Error()
	}
	return all
}
