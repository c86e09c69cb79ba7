package broker

import (
	"context"
	"fmt"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/access"
	"gregor/broker/internal/clientmetrics"
	"gregor/broker/internal/configs"
	"gregor/broker/internal/configsync"
	"gregor/broker/internal/features"
	"gregor/broker/internal/listeners"
	"gregor/broker/internal/quotas"
	"gregor/broker/internal/settings"
	"gregor/broker/internal/testhook"
)

// settingsParts are the parts of a Broker that read, change and apply settings.
type settingsParts struct {
	configuration *settings.Manager
	listeners     listenersBridge
	// These exist once the metadata is open.
	features       *features.Levels
	clientMetrics  clientMetricsBridge
	configFollower *configs.Follower
}

func (b *Broker) newSettings() {
	b.listeners.Set = listeners.New(b.conf, b.settings, b.cluster, b.logger)
	b.configuration = settings.New(b.conf, b.listeners.Set, b.logger)
}

// settings returns the configuration in effect. Broker.conf has the static settings as they were at the start.
func (b *Broker) settings() *config.Server { return b.configuration.Current() }

// loadSettings applies what the metadata says about this broker and its clients. It runs before the logs are opened,
// because they depend on dynamic settings.
func (b *Broker) loadSettings(ctx context.Context) error {
	if err := b.configuration.Load(ctx, b.control, b.nodeID); err != nil {
		return fmt.Errorf("reading the broker's configuration: %w", err)
	}
	clientQuotas, err := quotas.Load(ctx, b.control, b.quotas, b.logger)
	if err != nil {
		return err
	}
	groupConfigs, err := configsync.LoadResources(ctx, b.control, controller.Groups, nil, b.logger)
	if err != nil {
		return err
	}
	if b.clientMetrics.Receiver, err = clientmetrics.Load(ctx, b.control, b.conf, b.logger); err != nil {
		return err
	}
	if b.features, err = features.Load(ctx, b.control, b.logger); err != nil {
		return err
	}
	b.configFollower = &configs.Follower{
		Tree:          b.tree,
		Controller:    b.control,
		Logger:        b.logger,
		Now:           b.now,
		Brokers:       b.configuration,
		Topics:        configs.TopicRefresher{Catalog: b.catalog, ByName: b.refreshTopicConfigs},
		Entities:      clientQuotas.Entities,
		Groups:        groupConfigs,
		ClientMetrics: b.clientMetrics.Subscriptions,
	}
	configRequests := &configs.Handlers{
		NodeID:        b.nodeID,
		Settings:      b.configuration,
		Catalog:       b.catalog,
		AlterTopic:    b.alterTopic,
		Groups:        groupConfigs,
		ClientMetrics: b.clientMetrics.Subscriptions,
		Levels:        b.levels,
		Logger:        b.logger,
	}
	b.router.Add(configRequests.Routes()...)
	b.router.Add(clientQuotas.Routes()...)
	b.router.Add(access.Routes(b.control, clientQuotas.Entities, b.logger)...)
	b.router.Add(b.clientMetrics.Routes()...)
	b.router.Add(b.features.Routes()...)
	return nil
}

func (b *Broker) startSettings(ctx context.Context) {
	testhook.Visit(ctx, &b.configuration, &b.listeners.Set, &b.features, &b.clientMetrics.Receiver, &b.configFollower)
	b.configuration.Subscribe(func(s *config.Server) {
		b.quotas.SetAcceptRates(listeners.AcceptRates(s))
		b.server.SetLimits(listeners.Limits(s, b.logger))
		b.dir.SetParallel(b.configuration.RecoveryThreads())
	})
	b.configuration.OnChange(b.replicas.ApplySettings)
	b.configuration.OnChange(b.maintenance.ConfigChanged)
}

func (b *Broker) openListeners(ctx context.Context) error {
	return b.listeners.Open(ctx, b.server, b.control, b.conf.ZooKeeper.Connect != "")
}
