package activecontroller

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/liveness"
	"gregor/internal/meta"
)

// Ready implements topics.Announcer.
func (c *Controller) Ready() bool {
	epoch, active := c.Epoch()
	return active && epoch == c.control.Epoch()
}

// Available implements topics.Announcer.
func (c *Controller) Available(broker int32) bool {
	t := c.term.Load()
	return t == nil || t.live.Load().IsLive(broker) && c.health.Fit(broker)
}

// Created implements topics.Announcer. If c is not active yet, Activate will find the topics.
func (c *Controller) Created(created []controller.Topic) {
	t := c.term.Load()
	if t == nil {
		return
	}
	t.announcer.Announce(announcements(wholeTopics(created), t.offline)...)
	if err := t.watchTopics(topics.Names(created)); err != nil {
		c.events.Notify(meta.TopicsPath) // which finds the topics that are not watched
	}
	for i := range created {
		if t.namesDeadBroker(created[i : i+1]) { // the broker may be gone again before any event sees it
			c.events.Notify(meta.TopicPath(created[i].Name))
		}
		t.revisitIfUnsettled(created[i].Name)
		if known := t.catalog.ByName(created[i].Name); known != nil {
			for _, p := range known.Partitions() {
				t.reportOwnReplica(p)
			}
		}
	}
}

// Deleting implements topics.Announcer.
func (c *Controller) Deleting(name string, id [16]byte) {
	t := c.term.Load()
	if t == nil {
		return
	}
	t.unwatchTopic(name)
	t.trackReassignments(name, nil)
	t.announcer.Delete(name, func(r peers.Stopped) {
		failed := slices.ContainsFunc(r.Partitions, func(p peers.PartitionError) bool { return p.Code != 0 })
		switch {
		case errors.Is(r.Err, peers.ErrClosed) || errors.Is(r.Err, peers.ErrLeft):
			// The broker is asked again by the next controller, or when it is back.
		case r.Err != nil || r.Code != 0 || failed:
			c.logger.Error("replicas of a deleted topic stay on a broker until it can delete them",
				"topic", name, "broker", r.Broker, "code", r.Code, "error", r.Err)
			c.topics.ReplicasStay(name, id, r.Broker)
			c.RetryDeletions()
		default:
			c.topics.ReplicasDeleted(name, id, r.Broker)
			c.RetryDeletions()
		}
	})
}

// Deleted implements topics.Announcer.
func (c *Controller) Deleted(names []string) {
	t := c.term.Load()
	if t == nil {
		return
	}
	for _, name := range names {
		t.announcer.Forget(name)
	}
	// New topics of these names, and their marks, were skipped until now.
	c.events.Notify(meta.TopicsPath)
	c.events.Notify(meta.DeleteTopicsPath)
}

// RetryDeletions implements topics.Announcer.
func (c *Controller) RetryDeletions() { c.events.Notify(meta.DeleteTopicsPath) }

// Flush waits until the other brokers have responded to all that c has decided so far. It does not wait for brokers
// that are suspected or leave, and returns at once if c is not active.
func (c *Controller) Flush(ctx context.Context) error {
	t := c.term.Load()
	if t == nil {
		return nil
	}
	healthy := slices.DeleteFunc(t.live.Load().IDs(), func(id int32) bool { return c.health.State(id) != liveness.Healthy })
	return t.announcer.Flush(ctx, healthy)
}

// FlushTo is Flush for one broker, whether or not it is suspected.
func (c *Controller) FlushTo(ctx context.Context, broker int32) error {
	t := c.term.Load()
	if t == nil {
		return nil
	}
	return t.announcer.Flush(ctx, []int32{broker})
}

// handleResponse gets each response of another broker, on a goroutine of the announcer.
func (t *term) handleResponse(a peers.Answer) {
	if a.SeatLost() {
		t.logger.Warn("another broker has heard of a later controller", "broker", a.Broker)
		t.control.Resign()
		t.events.Notify(meta.ControllerPath)
		return
	}
	if a.Code == kerr.ClusterAuthorizationFailed.Code {
		t.logger.Error("another broker denies the controller CLUSTER_ACTION; add this broker's user to super.users there",
			"broker", a.Broker, "request", kmsg.NameForKey(a.Key))
		return
	}
	if a.Code != 0 {
		t.logger.Error("broker refuses what the controller says", "broker", a.Broker, "request", a.Key, "code", a.Code)
	}
	var offline []peers.PartitionError
	if a.Key == kmsg.LeaderAndISR.Int16() {
		offline = unusable(&a)
		t.reportReplicas(&a, offline)
	}
	for _, p := range a.Partitions {
		if p.Failed() && !slices.Contains(offline, p) {
			t.logger.Error("broker cannot do what the controller says of a partition",
				"broker", a.Broker, "topic", p.Topic, "partition", p.Partition, "error", kerr.ErrorForCode(p.Code))
		}
	}
}

func wholeTopic(topic *controller.Topic) controller.Change {
	change := controller.Change{Topic: topic, Partitions: make([]int32, len(topic.Partitions))}
	for n := range change.Partitions {
		change.Partitions[n] = int32(n)
	}
	return change
}

func wholeTopics(all []controller.Topic) []controller.Change {
	changes := make([]controller.Change, len(all))
	for i := range all {
		changes[i] = wholeTopic(&all[i])
	}
	return changes
}

// announcements returns the changed partitions in the form of the announcer.
func announcements(changes []controller.Change, offline offlineFunc) []peers.Topic {
	all := make([]peers.Topic, len(changes))
	for i, change := range changes {
		all[i] = peers.Topic{Name: change.Topic.Name, ID: change.Topic.ID}
		for _, n := range change.Partitions {
			p := &change.Topic.Partitions[n]
			all[i].Partitions = append(all[i].Partitions, announcement(n, p, offline(change.Topic, n)))
		}
	}
	return all
}

func announcement(n int32, p *controller.Partition, offline []int32) peers.Partition {
	return peers.Partition{
		Number: n, ControllerEpoch: p.ControllerEpoch, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
		ISR: p.ISR, Version: p.Version, Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing,
		Recovering: p.Recovering, Failed: offline,
	}
}
