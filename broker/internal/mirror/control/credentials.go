package control

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/meta"
)

// This file has both ends of the question with which a link reads the credentials of another gregor.

const credentialsQuestion = relay.Question[credentialsRequest, credentials]("mirror.credentials")

type credentialsRequest struct {
	Known string `json:"known,omitempty"` // the digest of an earlier answer
}

type credentials struct {
	Digest string `json:"digest"`
	// Users has the result of joinCredentials by name. It is left out if the digest is the known one.
	Users     map[string]string `json:"users,omitempty"`
	HasTokens bool              `json:"has_tokens,omitempty"`
}

const tokensStay = "the source's delegation tokens are not copied, because they depend on its secret; create new ones here"

// joinCredentials returns the SCRAM keys of a user's node, one line for each mechanism. They are copied as a whole, so
// that a source cannot add a second password to a user here.
func joinCredentials(keys configsync.Keys) (text string) {
	for _, m := range scram.Mechanisms() {
		if value := keys[m.String()]; value != "" {
			text += m.String() + " " + value + "\n"
		}
	}
	return text
}

// splitCredentials undoes joinCredentials, and leaves out what is not valid.
func splitCredentials(text string) configsync.Keys {
	const maxBytes = 2048
	keys := configsync.Keys{}
	for line := range strings.SplitSeq(text, "\n") {
		mechanism, value, _ := strings.Cut(line, " ")
		c, err := scram.Decode(value)
		if err == nil && len(value) <= maxBytes && c.Iterations >= scram.MinIterations && c.Iterations <= scram.MaxIterations {
			keys[mechanism] = value
		}
	}
	return keys
}

func (c *Config) localUsers() map[string]string {
	users := map[string]string{}
	for path, keys := range c.Entities.Applied() {
		name, isUser := scram.UserAt(path)
		if text := joinCredentials(keys); isUser && text != "" {
			users[name] = text
		}
	}
	return users
}

// revealCredentials needs the right with which its sender could replace every password anyway.
func (m *Manager) revealCredentials(ctx context.Context, req api.Request, r credentialsRequest) (credentials, error) {
	if m.ACLs == nil {
		return credentials{}, kafkaerr.New(kerr.SecurityDisabled, "credentials are revealed only with an authorizer")
	}
	if err := req.Check(api.Alter, api.Cluster()); err != nil {
		return credentials{}, err
	}
	tokens, err := m.Tree.Children(ctx, "/delegation_token/tokens")
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return credentials{}, err
	}
	users := m.localUsers()
	encoded, err := json.Marshal(users)
	answer := credentials{Digest: fmt.Sprintf("%x", sha256.Sum256(encoded)), HasTokens: len(tokens) > 0}
	if answer.Digest != r.Known {
		answer.Users = users
		m.Audit.Changed("SCRAM credentials read for a mirror", req.Sender(), "users", len(users))
	}
	return answer, err
}

// readCredentials takes the users from known if they have not changed.
func readCredentials(ctx context.Context, source *remote.Client, known credentials) (credentials, error) {
	answer, err := remote.Ask(ctx, source, credentialsQuestion, credentialsRequest{known.Digest}, "ALTER on the cluster")
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return known, errors.New("the source has no authorizer, so it reveals its credentials to nobody; set " +
			"authorizer.class.name there, or use --credentials=false")
	case errors.Is(err, peers.ErrUnsupported):
		return known, errors.New("the source runs Apache Kafka or an older gregor, which reveals no credentials; use " +
			"--credentials=false, and create the users here")
	case err != nil:
		return known, err
	case answer.Digest == known.Digest:
		answer.Users = known.Users
	case len(answer.Users) > maxEntries:
		return known, fmt.Errorf("the source has %d users, and a link copies at most %d; use --credentials=false",
			len(answer.Users), maxEntries)
	}
	return answer, nil
}

func (p *plan) checkCredentials(ctx context.Context) error {
	if !p.next.Credentials {
		return nil
	}
	if !strings.HasSuffix(p.next.Protocol, "SSL") {
		p.warn("the users' credentials travel from the source without TLS; use security.protocol=SASL_SSL")
	}
	answer, err := readCredentials(ctx, p.source, credentials{})
	p.users = answer.Users
	if answer.HasTokens {
		p.warn(tokensStay)
	}
	return err
}
