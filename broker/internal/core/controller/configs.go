package controller

import (
	"context"
	"strconv"

	"gregor/internal/meta"
)

// ClusterDefault is the name of the configuration that all brokers share.
const ClusterDefault = "<default>"

// BrokerName is the name of one broker's configuration.
func BrokerName(id int32) string { return strconv.Itoa(int(id)) }

// BrokerConfigPath is the configuration node of one broker (BrokerName) or of all (ClusterDefault).
func BrokerConfigPath(name string) string { return "/config/brokers/" + name }

// AlterTopicConfig replaces a topic's own keys as a whole. To change single keys, use UpdateConfig. The keys are
// not checked. A topic that does not exist is an *Error.
func (c *Controller) AlterTopicConfig(ctx context.Context, name string, own map[string]string) error {
	return c.replaceConfig(ctx, meta.TopicConfigPath(name), own)
}

// TopicConfig returns a topic's own keys.
func (c *Controller) TopicConfig(ctx context.Context, name string) (map[string]string, error) {
	own, _, err := c.readConfig(ctx, meta.TopicConfigPath(name))
	return own, err
}

// AlterBrokerConfig replaces the dynamic keys of one broker (BrokerName) or of all (ClusterDefault) as a whole. The keys are not checked.
func (c *Controller) AlterBrokerConfig(ctx context.Context, name string, own map[string]string) error {
	return c.replaceConfig(ctx, BrokerConfigPath(name), own)
}

// BrokerConfig returns the dynamic keys of one broker (BrokerName) or of all (ClusterDefault).
func (c *Controller) BrokerConfig(ctx context.Context, name string) (map[string]string, error) {
	own, _, err := c.readConfig(ctx, BrokerConfigPath(name))
	return own, err
}
