package broker

import (
	"context"
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
)

// ApiVersions (key 18), versions 0 to 5.
//
//   - Only what is built is listed. Produce is listed from 0 because librdkafka takes the codecs it may use from that.
//   - A version that we do not know never comes here: package wire answers it with version 0 and UNSUPPORTED_VERSION.
//   - v3 names the client's software, which must look like a name; v5 may name the cluster and node it wants to talk to.
//   - Features are in package features.

func (b *Broker) handleAPIVersions(_ context.Context, _ api.Request, r *kmsg.ApiVersionsRequest) kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	b.features.Describe(resp, r.Version)
	switch {
	case r.Version >= 3 && !(b.softwareName.MatchString(r.ClientSoftwareName) && b.softwareName.MatchString(r.ClientSoftwareVersion)):
		resp.ErrorCode = kerr.InvalidRequest.Code
	case r.Version >= 5 && (r.ClusterID == nil) != (r.NodeID == -1):
		resp.ErrorCode = kerr.InvalidRequest.Code
	case r.Version >= 5 && r.ClusterID != nil && (*r.ClusterID != b.clusterID || r.NodeID != b.nodeID):
		resp.ErrorCode = rebootstrapRequired
	}
	telemetry := b.clientMetrics.Advertised()
	for _, a := range b.router.Routes() {
		if k := a.Key; !telemetry && (k == kmsg.GetTelemetrySubscriptions || k == kmsg.PushTelemetry) {
			continue
		}
		key := kmsg.NewApiVersionsResponseApiKey()
		key.ApiKey, key.MaxVersion = a.Key.Int16(), a.MaxVersion
		resp.ApiKeys = append(resp.ApiKeys, key)
	}
	return resp
}

// rebootstrapRequired is REBOOTSTRAP_REQUIRED (KIP-1102).
const rebootstrapRequired = 129

// softwareNamePattern is what Kafka accepts as client software name and version (KIP-511).
func softwareNamePattern() *regexp.Regexp {
	return regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)
}
