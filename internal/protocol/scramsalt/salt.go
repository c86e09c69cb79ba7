package scramsalt

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"math/big"
	"unicode/utf8"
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

// For returns the salt with which to set a password. previous is the salt that the user has, if that is known, and
// same says whether it belongs to the same password.
func For(previous []byte, same bool) []byte {
	switch {
	case len(previous) > 0 && !same:
		return next(previous)
	case len(previous) > 0 && utf8.Valid(previous):
		return previous // the credential stays as it is
	}
	return New()
}

// next returns the salt for a password that replaces another one. A broker cannot compare two passwords with different
// salts, so this is how it learns that the sessions of the previous one must end. The salt looks like any other to a
// client that has not logged in, and Apache Kafka stores it like any other.
func next(previous []byte) []byte {
	sum := sha256.Sum256(append([]byte("gregor replaces the password of "), previous...))
	return FromSeed(sum[:SeedBytes])
}

// Replaces reports whether For has chosen salt for another password than that of previous. A broker that lags reads
// only the last of several changes.
func Replaces(salt, previous []byte) bool {
	const maxUnseenChanges = 16
	for range maxUnseenChanges {
		previous = next(previous)
		if bytes.Equal(salt, previous) {
			return true
		}
	}
	return false
}

// Apply returns a password as AlterUserScramCredentials carries it. Mechanism 1 is SCRAM-SHA-256, and 2 is
// SCRAM-SHA-512.
func Apply(mechanism int8, password string, salt []byte, iterations int) ([]byte, error) {
	if mechanism == 1 {
		return pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	}
	return pbkdf2.Key(sha512.New, password, salt, iterations, sha512.Size)
}
