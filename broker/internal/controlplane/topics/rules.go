package topics

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/setting"
)

// This file has the one list of rules for a topic's settings, which creation, change and mirror links all pass.

const retentionGroupsKey = "gregor.retention.groups"

// path is the way by which a topic gets its settings.
type path int

const (
	byCreation   path = iota // a user creates the topic
	byAlteration             // a user changes it
	byLink                   // a link copies the settings of its source, to a mirror that may not exist yet
)

// change is a valid configuration that a topic is about to get.
type change struct {
	topic string
	by    path
	req   api.Request // the zero value for a link

	before, after  map[string]string // the topic's own keys
	previous, next *config.Topic     // their effect

	// others returns the keys of a topic that this one may deliver to, or nil if there is no such topic.
	others func(topic string) (map[string]string, error)
}

// rule is a condition for a change. It has a check, a capability, or both.
type rule struct {
	check func(*Admin, *change) error

	// capability is what every member of the cluster must have, running or not, if needed returns true.
	capability string
	needed     func(*change) bool
	refusal    func(c *change, broker int32) error
}

// rules returns the rules in the order in which they are tried.
func rules() []rule {
	return []rule{
		{check: (*Admin).checkArchive},
		{check: (*Admin).checkProtection},
		{check: (*Admin).checkDelivery, capability: DeliveryCapability, needed: setsRoute, refusal: cannotDeliver},
		{
			check:      (*Admin).checkSchemaSettings,
			capability: RegistryCapability, needed: startsValidation, refusal: cannotValidate,
		},
		newerKey(setting.KeySubjectStrategy.Name, StrategiesCapability),
		newerKey(setting.ValueSubjectStrategy.Name, StrategiesCapability),
		newerKey(setting.BackupEnable.Name, BackupCapability),
		{capability: RetentionGroupsCapability, needed: setsRetentionGroups, refusal: cannotRetainForGroups},
		{check: (*Admin).checkTiering},
		{capability: TieredCapability, needed: startsTieredTopic, refusal: cannotTierTopic},
		{capability: TieredMirrorCapability, needed: startsTieredMirror, refusal: cannotTierMirror},
		{check: (*Admin).checkFormat},
	}
}

// checkChange returns the objection of the first rule that has one.
func (a *Admin) checkChange(ctx context.Context, c *change) error {
	for _, r := range rules() {
		if r.check != nil {
			if err := r.check(a, c); err != nil {
				return err
			}
		}
		if r.capability == "" || !r.needed(c) {
			continue
		}
		broker, found, err := a.findBrokerWithout(ctx, r.capability, c.topic)
		if err != nil {
			return err
		}
		if found {
			return r.refusal(c, broker)
		}
	}
	return nil
}

// newerKey returns the rule for a key that makes an older broker reject the topic's whole configuration.
func newerKey(key, capability string) rule {
	return rule{
		capability: capability,
		needed:     func(c *change) bool { return c.after[key] != "" && c.after[key] != c.before[key] },
		refusal: func(_ *change, broker int32) error {
			return invalidConfig("broker %d runs Apache Kafka or an older gregor: upgrade it before you set %s", broker, key)
		},
	}
}

// setsRetentionGroups also counts an empty value, because an older gregor does not know the key.
func setsRetentionGroups(c *change) bool {
	old, had := c.before[retentionGroupsKey]
	groups, has := c.after[retentionGroupsKey]
	return has && (!had || groups != old)
}

func cannotRetainForGroups(_ *change, broker int32) error {
	return invalidConfig("broker %d runs Apache Kafka or an older gregor, and would delete unfinished records: "+
		"upgrade it before you set %s", broker, retentionGroupsKey)
}

func invalidConfig(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidConfig, format, args...)
}
