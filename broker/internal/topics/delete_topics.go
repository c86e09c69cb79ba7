package topics

import (
	"context"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
)

// DeleteTopics (key 20), versions 0 to 6.
//
//   - The response is sent when clients no longer see the topics. Unless other brokers have replicas, a topic of the
//     same name can be created at once.
//   - v5 adds messages, and v6 can name a topic by its id.
//   - delete.topic.enable=false rejects all with TOPIC_DELETION_DISABLED, up to v2 with INVALID_REQUEST.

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
		admin: a, quota: quota, resp: kmsg.NewPtrDeleteTopicsResponse(),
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
	d.run(ctx, req.Sender())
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
	var t *replica.Topic
	if in.Topic != nil {
		if t = d.admin.catalog.ByName(*in.Topic); t == nil {
			d.respond(in, kafkaerr.UnknownTopic())
			return
		}
	} else if t = d.admin.catalog.ByID(in.TopicID); t == nil {
		d.respond(in, kafkaerr.New(kerr.UnknownTopicID, "This server does not host this topic ID."))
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

// run deletes what is on the list.
func (d *deleteRequest) run(ctx context.Context, by slog.Attr) {
	if len(d.topics) == 0 {
		return
	}
	err := d.admin.delete(ctx, d.topics, by)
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
