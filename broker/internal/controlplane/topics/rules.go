package topics

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config"
)

// This file has the one list of rules for a topic's settings, which creation, change and mirror links all pass.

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
	// name is how the declarations of keys ask for the rule. It is empty if the rule is for all keys, or made from one.
	name config.Rule

	check func(*Admin, *change) error

	// capability is what every member of the cluster must have, running or not, if needed returns true.
	capability string
	needed     func(*change) bool
	refusal    func(c *change, broker int32) error
}

// rules returns the rules in the order in which they are tried.
func rules() []rule {
	return slices.Concat([]rule{
		{name: config.ArchiveRule, check: (*Admin).checkArchive},
		{check: (*Admin).checkProtection},
		{
			name: config.DeliveryRule, check: (*Admin).checkDelivery,
			capability: config.DeliveryCapability, needed: setsRoute, refusal: cannotDeliver,
		},
		{
			name: config.SchemaRule, check: (*Admin).checkSchemaSettings,
			capability: config.RegistryCapability, needed: startsValidation, refusal: cannotValidate,
		},
	}, declaredRules(), []rule{
		{name: config.TieringRule, check: (*Admin).checkTiering},
		{capability: config.TieredCapability, needed: startsTiering, refusal: cannotTierTopic},
		{name: config.FormatRule, check: (*Admin).checkFormat},
	})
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

// declaredRules returns a rule for each key whose declaration names a capability.
func declaredRules() (all []rule) {
	for _, key := range config.AllTopicKeys() {
		if key.OlderBrokers.Capability != "" {
			all = append(all, declaredRule(key.Name(), key.OlderBrokers))
		}
	}
	return all
}

func declaredRule(key string, older config.OlderBrokers) rule {
	return rule{
		capability: older.Capability,
		needed: func(c *change) bool {
			old, had := c.before[key]
			value, has := c.after[key] // an empty value counts too, because an older gregor does not know the key
			return has && (!had || value != old) && older.OnlyIf.Holds(value)
		},
		refusal: func(_ *change, broker int32) error {
			harm := ""
			if older.Harm != "" {
				harm = ", and " + older.Harm
			}
			return invalidConfig("broker %d runs Apache Kafka or an older gregor%s: upgrade it before you set %s",
				broker, harm, key)
		},
	}
}

func invalidConfig(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidConfig, format, args...)
}
