package topics

import (
	"fmt"
	"slices"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem"
)

// This file has the rules for topics that validate schemas.

// holdsRegistry reports whether a topic belongs to a registry that is on.
func (a *Admin) holdsRegistry(name string) bool {
	return name == systemtopic.Schemas && a.protected(name) != nil
}

func validatesSchemas(c *config.Topic) bool { return c.KeySchemaValidation || c.ValueSchemaValidation }

func startsValidation(c *change) bool {
	return validatesSchemas(c.next) && !validatesSchemas(c.previous)
}

// checkSchemaSettings checks the next configuration of a topic. What was wrong before does not stop other changes.
func (a *Admin) checkSchemaSettings(c *change) error {
	switch target := c.next.Delivery.To; {
	case a.holdsRegistry(target):
		return invalidConfig("only the schema registry writes to %s: choose another gregor.deliver.to", target)
	case validatesSchemas(c.next) && c.next.AcceptsDeadLetters:
		return invalidConfig("topic %s cannot validate schemas, because it must take any dead letter: "+
			"remove the validation or errors.deadletterqueue.group.enable", c.topic)
	case !startsValidation(c):
		return nil
	}
	if source, found := a.sourceOf(c); found {
		return invalidConfig("topic %s cannot validate schemas while %s delivers to it, because a rejected record "+
			"would hold up the others: validate there instead", c.topic, source)
	}
	return nil
}

func cannotValidate(_ *change, broker int32) error {
	return invalidConfig("schema validation needs the schema registry, which is off on broker %d: "+
		"start every broker with --registry or gregor.registry.listener", broker)
}

// ValidationProblems is the health check for a broker that holds topics whose schemas it cannot validate. No rule can
// prevent that, because a broker can restart with other settings. Tiered storage has its own check for a missing store,
// and this release has all other capabilities.
func (a *Admin) ValidationProblems() []problem.Problem {
	if slices.Contains(Capabilities(a.settings()), config.RegistryCapability) {
		return nil
	}
	var names []string
	for _, t := range a.catalog.Unsorted() {
		if validatesSchemas(t.Config()) && slices.ContainsFunc(t.Partitions(), (*replica.Partition).IsLocal) {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	detail := slices.Min(names)
	if len(names) > 1 {
		detail += fmt.Sprintf(" and %d more", len(names)-1)
	}
	self := a.cluster.Snapshot().Self
	return []problem.Problem{{
		Kind: problem.RegistryMissing, Subject: problem.Broker(self), Fails: true,
		Cause:  fmt.Sprintf("broker %d has no schema registry, so it takes no records for topics that validate schemas", self),
		Detail: detail,
		Fix:    "restart it with --registry or gregor.registry.listener",
	}}
}
