package question

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	changes "gregor/internal/admin"
	"gregor/internal/protocol"
)

// Compare returns the comparison of passwords for a client with ClientOptions.
func Compare(client *kgo.Client) changes.CompareCredentials {
	return func(ctx context.Context, asked []protocol.Credential) (stored []protocol.CredentialMatch, _ error) {
		body, err := json.Marshal(asked)
		if err != nil {
			return nil, err
		}
		resp, err := send(ctx, client, &protocol.QuestionRequest{Name: string(protocol.CompareCredentials), Body: body})
		if err == nil {
			err = decode(resp, &stored)
		}
		if IsUnknown(err) {
			return nil, nil
		}
		return stored, err
	}
}

// CompareWithin is Compare for a command whose --timeout is for each request.
func CompareWithin(s *admin.Session) changes.CompareCredentials {
	return func(ctx context.Context, asked []protocol.Credential) ([]protocol.CredentialMatch, error) {
		ctx, cancel := s.RenewTimeout(ctx)
		defer cancel()
		return Compare(s.Client)(ctx, asked)
	}
}
