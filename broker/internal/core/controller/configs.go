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

// TopicConfig returns a topic's own keys.
func (c *Controller) TopicConfig(ctx context.Context, name string) (map[string]string, error) {
	own, _, err := c.readConfig(ctx, meta.TopicConfigPath(name))
	return own, err
}
