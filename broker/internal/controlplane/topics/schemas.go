package topics

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/systemtopic"
)

// This file has the rules for topics that validate schemas.

// RegistryCapability is what a broker registers while its schema registry is on; see meta.BrokerNode.
const RegistryCapability = "registry"

// StrategiesCapability is what a broker that knows the settings for subject name strategies registers.
const StrategiesCapability = "subject-name-strategies"

// holdsRegistry reports whether a topic belongs to a registry that is on.
func (a *Admin) holdsRegistry(name string) bool {
	return name == systemtopic.Schemas && a.protected(name) != nil
}

func validatesSchemas(c *config.Topic) bool { return c.KeySchemaValidation || c.ValueSchemaValidation }

// checkNewSchemaSettings is checkSchemaSettings for a topic that a client creates.
func (a *Admin) checkNewSchemaSettings(ctx context.Context, req api.Request, t controller.NewTopic) error {
	if len(t.Config) == 0 {
		return nil
	}
	conf, err := a.settings().Topic(givenKeys(t))
	if err != nil {
		return nil // the creation reports it
	}
	if err := a.checkNewerKeys(ctx, t.Name, nil, givenKeys(t)); err != nil {
		return err
	}
	return a.checkSchemaSettings(ctx, req, t.Name, new(config.Topic), &conf)
}

// checkSchemaSettings checks the next configuration of a topic. What was wrong before does not stop other changes.
func (a *Admin) checkSchemaSettings(ctx context.Context, req api.Request, name string, before, next *config.Topic) error {
	refuse := func(format string, args ...any) error { return kafkaerr.New(kerr.InvalidConfig, format, args...) }
	switch {
	case a.holdsRegistry(next.Delivery.To):
		return refuse("only the schema registry writes to %s: choose another gregor.deliver.to", next.Delivery.To)
	case validatesSchemas(next) && next.AcceptsDeadLetters:
		return refuse("topic %s cannot validate schemas, because it must take any dead letter: "+
			"remove the validation or errors.deadletterqueue.group.enable", name)
	case !validatesSchemas(next) || validatesSchemas(before):
		return nil
	}
	for _, source := range a.catalog.Delivering() {
		if source.Config().Delivery.To == name {
			return refuse("topic %s cannot validate schemas while %s delivers to it, because a rejected record would "+
				"hold up the others: validate there instead", name, nameFor(req, source.Name))
		}
	}
	brokers, err := a.control.Brokers(ctx)
	for _, id := range slices.Sorted(maps.Keys(brokers)) {
		if !slices.Contains(brokers[id].Capabilities, RegistryCapability) {
			return refuse("schema validation needs the schema registry, which is off on broker %d: "+
				"start every broker with --registry or gregor.registry.listener", id)
		}
	}
	return err
}
