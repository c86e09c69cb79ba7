package configapi

import (
	"context"
	"log/slog"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/server/loglevel"
)

// Handlers serves the requests. All fields must be set.
type Handlers struct {
	NodeID   int32
	Cluster  *cluster.Cache
	Settings *dynconfig.Manager
	Catalog  *replica.Catalog
	// AlterTopic edits, stores and applies the overrides of a topic.
	AlterTopic    func(ctx context.Context, req api.Request, name string, validateOnly bool, edit configsync.Edit) error
	Groups        *configsync.Resources // KIP-848, KIP-932, KIP-1071; a group need not exist to have keys
	ClientMetrics *configsync.Resources
	Levels        *loglevel.Levels
	Logger        *slog.Logger
	// AwaitNoted returns when a restore of the metadata can no longer undo the changes so far unnoticed.
	AwaitNoted func(context.Context)
	// BackupScope returns the scope that the backup has, or "" while that is not known.
	BackupScope func() string
	// DefaultReplaceAfter is in force unless gregor.auto.replace.after.ms is set. 0 is off.
	DefaultReplaceAfter time.Duration
}

// Routes returns the routes of the requests.
func (h *Handlers) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.DescribeConfigs, MaxVersion: 4, Handle: api.Respond(h.handleDescribe)},
		{Key: kmsg.AlterConfigs, MaxVersion: 2, Handle: api.Respond(h.handleAlter)},
		{Key: kmsg.IncrementalAlterConfigs, MaxVersion: 1, Handle: api.Respond(h.handleIncrementalAlter)},
		{Key: kmsg.ListConfigResources, MaxVersion: 1, Handle: api.Respond(h.handleList)},
	}
}

// resource identifies what has a configuration.
type resource struct {
	kind kmsg.ConfigResourceType
	name string
}

// authorize checks the right to perform op on the configuration. Unknown types of resources count as the cluster's.
func (res resource) authorize(req api.Request, op kmsg.ACLOperation) error {
	switch res.kind {
	case kmsg.ConfigResourceTypeTopic:
		return req.Check(op, api.Topic(res.name))
	case kmsg.ConfigResourceTypeGroupConfig:
		return req.Check(op, api.Group(res.name))
	}
	return req.Check(op, api.Cluster())
}

func duplicateResource() error {
	return kafkaerr.New(kerr.InvalidRequest, "Each resource must appear at most once.")
}

func (h *Handlers) topic(name string) (*replica.Topic, error) {
	if t := h.Catalog.ByName(name); t != nil {
		return t, nil
	}
	if err := controller.CheckName(name); err != nil {
		return nil, err
	}
	return nil, kafkaerr.New(kerr.UnknownTopicOrPartition, "") // clients have a message for this code
}

// checkNodeID checks that the name of a resource is this broker's id. Kafka words the errors differently in each
// request: noun is what it calls the id, and mismatch is a format for the expected id and the name.
func (h *Handlers) checkNodeID(name, noun, mismatch string) error {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return kafkaerr.New(kerr.InvalidRequest, "%s must be an integer, but it is: %s", noun, name)
	}
	if int32(id) != h.NodeID {
		return kafkaerr.New(kerr.InvalidRequest, mismatch, h.NodeID, name)
	}
	return nil
}
