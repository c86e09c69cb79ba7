package scramsalt

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"math/big"
)

const (
	// bits is the entropy of a salt, as in Kafka.
	bits = 130
	// SeedBytes is how many bytes FromSeed needs.
	SeedBytes = (bits + 7) / 8
)

// New returns a random salt.
func New() []byte {
	seed := make([]byte, SeedBytes)
	rand.Read(seed)
	return FromSeed(seed)
}

// FromSeed returns the salt for SeedBytes random bytes, in digits and lower-case letters.
func FromSeed(seed []byte) []byte {
	n := new(big.Int).SetBytes(seed)
	return n.Rsh(n, 8*SeedBytes-bits).Append(nil, 36)
}

// Apply returns a password as AlterUserScramCredentials carries it. Mechanism 1 is SCRAM-SHA-256, and 2 is
// SCRAM-SHA-512.
func Apply(mechanism int8, password string, salt []byte, iterations int) ([]byte, error) {
	if mechanism == 1 {
		return pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	}
	return pbkdf2.Key(sha512.New, password, salt, iterations, sha512.Size)
}
