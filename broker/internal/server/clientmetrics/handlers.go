package clientmetrics

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/server/clientmetrics/telemetry"
	"gregor/log/batch"
)

// GetTelemetrySubscriptions (key 71) and PushTelemetry (key 72), version 0.
//
//   - Clients are asked for cumulative values, because Prometheus wants counters. Kafka asks for deltas.
//   - The codecs are Kafka's: zstd, lz4, gzip, snappy or none.
//   - An early push gets THROTTLING_QUOTA_EXCEEDED. One for an outdated subscription gets UNKNOWN_SUBSCRIPTION_ID, and
//     the client then asks for the new one.

// maxInflatedBytes limits the size of a push after decompression.
const maxInflatedBytes = 16 << 20

// Routes returns the routes of the requests.
func (rc *Receiver) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.GetTelemetrySubscriptions, Handle: api.Respond(rc.handleGetSubscriptions)},
		{Key: kmsg.PushTelemetry, Handle: api.Respond(rc.handlePush)},
	}
}

func (rc *Receiver) handleGetSubscriptions(
	_ context.Context, req api.Request, r *kmsg.GetTelemetrySubscriptionsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrGetTelemetrySubscriptionsResponse()
	id := telemetry.ID(r.ClientInstanceID)
	if id == (telemetry.ID{}) {
		rand.Read(id[:]) //nolint:errcheck // it never fails
	}
	s, err := rc.Clients.Subscribe(id, clientOf(req), rc.terms(req), time.Now())
	if err != nil {
		resp.ErrorCode = errorCode(err)
		return resp
	}
	resp.ClientInstanceID, resp.SubscriptionID = id, s.ID
	resp.AcceptedCompressionTypes = []int8{int8(batch.Zstd), int8(batch.LZ4), int8(batch.Gzip), int8(batch.Snappy)}
	resp.PushIntervalMillis, resp.TelemetryMaxBytes = int32(s.Interval.Milliseconds()), rc.maxBytes
	resp.RequestedMetrics = s.Metrics
	return resp
}

func (rc *Receiver) handlePush(_ context.Context, req api.Request, r *kmsg.PushTelemetryRequest) kmsg.Response {
	resp := kmsg.NewPtrPushTelemetryResponse()
	id := telemetry.ID(r.ClientInstanceID)
	err := rc.Clients.Check(id, clientOf(req), r.SubscriptionID, r.Terminating, rc.terms(req), time.Now())
	if err == nil {
		err = rc.receive(id, r)
	}
	resp.ErrorCode = errorCode(err)
	return resp
}

// receive decodes a push and keeps its values.
func (rc *Receiver) receive(id telemetry.ID, r *kmsg.PushTelemetryRequest) error {
	codec := batch.Codec(r.CompressionType)
	if r.CompressionType < int8(batch.None) || codec > batch.Zstd {
		rc.Clients.AskAgain(id)
		return kerr.UnsupportedCompressionType
	}
	if len(r.Metrics) > int(rc.maxBytes) {
		return kerr.TelemetryTooLarge
	}
	if len(r.Metrics) == 0 {
		return nil
	}
	samples, dropped, err := rc.decode(codec, r.Metrics)
	if err != nil {
		rc.Clients.Unreadable()
		rc.logger.Debug("client sent metrics that cannot be read",
			"client_instance", controller.FormatID(id), "error", err)
		return err
	}
	rc.Clients.Keep(id, samples, dropped)
	return nil
}

func (rc *Receiver) decode(codec batch.Codec, pushed []byte) ([]telemetry.Sample, int, error) {
	rc.inflating.Lock()
	defer rc.inflating.Unlock()
	data, err := batch.Inflate(codec, pushed, maxInflatedBytes)
	if err != nil {
		return nil, 0, err
	}
	return telemetry.Read(data)
}

func errorCode(err error) int16 {
	switch {
	case errors.Is(err, telemetry.ErrTooEarly):
		return kerr.ThrottlingQuotaExceeded.Code
	case errors.Is(err, telemetry.ErrSubscription):
		return kerr.UnknownSubscriptionID.Code
	case errors.Is(err, telemetry.ErrTerminated), errors.Is(err, telemetry.ErrID):
		return kerr.InvalidRequest.Code
	case errors.Is(err, batch.ErrTooLarge):
		return kerr.TelemetryTooLarge.Code
	case errors.Is(err, telemetry.ErrDamaged), errors.Is(err, batch.ErrInvalid):
		return kerr.InvalidRecord.Code
	}
	return kafkaerr.Code(err)
}

func clientOf(req api.Request) telemetry.Client {
	return telemetry.Client{
		ClientID: req.ClientID, SoftwareName: req.Conn.SoftwareName, SoftwareVersion: req.Conn.SoftwareVersion,
	}
}
