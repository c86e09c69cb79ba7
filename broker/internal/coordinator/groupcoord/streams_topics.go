package groupcoord

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/topology"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/relay"
)

// A heartbeat that finds internal topics missing sends a CreateTopics to the controller in the name of its sender. So
// ACLs, quotas, the checks of topic settings and the audit log apply as if the application had sent that request. The
// heartbeat does not wait for it: later ones report the outcome.

const (
	// announcementDelay is how long a group waits to hear of topics that exist, before it asks for them again.
	announcementDelay = time.Second

	// A status names at most so many topics.
	maxDeniedShown, maxFailuresShown = 20, 3
)

// topicCreation is the state of a group's attempts to create its internal topics, of which one runs at a time.
type topicCreation struct {
	running   bool
	notBefore time.Duration // on the clock of group.Instant
	denied    string        // a sentence about the topics that the last member may not create, or empty
	failed    string        // a sentence about the last attempt, or empty
}

// problem returns why topics have not been created, or nothing.
func (c *topicCreation) problem() string {
	if c.denied == "" || c.failed == "" {
		return c.denied + c.failed
	}
	return c.denied + "; " + c.failed
}

// createInternalTopics starts an attempt if one is due, and adds any problem to the status in resp. It returns the first
// of the missing topics that the sender may not create.
func (m *machine) createInternalTopics(
	at group.Instant, req api.Request, g *streamsGroup, resp *kmsg.StreamsGroupHeartbeatResponse,
) (denied []string) {
	c, missing := &g.creation, g.MissingTopics()
	if c.denied = ""; len(missing) == 0 {
		c.failed = ""
		return nil
	}
	// The controller checks again. This check keeps a member without the right from using up the attempts of the others.
	allowed, denied := creatable(req, missing)
	if len(denied) > 0 {
		c.denied = "Unauthorized to CREATE on topics " + abridge(denied, ",", maxDeniedShown) + "."
	}
	if len(allowed) > 0 && !c.running && at.Timer >= c.notBefore {
		c.running = true
		p, id, caller := m.shard, m.ID(), m.shard.c.config.Relay.Caller(req)
		p.c.Go(func(ctx context.Context) { p.attemptCreation(ctx, caller, id, c, allowed) })
	}
	for i, status := range resp.Status {
		if problem := c.problem(); status.StatusCode == topology.MissingInternalTopics && problem != "" {
			resp.Status[i].StatusDetail += "; " + problem
		}
	}
	return denied[:min(len(denied), maxDeniedShown)]
}

// creatable divides topics by the sender's right to create them.
func creatable(req api.Request, topics []topology.InternalTopic) (allowed []topology.InternalTopic, denied []string) {
	if req.May(api.Create, api.Cluster()) {
		return topics, nil
	}
	for _, t := range topics {
		if req.May(api.Create, api.Topic(t.Name)) {
			allowed = append(allowed, t)
		} else {
			denied = append(denied, t.Name)
		}
	}
	return allowed, denied
}

// attemptCreation creates topics for a group, and stores the outcome in c under the group's lock.
func (p *shard) attemptCreation(
	ctx context.Context, caller relay.Caller, id string, c *topicCreation, topics []topology.InternalTopic,
) {
	failures, throttle := requestTopics(ctx, caller, topics)
	if ctx.Err() != nil {
		return
	}
	failed, pause := "", announcementDelay
	if len(failures) > 0 {
		failed = "Creation failed: " + abridge(failures, ", ", maxFailuresShown) + "."
		pause = max(pause, 2*p.c.config.GroupConfig.Streams(id).HeartbeatInterval)
	}
	var first bool
	p.Event(id, func(m *machine, at group.Instant) group.Effects {
		if g := m.streams(); g != nil && &g.creation == c { // a group that was rebuilt meanwhile asks again
			first = c.failed == "" && failed != ""
			c.running, c.failed, c.notBefore = false, failed, at.Timer+max(pause, throttle, caller.Throttled())
		}
		return group.Effects{}
	})
	if first {
		p.c.config.Logger.Warn("internal topics of a streams group were not created", "group", id, "error", failed)
	}
}

// requestTopics asks the controller for topics. It returns the failures, and how long the caller's quota is used up.
func requestTopics(
	ctx context.Context, caller relay.Caller, topics []topology.InternalTopic,
) (failures []string, throttle time.Duration) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = int32(cluster.RequestTimeout.Milliseconds())
	for _, t := range topics {
		one := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: t.ReplicationFactor}
		for _, c := range t.Configs {
			one.Configs = append(one.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c.Key, Value: &c.Value})
		}
		req.Topics = append(req.Topics, one)
	}
	resp, err := relay.SendToController[*kmsg.CreateTopicsResponse](ctx, caller, req)
	if err != nil {
		return []string{err.Error()}, 0
	}
	for _, t := range resp.Topics {
		if err := kerr.TypedErrorForCode(t.ErrorCode); err != nil && err != kerr.TopicAlreadyExists {
			reason := err.Description
			if t.ErrorMessage != nil {
				reason = *t.ErrorMessage
			}
			failures = append(failures, fmt.Sprintf("%s (%.1000s)", t.Topic, reason))
		}
	}
	slices.Sort(failures)
	return failures, time.Duration(resp.ThrottleMillis) * time.Millisecond
}

// abridge joins the first items and counts the rest.
func abridge(items []string, separator string, shown int) string {
	if len(items) <= shown {
		return strings.Join(items, separator)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:shown], separator), len(items)-shown)
}
