package scram

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"strconv"
	"strings"

	"gregor/internal/protocol/scramsalt"
)

// Mechanism is a variant of SCRAM, numbered as in Kafka's protocol.
type Mechanism int8

// The mechanisms.
const (
	SHA256 Mechanism = 1
	SHA512 Mechanism = 2
)

// The iteration counts that a new credential may have, as in Kafka.
const MinIterations, MaxIterations = 4096, 16384

// Mechanisms returns all mechanisms.
func Mechanisms() []Mechanism { return []Mechanism{SHA256, SHA512} }

// Named returns the mechanism with a name such as SCRAM-SHA-256.
func Named(name string) (Mechanism, bool) {
	for _, m := range Mechanisms() {
		if m.String() == name {
			return m, true
		}
	}
	return 0, false
}

// Valid reports whether m is one of the mechanisms.
func (m Mechanism) Valid() bool { return m == SHA256 || m == SHA512 }

// String returns the name of the mechanism, which is also the key of its credential in a user's configuration.
func (m Mechanism) String() string {
	switch m {
	case SHA256:
		return "SCRAM-SHA-256"
	case SHA512:
		return "SCRAM-SHA-512"
	}
	return "UNKNOWN"
}

func (m Mechanism) newHash() hash.Hash {
	if m == SHA256 {
		return sha256.New()
	}
	return sha512.New()
}

func (m Mechanism) digest(data []byte) []byte {
	h := m.newHash()
	h.Write(data)
	return h.Sum(nil)
}

func (m Mechanism) sign(key []byte, text string) []byte {
	h := hmac.New(m.newHash, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// Credential is what a server keeps of a password. Neither the password nor a client's proof can be derived from it.
type Credential struct {
	Salt, StoredKey, ServerKey []byte
	Iterations                 int32
}

// replaces reports whether c is known to be of another password than old. With an unrelated salt it may be of the same
// one, which operators set again routinely. origin is that of Users.Origin.
func (c Credential) replaces(old Credential, origin []byte) bool {
	if bytes.Equal(c.Salt, old.Salt) {
		return c.Iterations == old.Iterations && !bytes.Equal(c.StoredKey, old.StoredKey)
	}
	return scramsalt.Replaces(c.Salt, old.Salt) || scramsalt.Replaces(c.Salt, origin)
}

// Derive returns the credential of a password. Like Kafka, it does not normalize the password.
func (m Mechanism) Derive(password string, salt []byte, iterations int32) (Credential, error) {
	salted, err := m.Salted(password, salt, iterations)
	if err != nil {
		return Credential{}, err
	}
	return m.FromSalted(salted, salt, iterations), nil
}

// Salted returns a password salted and hashed, as AlterUserScramCredentials carries it.
func (m Mechanism) Salted(password string, salt []byte, iterations int32) ([]byte, error) {
	return pbkdf2.Key(m.newHash, password, salt, int(iterations), m.newHash().Size())
}

// FromSalted returns the credential of a password that the client has already salted and hashed.
func (m Mechanism) FromSalted(salted, salt []byte, iterations int32) Credential {
	return Credential{
		Salt:       salt,
		StoredKey:  m.digest(m.sign(salted, "Client Key")),
		ServerKey:  m.sign(salted, "Server Key"),
		Iterations: iterations,
	}
}

// Verify checks a client's proof over the messages of a login. If it is right, Verify returns the server's signature.
func (m Mechanism) Verify(c Credential, messages string, proof []byte) (signature []byte, ok bool) {
	clientKey := m.sign(c.StoredKey, messages)
	if len(proof) != len(clientKey) {
		return nil, false
	}
	subtle.XORBytes(clientKey, clientKey, proof)
	if !hmac.Equal(m.digest(clientKey), c.StoredKey) {
		return nil, false
	}
	return m.sign(c.ServerKey, messages), true
}

// NewSalt returns a random salt that looks like those of Kafka's tools.
func NewSalt() []byte { return scramsalt.New() }

// Encode returns the credential as Kafka stores it.
func (c Credential) Encode() string {
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("salt=%s,stored_key=%s,server_key=%s,iterations=%d",
		b64(c.Salt), b64(c.StoredKey), b64(c.ServerKey), c.Iterations)
}

var errMalformed = errors.New("credential does not have the form salt=...,stored_key=...,server_key=...,iterations=N")

// Decode reads what Encode returns. Its error does not repeat the text.
func Decode(text string) (Credential, error) {
	fields := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(part), "=")
		fields[name] = value
	}
	salt, err1 := base64.StdEncoding.DecodeString(fields["salt"])
	storedKey, err2 := base64.StdEncoding.DecodeString(fields["stored_key"])
	serverKey, err3 := base64.StdEncoding.DecodeString(fields["server_key"])
	iterations, err4 := strconv.ParseInt(fields["iterations"], 10, 32)
	if errors.Join(err1, err2, err3, err4) != nil || len(storedKey) == 0 || len(serverKey) == 0 {
		return Credential{}, errMalformed
	}
	return Credential{Salt: salt, StoredKey: storedKey, ServerKey: serverKey, Iterations: int32(iterations)}, nil
}
