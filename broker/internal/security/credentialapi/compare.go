package credentialapi

import (
	"context"
	"crypto/hmac"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/protocol"
)

// AnswerComparisons answers protocol.CompareCredentials.
func AnswerComparisons(r *relay.Registry, users *scram.Users) {
	relay.Answer(r, protocol.CompareCredentials, func(
		_ context.Context, req api.Request, asked []protocol.Credential,
	) ([]protocol.CredentialMatch, error) {
		if err := req.Check(api.Alter, api.Cluster()); err != nil {
			return nil, err
		}
		matches := make([]protocol.CredentialMatch, len(asked))
		for i, c := range asked {
			mechanism := scram.Mechanism(c.Mechanism)
			if stored, ok := users.Get(c.User, mechanism); ok {
				given := mechanism.FromSalted(c.SaltedPassword, stored.Salt, stored.Iterations)
				matches[i] = protocol.CredentialMatch{
					Salt: stored.Salt, Iterations: stored.Iterations, Matches: hmac.Equal(given.StoredKey, stored.StoredKey),
				}
			} else {
				matches[i].Salt = users.Origin(c.User, mechanism)
			}
		}
		return matches, nil
	})
}
