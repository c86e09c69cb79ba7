package broker

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/config"
	"gregor/broker/internal/api"
	"gregor/broker/telemetry"
)

// settingsParts are the parts of a Broker that read, change and apply settings.
type settingsParts struct {
	clientMetrics clientMetrics
	telemetry     clientTelemetry
	groupConfigs  groupConfigs
	// dynamic is conf with what was reloaded or changed at run time, nil before the start; see settings.
	dynamic atomic.Pointer[config.Server]
	// finalized are the levels of features.
	finalized atomic.Pointer[finalized]
	listeners listeners
}

func (b *Broker) newSettings() {
	b.telemetry.Clients = telemetry.New()
}

func (b *Broker) startSettings(ctx context.Context) {
	b.router.Add([]api.Route{
		{Key: kmsg.SASLHandshake, MaxVersion: 1, Handle: api.Respond(handleSASLHandshake)},
		{Key: kmsg.DescribeACLs, MaxVersion: 3, Handle: api.Respond(b.handleDescribeACLs)},
		{Key: kmsg.CreateACLs, MaxVersion: 3, Handle: api.Respond(b.handleCreateACLs)},
		{Key: kmsg.DeleteACLs, MaxVersion: 3, Handle: api.Respond(b.handleDeleteACLs)},
		{Key: kmsg.DescribeConfigs, MaxVersion: 4, Handle: api.Respond(b.handleDescribeConfigs)},
		{Key: kmsg.AlterConfigs, MaxVersion: 2, Handle: api.Respond(b.handleAlterConfigs)},
		{Key: kmsg.SASLAuthenticate, MaxVersion: 2, Handle: api.Respond(handleSASLAuthenticate)},
		{Key: kmsg.CreateDelegationToken, MaxVersion: 3, Handle: api.Respond(b.handleCreateToken)},
		{Key: kmsg.RenewDelegationToken, MaxVersion: 2, Handle: api.Respond(b.handleRenewToken)},
		{Key: kmsg.ExpireDelegationToken, MaxVersion: 2, Handle: api.Respond(b.handleExpireToken)},
		{Key: kmsg.DescribeDelegationToken, MaxVersion: 3, Handle: api.Respond(b.handleDescribeTokens)},
		{Key: kmsg.IncrementalAlterConfigs, MaxVersion: 1, Handle: api.Respond(b.handleIncrementalAlterConfigs)},
		{Key: kmsg.DescribeClientQuotas, MaxVersion: 1, Handle: api.Respond(b.handleDescribeClientQuotas)},
		{Key: kmsg.AlterClientQuotas, MaxVersion: 1, Handle: api.Respond(b.handleAlterClientQuotas)},
		{Key: kmsg.DescribeUserSCRAMCredentials, MaxVersion: 0, Handle: api.Respond(b.handleDescribeScram)},
		{Key: kmsg.AlterUserSCRAMCredentials, MaxVersion: 0, Handle: api.Respond(b.handleAlterScram)},
		{Key: kmsg.UpdateFeatures, MaxVersion: 2, Handle: api.Respond(b.handleUpdateFeatures)},
		{Key: kmsg.GetTelemetrySubscriptions, MaxVersion: 0, Handle: api.Respond(b.handleGetTelemetry)},
		{Key: kmsg.PushTelemetry, MaxVersion: 0, Handle: api.Respond(b.handlePushTelemetry)},
		{Key: kmsg.ListConfigResources, MaxVersion: 1, Handle: api.Respond(b.handleListConfigResources)},
	}...)
}
