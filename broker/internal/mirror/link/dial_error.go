package link

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"gregor/broker/internal/core/peers"
	"gregor/internal/meta"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/sockerr"
)

// dialError is an error of package peers, whose advice is for the brokers of one cluster, with advice for a link.
type dialError struct {
	text  string
	cause error
}

func (e dialError) Error() string { return e.text }
func (e dialError) Unwrap() error { return e.cause }

func (s *Source) explain(endpoint meta.Endpoint, err error) error {
	text := err.Error()
	switch refusal, refused := errors.AsType[*peers.AuthenticationError](err); {
	case refused:
		text = fmt.Sprintf("connecting to %s: authentication failed: %v", endpoint, refusal.Cause)
		if refusal.Fix != "" {
			text += "; check the login, the certificates and security.protocol in the source's client.properties"
		}
	case errors.Is(err, io.EOF), errors.Is(err, sockerr.Reset), errors.Is(err, peers.ErrProtocol):
		text += "; check that this port speaks " + s.dialer.Security.Protocol()
	}
	text = s.hideSecrets.Load().Replace(text)
	const maxLength = 1000
	return dialError{strings.ToValidUTF8(text[:min(len(text), maxLength)], ""), err}
}

// secretHider is for a source that quotes the login that it refuses.
func secretHider(s mirrorapi.Source) *strings.Replacer {
	secrets := []string{s.Password}
	if s.OAuth != nil {
		secrets = append(secrets, s.OAuth.ClientSecret)
	}
	if s.AWS != nil {
		secrets = append(secrets, s.AWS.SecretKey, s.AWS.SessionToken)
	}
	var pairs []string
	for _, secret := range secrets {
		if quoted := strconv.Quote(secret); len(secret) > 3 { // the gaps that a shorter one leaves would give it away
			pairs = append(pairs, secret, "[hidden]", quoted[1:len(quoted)-1], "[hidden]")
		}
	}
	return strings.NewReplacer(pairs...)
}
