package discovery

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/server/features"
	"gregor/internal/protocol"
)

// rebootstrapRequired is REBOOTSTRAP_REQUIRED (KIP-1102).
const rebootstrapRequired = 129

// softwareName matches what Kafka accepts as the name and the version of a client's software (KIP-511).
var softwareName = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

// Versions serves ApiVersions. All fields are required.
type Versions struct {
	ClusterID string
	NodeID    int32
	Router    *api.Router
	Features  *features.Levels
	// WantsTelemetry reports whether the telemetry APIs are to be listed.
	WantsTelemetry func() bool
	// TellTime adds the broker's clock to the response for another gregor.
	TellTime func(*kmsg.ApiVersionsResponse)
	// TellStorage does the same for the state of its disks.
	TellStorage func(*kmsg.ApiVersionsResponse)
	Logger      *slog.Logger

	refusals loglimit.Limiter
}

// Routes returns the route of ApiVersions. Package wire answers newer versions itself, with UNSUPPORTED_VERSION.
func (v *Versions) Routes() []api.Route {
	return []api.Route{{Key: kmsg.ApiVersions, MaxVersion: 5, Handle: api.Respond(v.handle)}}
}

// handle lists the versions that Kafka 4 has dropped too. That also matters to new clients: librdkafka infers the
// compression codecs that it may use from the range of Produce.
func (v *Versions) handle(_ context.Context, req api.Request, r *kmsg.ApiVersionsRequest) kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = v.check(r)
	if resp.ErrorCode == rebootstrapRequired && r.ClientSoftwareVersion == protocol.BrokerSoftwareVersion && v.refusals.Allow() {
		v.Logger.Warn("refused a broker that expects another node at this address; if this lasts, check that node's "+
			"advertised.listeners and DNS", "peer", req.Host().Unmap(),
			"expected_cluster", fmt.Sprintf("%.64s", *r.ClusterID), "expected_node", r.NodeID,
			"cluster", v.ClusterID, "node", v.NodeID)
	}
	v.Features.Describe(resp, r.Version)
	telemetry := v.WantsTelemetry()
	routes := v.Router.Routes()
	if r.ClientSoftwareName == protocol.SoftwareName { // other clients may fail on a key that they do not know
		routes = append(routes, v.Router.PrivateRoutes()...)
		v.TellTime(resp)
		v.TellStorage(resp)
		if size := len(protocol.Tagged(&r.UnknownTags, protocol.PaddingTag)); size > 0 {
			resp.UnknownTags.Set(protocol.PaddingTag, make([]byte, min(size, protocol.PaddingSize)))
		}
	}
	for _, route := range routes {
		if !telemetry && (route.Key == kmsg.GetTelemetrySubscriptions || route.Key == kmsg.PushTelemetry) {
			continue
		}
		key := kmsg.NewApiVersionsResponseApiKey()
		key.ApiKey, key.MinVersion, key.MaxVersion = route.Key.Int16(), route.MinVersion, route.MaxVersion
		resp.ApiKeys = append(resp.ApiKeys, key)
	}
	return resp
}

// check validates the client's software, from v3, and the cluster and node that it expects, from v5.
func (v *Versions) check(r *kmsg.ApiVersionsRequest) (errorCode int16) {
	switch {
	case r.Version < 3:
	case !softwareName.MatchString(r.ClientSoftwareName) || !softwareName.MatchString(r.ClientSoftwareVersion):
		return kerr.InvalidRequest.Code
	case r.Version < 5:
	case (r.ClusterID == nil) != (r.NodeID == -1):
		return kerr.InvalidRequest.Code
	case r.ClusterID != nil && (*r.ClusterID != v.ClusterID || r.NodeID != v.NodeID):
		return rebootstrapRequired
	}
	return 0
}
