package produce

import (
	"context"

	"gregor/broker/internal/core/relay"
	"gregor/internal/keyhash"
)

// AskKeySample returns recent keys of the named topic, whatever the caller's rights. Only this broker can ask it.
const AskKeySample = relay.Question[string, *keyhash.Sample]("records.keys")

// SampleKeys returns recent keys of a topic, as far as they can be read. The result must not be modified.
func SampleKeys(ctx context.Context, c relay.Caller, topic string) *keyhash.Sample {
	sample, err := relay.Ask(ctx, c, c.Cluster().Self, AskKeySample, topic)
	if err != nil {
		return &keyhash.Sample{Partial: true}
	}
	return sample
}
