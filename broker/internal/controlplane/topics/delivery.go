package topics

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol/topickey"
)

// This file has the rules of delayed delivery that involve more than one topic.

// maxDeliveryHops limits how many topics a record may pass after the one that is being configured.
const maxDeliveryHops = 16

// route is a topic that is about to deliver to another.
type route struct {
	req            api.Request
	source, target string
	// overrides returns the keys of another topic, or nil if it does not exist.
	overrides func(topic string) (map[string]string, error)
}

// checkRoute checks that the sender may set up r, and that records would arrive. The rights come first, so that the
// sender learns nothing about a target that is hidden from them.
func (a *Admin) checkRoute(r route) error {
	if err := controller.CheckName(r.target); err != nil {
		return invalidConfig("gregor.deliver.to=%.300q is not a valid topic name: give one existing topic", r.target)
	}
	if err := r.req.Check(api.Read, api.Topic(r.source)); err != nil {
		return err
	}
	if err := r.req.Check(api.Write, api.Topic(r.target)); err != nil {
		return err
	}
	for _, name := range []string{r.source, r.target} {
		if systemtopic.IsInternal(name) {
			return invalidConfig("topic %s is internal: gregor.deliver.to works only between ordinary topics", name)
		}
	}
	if err := r.checkLoop(); err != nil {
		return err
	}
	keys, err := r.overrides(r.target)
	if err != nil {
		return err
	}
	if keys == nil {
		return invalidConfig("gregor.deliver.to=%s names a topic that does not exist: create it first", r.target)
	}
	if target, err := a.settings().Topic(keys); err == nil && target.Magic < 2 {
		return invalidConfig("gregor.deliver.to=%s names a topic with message format %d, which has no headers: "+
			"set its message.format.version to 0.11.0 or later", r.target, target.Magic)
	} else if validatesSchemas(&target) {
		return invalidConfig("gregor.deliver.to=%s names a topic that validates schemas, where a rejected record "+
			"would hold up the others: validate on %s instead", r.target, r.source)
	}
	return nil
}

// checkLoop follows the records from the target on.
func (r route) checkLoop() error {
	path := []string{r.source}
	for next := r.target; next != ""; {
		path = append(path, nameFor(r.req, next))
		if next == r.source {
			return invalidConfig("gregor.deliver.to=%s would deliver records in a loop (%s): choose another target",
				r.target, strings.Join(path, " -> "))
		}
		if len(path) > 1+maxDeliveryHops {
			return invalidConfig("gregor.deliver.to=%s would pass records through more than %d topics: "+
				"choose a target nearer to the end", r.target, maxDeliveryHops)
		}
		keys, err := r.overrides(next)
		if err != nil {
			return err
		}
		next = config.DeliveryOf(keys).To
	}
	return nil
}

// cannotDeliver is the refusal for a broker that would not deliver from the partitions that it leads, and would let
// retention delete their records.
func cannotDeliver(_ *change, broker int32) error {
	return invalidConfig("broker %d runs Apache Kafka or an older gregor, and would not deliver records: "+
		"replace it before you set gregor.deliver.to", broker)
}

// existing turns a function that reads stored keys into route.overrides.
func (a *Admin) existing(read func(string) (map[string]string, error)) func(string) (map[string]string, error) {
	return func(topic string) (map[string]string, error) {
		if a.catalog.ByName(topic) == nil {
			return nil, nil
		}
		return read(topic)
	}
}

// setsRoute reports whether a change starts or changes delivery. A link copies a new delay without a check.
func setsRoute(c *change) bool {
	before, next := config.DeliveryOf(c.before), c.next.Delivery
	if c.by == byLink {
		return next.To != "" && next.To != before.To
	}
	return next.To != "" && next != before
}

