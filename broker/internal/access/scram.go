package access

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"fmt"
	"hash"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The iteration counts that a credential may have.
const minIterations, maxIterations = 4096, 16384

type scramMechanism struct {
	name string
	hash func() hash.Hash
}

// scramMechanismOf returns the mechanism that has the number n in the protocol.
func scramMechanismOf(n int8) (scramMechanism, bool) {
	switch n {
	case 1:
		return scramMechanism{"SCRAM-SHA-256", sha256.New}, true
	case 2:
		return scramMechanism{"SCRAM-SHA-512", sha512.New}, true
	}
	return scramMechanism{}, false
}

// encode returns a credential as Kafka's ScramCredentialUtils writes it. Neither the password nor a client's proof can
// be derived from it (RFC 5802).
func (m scramMechanism) encode(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) string {
	keyed := func(text string) []byte {
		h := hmac.New(m.hash, u.SaltedPassword)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	stored := m.hash()
	stored.Write(keyed("Client Key"))
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("salt=%s,stored_key=%s,server_key=%s,iterations=%d",
		b64(u.Salt), b64(stored.Sum(nil)), b64(keyed("Server Key")), u.Iterations)
}

// scramIterations returns the iteration count of an encoded credential.
func scramIterations(text string) (int32, bool) {
	for part := range strings.SplitSeq(text, ",") {
		if n, ok := strings.CutPrefix(part, "iterations="); ok {
			v, err := strconv.ParseInt(n, 10, 32)
			return int32(v), err == nil
		}
	}
	return 0, false
}
