package topics

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
)

// DeleteTopics (key 20), versions 0 to 6.
//
//   - The response is sent when clients no longer see the topics. A topic of the same name can be created at once.
//   - v5 adds messages, and v6 can name a topic by its id.
//   - delete.topic.enable=false rejects all with TOPIC_DELETION_DISABLED, up to v2 with INVALID_REQUEST.
//   - Deleting needs DELETE on the topic or the cluster. A client that may describe a topic learns that it is missing,
//     or the name behind its id.

func (a *Admin) handleDeleteTopics(ctx context.Context, req api.Request, r *kmsg.DeleteTopicsRequest) kmsg.Response {
	wanted := r.Topics
	if r.Version < 6 {
		wanted = make([]kmsg.DeleteTopicsRequestTopic, len(r.TopicNames))
		for i := range wanted {
			wanted[i].Topic = &r.TopicNames[i]
		}
	}
	quota := &mutationQuota{quotas: a.quotas, req: req, strict: r.Version >= 5}
	d := deleteRequest{
		admin: a, req: req, quota: quota, resp: kmsg.NewPtrDeleteTopicsResponse(),
		position: map[*replica.Topic]int{}, rejected: map[deleteKey]bool{},
	}
	if !a.policy.Delete {
		d.rejectAll(wanted, r.Version)
		return d.resp
	}
	names := api.Duplicates(wanted, nameOf)
	ids := api.Duplicates(wanted, func(t *kmsg.DeleteTopicsRequestTopic) [16]byte { return t.TopicID })
	for i := range wanted {
		t := &wanted[i]
		switch {
		case t.Topic != nil && t.TopicID != [16]byte{}:
			d.respond(t, kafkaerr.New(kerr.InvalidRequest, "You may not specify both topic name and topic id."))
		case t.Topic == nil && t.TopicID == [16]byte{}:
			d.respond(t, kafkaerr.New(kerr.InvalidRequest, "Neither topic name nor id were specified."))
		case t.Topic != nil && names[*t.Topic]:
			d.rejectOnce(t, kafkaerr.New(kerr.InvalidRequest, "Duplicate topic name."))
		case t.Topic == nil && ids[t.TopicID]:
			d.rejectOnce(t, kafkaerr.New(kerr.InvalidRequest, "Duplicate topic id."))
		default:
			d.add(t)
		}
	}
	d.run(ctx)
	d.resp.ThrottleMillis = quota.millis()
	return d.resp
}

func nameOf(t *kmsg.DeleteTopicsRequestTopic) string {
	if t.Topic == nil {
		return ""
	}
	return *t.Topic
}

// deleteRequest collects the topics and results of one request.
type deleteRequest struct {
	admin    *Admin
	req      api.Request
	quota    *mutationQuota
	resp     *kmsg.DeleteTopicsResponse
	topics   []*replica.Topic
	position map[*replica.Topic]int // of each topic's result; not keyed by id, which a topic may lack
	rejected map[deleteKey]bool
}

// deleteKey is what a request names a topic by.
type deleteKey struct {
	name string
	id   [16]byte
}

// add looks up a topic and puts it on the list, with a result that run may turn into an error.
func (d *deleteRequest) add(in *kmsg.DeleteTopicsRequestTopic) {
	find := d.findByID
	if in.Topic != nil {
		find = d.findByName
	}
	t, err := find(in)
	if err != nil {
		d.respond(in, err)
		return
	}
	if err := d.req.CheckTopicOrCluster(api.Delete, t.Name); err != nil {
		d.respond(&kmsg.DeleteTopicsRequestTopic{Topic: &t.Name, TopicID: in.TopicID}, err)
		return
	}
	if at, ok := d.position[t]; ok {
		err := kafkaerr.New(kerr.InvalidRequest, "The provided topic name maps to an ID that was already supplied.")
		d.resp.Topics[at].ErrorCode, d.resp.Topics[at].ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		d.topics = slices.DeleteFunc(d.topics, func(other *replica.Topic) bool { return other == t })
		return
	}
	if err := d.quota.take(len(t.Partitions())); err != nil {
		d.respond(in, err)
		return
	}
	d.position[t] = len(d.resp.Topics)
	d.topics = append(d.topics, t)
	d.respond(&kmsg.DeleteTopicsRequestTopic{Topic: &t.Name, TopicID: t.ID}, nil)
}

// findByName returns a topic that the sender may know of.
func (d *deleteRequest) findByName(in *kmsg.DeleteTopicsRequestTopic) (*replica.Topic, error) {
	if topic := api.Topic(*in.Topic); d.hidden(topic) {
		if err := cmp.Or(d.req.Check(api.Delete, topic), d.req.Check(api.Describe, topic)); err != nil {
			return nil, err
		}
	}
	if t := d.admin.catalog.ByName(*in.Topic); t != nil {
		return t, nil
	}
	return nil, kafkaerr.UnknownTopic()
}

// findByID returns a topic whose name the sender may know.
func (d *deleteRequest) findByID(in *kmsg.DeleteTopicsRequestTopic) (*replica.Topic, error) {
	t := d.admin.catalog.ByID(in.TopicID)
	switch {
	case t == nil:
		return nil, kafkaerr.New(kerr.UnknownTopicID, "This server does not host this topic ID.")
	case d.hidden(api.Topic(t.Name)):
		return t, d.req.CheckTopicID(api.Delete, t.Name, t.ID)
	}
	return t, nil
}

func (d *deleteRequest) hidden(topic api.Resource) bool {
	return !d.req.May(api.Describe, topic) && !d.req.May(api.Delete, api.Cluster())
}

// run deletes what is on the list.
func (d *deleteRequest) run(ctx context.Context) {
	d.keepNeeded()
	d.keepInternal()
	if len(d.topics) == 0 {
		return
	}
	err := d.admin.delete(ctx, d.topics, d.req.Sender())
	for _, t := range d.topics {
		out := &d.resp.Topics[d.position[t]]
		out.ErrorCode, out.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	}
}

func (d *deleteRequest) respond(in *kmsg.DeleteTopicsRequestTopic, err error) {
	out := kmsg.NewDeleteTopicsResponseTopic()
	out.Topic, out.TopicID = in.Topic, in.TopicID
	out.ErrorCode, out.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	d.resp.Topics = append(d.resp.Topics, out)
}

// rejectOnce adds one result for a topic that the request names several times.
func (d *deleteRequest) rejectOnce(in *kmsg.DeleteTopicsRequestTopic, err error) {
	k := deleteKey{nameOf(in), in.TopicID}
	if !d.rejected[k] {
		d.rejected[k] = true
		d.respond(in, err)
	}
}

func (d *deleteRequest) rejectAll(wanted []kmsg.DeleteTopicsRequestTopic, version int16) {
	kind := kerr.TopicDeletionDisabled
	if version < 3 {
		kind = kerr.InvalidRequest
	}
	for i := range wanted {
		d.respond(&wanted[i], kafkaerr.New(kind, "Topic deletion is disabled."))
	}
}