// checkDelivery checks the next configuration of a topic, as a source and as a target. Stopping delivery is always
// allowed, and so is a change of other keys while the route is broken.
func (a *Admin) checkDelivery(c *change) error {
	if c.by == byAlteration && c.next.Magic < 2 && c.previous.Magic >= 2 {
		if source, found := a.sourceOf(c); found {
			return invalidConfig("topic %s cannot have message format %d while %s delivers to it: "+
				"remove gregor.deliver.to there first", c.topic, c.next.Magic, source)
		}
	}
	if !setsRoute(c) {
		return nil
	}
	target := c.next.Delivery.To
	if c.by == byLink {
		// A link acts without a user, so it may deliver only to its own mirrors: the source decides their records
		// anyway.
		keys, err := c.others(target)
		if err != nil {
			return err
		}
		if keys == nil || systemtopic.Named(target) != nil {
			return invalidConfig("its target %.300q is not a mirror of the same link: add that to --topics", target)
		}
	}
	return a.checkRoute(route{req: c.req, source: c.topic, target: target, overrides: c.others})
}

// sourceOf returns a topic that delivers to the one that changes, as the sender may know it.
func (a *Admin) sourceOf(c *change) (name string, found bool) {
	for _, source := range a.catalog.Delivering() {
		if source.Config().Delivery.To == c.topic {
			return nameFor(c.req, source.Name), true
		}
	}
	return "", false
}

func delivers(t controller.NewTopic) bool {
	target := t.Config[topickey.DeliverTo]
	return target != nil && *target != ""
}

// checkNewSources applies the rules to the new topics that deliver. It returns all that may be created, and adds the
// others to resp. A target may be one of the new topics; if it delivers too, it must come first.
func (a *Admin) checkNewSources(
	ctx context.Context, req api.Request, wanted []controller.NewTopic, resp *kmsg.CreateTopicsResponse,
) (left []controller.NewTopic, err error) {
	if !slices.ContainsFunc(wanted, delivers) {
		return wanted, nil
	}
	planned, err := a.create(ctx, wanted, true)
	if err != nil {
		return wanted, err
	}
	accepted := map[string]map[string]string{}
	for i, p := range planned {
		if p.Err == nil && !delivers(wanted[i]) {
			accepted[wanted[i].Name] = map[string]string{}
			maps.Copy(accepted[wanted[i].Name], p.Topic.Config)
		}
	}
	stored := a.existing(func(topic string) (map[string]string, error) { return a.control.TopicConfig(ctx, topic) })
	overrides := func(topic string) (map[string]string, error) {
		if keys, ok := accepted[topic]; ok {
			return keys, nil
		}
		return stored(topic)
	}
	for i, p := range planned {
		name, err := wanted[i].Name, p.Err
		if err == nil && delivers(wanted[i]) {
			if err = a.checkNew(ctx, req, wanted[i], overrides); err == nil {
				accepted[name] = p.Topic.Config
			}
		}
		if err != nil {
			resp.Topics = append(resp.Topics, failedCreation(name, err))
			continue
		}
		left = append(left, wanted[i])
	}
	return left, nil
}

// keepNeeded takes the topics off the list that another needs for delivery, unless that one is deleted with them.
func (d *deleteRequest) keepNeeded() {
	going := make(map[string]*replica.Topic, len(d.topics))
	for _, t := range d.topics {
		going[t.Name] = t
	}
	keep := func(t, source *replica.Topic) {
		delete(going, t.Name)
		err := kafkaerr.New(kerr.PolicyViolation, "topic %s cannot be deleted while %s delivers to it: "+
			"delete that too, or remove its gregor.deliver.to", t.Name, nameFor(d.req, source.Name))
		out := &d.resp.Topics[d.position[t]]
		out.ErrorCode, out.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	}
	for _, source := range d.admin.catalog.Delivering() {
		// A topic that stays keeps its target, and that keeps its own.
		for source != nil && going[source.Name] == nil && source.Config().Delivery.To != "" {
			target := going[source.Config().Delivery.To]
			if target != nil {
				keep(target, source)
			}
			source = target
		}
	}
	d.topics = slices.DeleteFunc(d.topics, func(t *replica.Topic) bool { return going[t.Name] == nil })
}

// nameFor returns the name of a topic if the sender may know it.
func nameFor(req api.Request, topic string) string {
	if req.May(api.Describe, api.Topic(topic)) {
		return topic
	}
	return "another topic"
}
