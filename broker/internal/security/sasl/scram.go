package sasl

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/sasl/tokens"
)

// maxSCRAMMessage bounds what a connection makes the broker keep between the two steps. Real messages have 200 bytes.
const maxSCRAMMessage = 8 << 10

// Tokens finds delegation tokens.
type Tokens interface {
	// Credential returns what a login with a token that has not expired is checked against.
	Credential(id string, m scram.Mechanism) (tokens.Credential, error)
}

// scramExchange is a login with SCRAM (RFC 5802), without channel binding.
type scramExchange struct {
	mechanism scram.Mechanism
	users     *scram.Users
	tokens    Tokens // may be nil
	decoyKey  []byte

	// Set by the first step.
	user       string
	nonce      string
	messages   string // the first message of each side, as they were sent
	credential scram.Credential
	identity   Identity
	refusal    string // the reason why the last step will fail, whatever the proof
}

func (e *scramExchange) Step(token []byte) ([]byte, *Identity, error) {
	switch {
	case len(token) > maxSCRAMMessage:
		return nil, nil, e.fail(fmt.Sprintf("SCRAM message is longer than %d bytes", maxSCRAMMessage))
	case e.nonce == "":
		response, err := e.first(string(token))
		return response, nil, err
	}
	return e.final(string(token))
}

func (e *scramExchange) fail(reason string) error {
	return newError("Authentication failed during authentication due to invalid credentials with SASL mechanism "+
		e.mechanism.String(), e.user, reason)
}

// first answers n,[a=ID],n=USER,r=NONCE[,EXTENSION]...
func (e *scramExchange) first(message string) ([]byte, error) {
	parts := strings.Split(message, ",")
	if len(parts) < 4 {
		return nil, e.fail("malformed first SCRAM message")
	}
	if parts[0] != "n" {
		return nil, e.fail("the client asks for channel binding, which is not supported")
	}
	user, hasUser := attributeName(parts[2], "n=")
	nonce, hasNonce := strings.CutPrefix(parts[3], "r=")
	if !hasUser || !hasNonce || nonce == "" {
		return nil, e.fail("malformed first SCRAM message")
	}
	e.user = user
	if id, ok := attributeName(parts[1], "a="); parts[1] != "" && (!ok || id != user) {
		return nil, newError(messageImpersonation, user, reasonImpersonation)
	}
	e.findCredential(slices.ContainsFunc(parts[4:], func(extension string) bool {
		return strings.EqualFold(extension, "tokenauth=true")
	}))
	e.nonce = nonce + rand.Text()
	response := fmt.Sprintf("r=%s,s=%s,i=%d",
		e.nonce, base64.StdEncoding.EncodeToString(e.credential.Salt), e.credential.Iterations)
	e.messages = strings.Join(parts[2:], ",") + "," + response
	return []byte(response), nil
}

// findCredential falls back to a decoy, so that an unknown user takes the same steps as a wrong password.
func (e *scramExchange) findCredential(isToken bool) {
	key := e.decoyKey
	if isToken { // or else only an unknown user would have the same salt with and without tokenauth
		key = slices.Concat(key, []byte("tokenauth"))
	}
	decoy := e.users.Decoy(key, e.user, e.mechanism) // also for a known user, who would else be answered sooner
	e.identity = Identity{Name: e.user, Token: isToken}
	switch {
	case !isToken:
		e.credential, e.identity.Login = e.users.Login(e.user, e.mechanism)
		if e.identity.Login == nil {
			e.refusal = reasonUnknownUser + ", or no credential for " + e.mechanism.String()
		}
	case e.tokens == nil:
		e.refusal = "delegation tokens are disabled"
	default:
		c, err := e.tokens.Credential(e.user, e.mechanism)
		e.credential, e.identity = c.SCRAM, Identity{Name: c.Owner, Token: true, Expires: c.Expires, Login: c.Login}
		if err != nil {
			e.refusal = err.Error()
		}
	}
	if e.refusal != "" {
		e.credential = decoy
	}
}

// final answers c=HEADER,r=NONCE[,EXTENSION]...,p=PROOF
func (e *scramExchange) final(message string) ([]byte, *Identity, error) {
	signed, encodedProof, _ := strings.Cut(message, ",p=")
	proof, err := base64.StdEncoding.DecodeString(encodedProof)
	parts := strings.SplitN(signed, ",", 3)
	if err != nil || len(parts) < 2 || !strings.HasPrefix(parts[0], "c=") {
		return nil, nil, e.fail("malformed final SCRAM message")
	}
	// Older versions of librdkafka put their own nonce in front once more.
	if nonce, ok := strings.CutPrefix(parts[1], "r="); !ok || !strings.HasSuffix(nonce, e.nonce) {
		return nil, nil, e.fail("the final SCRAM message has another nonce")
	}
	signature, ok := e.mechanism.Verify(e.credential, e.messages+","+signed, proof)
	switch {
	case e.refusal != "":
		return nil, nil, e.fail(e.refusal)
	case !ok:
		return nil, nil, e.fail(reasonWrongPassword)
	}
	return base64.StdEncoding.AppendEncode([]byte("v="), signature), &e.identity, nil
}

// attributeName returns the name in an attribute such as n=alice, in which =2C stands for a comma and =3D for "=".
func attributeName(attribute, prefix string) (name string, ok bool) {
	name, ok = strings.CutPrefix(attribute, prefix)
	if !ok || name == "" || strings.Count(name, "=") != strings.Count(name, "=2C")+strings.Count(name, "=3D") {
		return "", false
	}
	return strings.ReplaceAll(strings.ReplaceAll(name, "=2C", ","), "=3D", "="), true
}
