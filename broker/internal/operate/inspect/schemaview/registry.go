package schemaview

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/registry"
	"gregor/internal/protocol/registryapi"
	"gregor/internal/schema/schemaclient"
)

// askCache returns the broker's parsed schemas. Only a broker with a registry answers it.
const askCache = relay.Question[struct{}, *schemaclient.Cache]("schemas.cache")

// Register is called on a broker whose registry is on.
func Register(r *relay.Registry) {
	cache := schemaclient.NewCache()
	relay.AnswerLocally(r, askCache, func(context.Context, api.Request, struct{}) (*schemaclient.Cache, error) {
		return cache, nil
	})
}

// Enabled reports whether this broker's registry is on.
func Enabled(ctx context.Context, c relay.Caller) bool { return cacheOf(ctx, c) != nil }

func cacheOf(ctx context.Context, c relay.Caller) *schemaclient.Cache {
	cache, _ := relay.Ask(ctx, c, c.Cluster().Self, askCache, struct{}{})
	return cache
}

func clientOf(c relay.Caller) schemaclient.Client { return schemaclient.Over(registry.Transport(c)) }

// NewResolver returns a resolver with the user's rights, or nil if the registry is off. It remembers what the user may
// read, so it must not outlive the request.
func NewResolver(ctx context.Context, c relay.Caller) *schemaclient.Resolver {
	if cache := cacheOf(ctx, c); cache != nil {
		return schemaclient.NewResolver(clientOf(c), cache)
	}
	return nil
}

// NewEncoder returns an encoder for the schemas that a user has chosen.
func NewEncoder(
	ctx context.Context, c relay.Caller, topic string, choice schemaclient.Choice,
) (schemaclient.Encoder, error) {
	resolver := NewResolver(ctx, c)
	if resolver == nil {
		return schemaclient.Encoder{}, kafkaerr.New(kerr.InvalidRequest,
			"the schema registry is off; set gregor.registry.listener, or name no schema")
	}
	encoder, err := resolver.Encoder(ctx, topic, choice)
	return encoder, kafkaError(err)
}

// UsualSchemas returns those of the subjects TOPIC-key and TOPIC-value that exist, as a suggestion for a form.
func UsualSchemas(ctx context.Context, c relay.Caller, topic string) schemaclient.Choice {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	existing := func(part schemaclient.Part) string {
		if _, err := clientOf(c).SubjectVersions(ctx, part.Subject(topic)); err != nil {
			return ""
		}
		return part.Subject(topic)
	}
	return schemaclient.Choice{Key: existing(schemaclient.Key), Value: existing(schemaclient.Value)}
}

// MayBeDecodedKey reports whether text, which is not empty, may be the JSON of a topic's key that has a schema. A key that
// is an object need not have the usual subject.
func MayBeDecodedKey(ctx context.Context, c relay.Caller, topic string, text []byte) bool {
	return Enabled(ctx, c) && (text[0] == '{' || HasKeySubject(ctx, c, topic))
}

// HasKeySubject reports whether the registry has the subject TOPIC-key, or is too slow to tell.
func HasKeySubject(ctx context.Context, c relay.Caller, topic string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := clientOf(c).SubjectVersions(ctx, schemaclient.Key.Subject(topic))
	return err == nil || ctx.Err() != nil
}

// MessageOf returns the name of the Protobuf message of a key or a value, or "" if it has another format.
func MessageOf(ctx context.Context, c relay.Caller, f schemaclient.Field) (string, error) {
	resolver := NewResolver(ctx, c)
	if resolver == nil {
		return "", kafkaerr.New(kerr.InvalidRequest, "the schema registry is off; set gregor.registry.listener")
	}
	return resolver.MessageOf(ctx, f)
}

// kafkaError gives an error of the registry the code from which the console derives a status.
func kafkaError(err error) error {
	const forbidden, notFound, tooManyRequests, serverError = 403, 404, 429, 500
	if err = schemaclient.Plain(err); err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	code := kerr.InvalidRequest
	switch refusal, refused := errors.AsType[*schemaclient.Refusal](err); {
	case !refused && kafkaerr.Of(err) != kerr.UnknownServerError:
		return err
	case !refused:
	case refusal.Status == forbidden:
		code = kerr.TopicAuthorizationFailed
	case refusal.Status == notFound, refusal.Code == registryapi.CodeOff:
		code = kerr.ResourceNotFound
	case refusal.Status == tooManyRequests:
		code = kerr.ThrottlingQuotaExceeded
	case refusal.Status >= serverError:
		code = kerr.CoordinatorNotAvailable
	}
	return kafkaerr.New(code, "%v", err)
}
