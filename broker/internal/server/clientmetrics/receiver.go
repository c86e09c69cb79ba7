package clientmetrics

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/server/clientmetrics/telemetry"
	"gregor/internal/config"
)

// Receiver holds the subscriptions and what clients have pushed.
type Receiver struct {
	// Subscriptions has the configuration of each subscription.
	Subscriptions *configsync.Resources
	// Clients has the last values of each client.
	Clients *telemetry.Clients

	maxBytes  int32 // telemetry.max.bytes
	logger    *slog.Logger
	inflating sync.Mutex // so that only one push at a time is held decompressed

	mu         sync.Mutex
	parsed     map[string]config.ClientMetrics // the valid subscriptions, by name
	generation uint64                          // grows with each change of parsed
}

// Load reads the subscriptions.
func Load(
	ctx context.Context, control *controller.Controller, conf *config.Server, logger *slog.Logger,
) (*Receiver, error) {
	rc := &Receiver{
		Clients:  telemetry.New(),
		maxBytes: conf.TelemetryMaxBytes,
		logger:   logger,
		parsed:   map[string]config.ClientMetrics{},
	}
	var err error
	rc.Subscriptions, err = configsync.LoadResources(ctx, control, controller.ClientMetrics, rc.accept, logger)
	if err != nil {
		return nil, err
	}
	return rc, nil
}

// Advertised reports whether ApiVersions lists the two APIs. Clients that see them ask for their subscription, and
// librdkafka logs that. They are always served, because a client may have connected while a subscription existed.
func (rc *Receiver) Advertised() bool {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return len(rc.parsed) > 0
}

func (rc *Receiver) accept(name string, keys configsync.Keys) bool {
	parsed, err := config.NewClientMetrics(keys)
	if err != nil {
		rc.logger.Warn("subscription of client metrics is not valid and has no effect",
			"subscription", name, "error", err)
	}
	rc.mu.Lock()
	defer rc.mu.Unlock()
	rc.generation++
	if err != nil || len(keys) == 0 {
		delete(rc.parsed, name)
		return false
	}
	rc.parsed[name] = parsed
	return true
}

func (rc *Receiver) snapshot() (all []config.ClientMetrics, generation uint64) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	return slices.Collect(maps.Values(rc.parsed)), rc.generation
}

// terms returns what the subscriptions ask of the sender of a request.
func (rc *Receiver) terms(req api.Request) telemetry.Terms {
	all, generation := rc.snapshot()
	return telemetry.Terms{Generation: generation, Wanted: func(id telemetry.ID) telemetry.Wanted {
		host, port, _ := net.SplitHostPort(req.Conn.Remote.String())
		attributes := map[string]string{
			config.MatchInstanceID: controller.FormatID(id), config.MatchClientID: req.ClientID,
			config.MatchSoftwareName: req.Conn.SoftwareName, config.MatchSoftwareVersion: req.Conn.SoftwareVersion,
			config.MatchSourceAddress: host, config.MatchSourcePort: port,
		}
		return merge(all, func(name string) string { return attributes[name] })
	}}
}

// merge combines the subscriptions that match a client: the metrics of all, at the shortest interval.
func merge(all []config.ClientMetrics, attribute func(string) string) telemetry.Wanted {
	w := telemetry.Wanted{Interval: telemetry.DefaultInterval}
	for i := range all {
		if s := &all[i]; s.Matches(attribute) {
			w.Metrics = append(w.Metrics, s.Metrics...)
			w.Interval = min(w.Interval, s.Interval)
		}
	}
	slices.Sort(w.Metrics)
	w.Metrics = slices.Compact(w.Metrics)
	if slices.Contains(w.Metrics, "*") {
		// Kafka sends "*", but the protocol defines the empty prefix, and franz-go understands only that.
		w.Metrics = []string{""}
	}
	return w
}
