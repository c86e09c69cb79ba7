package logoffsets

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/records/workspace"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/wire"
)

// Handler serves the requests of this package.
type Handler struct {
	catalog     *replica.Catalog
	dirs        *logdir.Set
	startsMoved func(*replica.Topic)
	logger      *slog.Logger
	// Workspace, if set, bounds the memory of searches by time, each of which reads and decompresses a batch.
	Workspace *workspace.Pool
	// Settings returns the settings in effect.
	Settings func() *config.Server
	// BeforeDelete is called before DeleteRecords moves the log start of a partition. It is required.
	BeforeDelete func(*replica.Partition)
	// KeepStart reports whether a new log start would outlast an unclean election, and has it stored if not. It must
	// not block, and is required.
	KeepStart func(p *replica.Partition, start int64) bool
	// MayBeReplaced reports whether this broker may have lost partitions without knowing it. It is required.
	MayBeReplaced func() bool
	// Metadata and OutOfTouch are those of leadcheck.Check. They are required.
	Metadata   meta.Tree
	OutOfTouch func(isr []int32) bool
	// BeforeLookup, if set, is called on the connection's goroutine when a consumer asks the leader for an offset.
	BeforeLookup func(*wire.ConnInfo, *replica.Partition)
}

// New returns a handler for the partitions of catalog. It calls startsMoved, which must not block, when DeleteRecords
// may have left segments of a topic to delete.
func New(catalog *replica.Catalog, dirs *logdir.Set, startsMoved func(*replica.Topic), logger *slog.Logger) *Handler {
	return &Handler{catalog: catalog, dirs: dirs, startsMoved: startsMoved, logger: logger}
}

// Routes returns the routes of the handler.
func (h *Handler) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.ListOffsets, MaxVersion: 11, Handle: h.handleListOffsets},
		{Key: kmsg.DeleteRecords, MaxVersion: 2, Handle: h.handleDeleteRecords},
		{Key: kmsg.OffsetForLeaderEpoch, MaxVersion: 4, Handle: api.Respond(h.handleOffsetForLeaderEpoch)},
		{Key: kmsg.DescribeProducers, MaxVersion: 0, Handle: api.Respond(h.handleDescribeProducers)},
	}
}
