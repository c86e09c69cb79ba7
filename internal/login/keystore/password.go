package keystore

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"slices"
	"unicode/utf16"

	"golang.org/x/crypto/scrypt"
)

// This file turns a password into keys, and checks the MAC of a PKCS #12 file.

const (
	oidPBKDF2 = "1.2.840.113549.1.5.12"
	oidPBMAC1 = "1.2.840.113549.1.5.14"
	oidScrypt = "1.3.6.1.4.1.11591.4.11"
)

// These limits keep a damaged file from holding up the start for hours.
const (
	maxIterations = 5_000_000 // of one derivation, as in Java
	maxWork       = 5 * maxIterations
	// maxScryptBlocks is 64 MiB in scrypt's blocks of 128 bytes, twice what OpenSSL allows.
	maxScryptBlocks = 1 << 19
)

var errTooMuchWork = errors.New("it asks for too many iterations")

// work counts the iterations for the certificates of one store, or for its keys.
type work struct{ iterations int }

func (w *work) add(iterations int) error {
	if iterations < 1 || iterations > maxIterations {
		return fmt.Errorf("its iteration count %d is not between 1 and %d", iterations, maxIterations)
	}
	if w.iterations += iterations; w.iterations > maxWork {
		return fmt.Errorf("%w, more than %d in all", errTooMuchWork, maxWork)
	}
	return nil
}

// What deriveKey derives (RFC 7292, appendix B.3).
const (
	forCipher = 1
	forIV     = 2
	forMAC    = 3
)

// secret is a password in the two encodings that the algorithms use.
type secret struct {
	text  string
	utf16 []byte
	work  *work
}

// encodings returns the forms in which a writer may have used a password. Some end an empty one with a zero like any
// other, and some do not.
func encodings(password string, w *work) []secret {
	var wide []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		wide = binary.BigEndian.AppendUint16(wide, unit)
	}
	if password == "" {
		return []secret{{"", wide, w}, {"", nil, w}}
	}
	return []secret{{password, wide, w}}
}

// stretching is the salt and the iteration count of a key derivation.
type stretching struct {
	Salt       []byte
	Iterations int
}

// scheme has the parameters of PBES2 and of PBMAC1 (RFC 8018).
type scheme struct{ Derivation, Algorithm pkix.AlgorithmIdentifier }

// hashOf returns the hash function of a digest or an HMAC.
func hashOf(algorithm pkix.AlgorithmIdentifier) (func() hash.Hash, error) {
	const digest, mac = "2.16.840.1.101.3.4.2.", "1.2.840.113549.2."
	switch algorithm.Algorithm.String() {
	case "1.3.14.3.2.26", mac + "7", "": // SHA-1 is the default of PBKDF2
		return sha1.New, nil
	case digest + "4", mac + "8":
		return sha256.New224, nil
	case digest + "1", mac + "9":
		return sha256.New, nil
	case digest + "2", mac + "10":
		return sha512.New384, nil
	case digest + "3", mac + "11":
		return sha512.New, nil
	case digest + "5", mac + "12":
		return sha512.New512_224, nil
	case digest + "6", mac + "13":
		return sha512.New512_256, nil
	case digest + "7", digest + "13":
		return func() hash.Hash { return sha3.New224() }, nil
	case digest + "8", digest + "14":
		return func() hash.Hash { return sha3.New256() }, nil
	case digest + "9", digest + "15":
		return func() hash.Hash { return sha3.New384() }, nil
	case digest + "10", digest + "16":
		return func() hash.Hash { return sha3.New512() }, nil
	case "1.2.840.113549.2.5":
		return md5.New, nil
	}
	return nil, unsupported(algorithm)
}

func unsupported(algorithm pkix.AlgorithmIdentifier) error {
	return fmt.Errorf("the algorithm %v is not supported", algorithm.Algorithm)
}

// verifyMAC returns ErrStorePassword if macData does not fit the message and the password.
func verifyMAC(macData, message []byte, password string, w *work) error {
	var stored struct {
		MAC struct {
			Algorithm pkix.AlgorithmIdentifier
			Digest    []byte
		}
		Salt       []byte
		Iterations int `asn1:"optional,default:1"`
	}
	if err := unmarshal(macData, &stored); err != nil {
		return err
	}
	for _, s := range encodings(password, w) {
		mac, err := s.newMAC(stored.MAC.Algorithm, stretching{stored.Salt, stored.Iterations})
		if err != nil {
			return err
		}
		if mac.Write(message); hmac.Equal(mac.Sum(nil), stored.MAC.Digest) {
			return nil
		}
	}
	return ErrStorePassword
}

func (s secret) newMAC(algorithm pkix.AlgorithmIdentifier, with stretching) (hash.Hash, error) {
	if algorithm.Algorithm.String() != oidPBMAC1 {
		newHash, err := hashOf(algorithm)
		if err = errors.Join(err, s.work.add(with.Iterations)); err != nil {
			return nil, err
		}
		return hmac.New(newHash, s.deriveKey(newHash, with, forMAC, newHash().Size())), nil
	}
	var params scheme
	if err := unmarshal(algorithm.Parameters.FullBytes, &params); err != nil {
		return nil, err
	}
	newHash, err := hashOf(params.Algorithm)
	if err != nil {
		return nil, err
	}
	key, err := s.pbkdf2(params.Derivation, 0)
	return hmac.New(newHash, key), err
}

// pbkdf2 derives a key of the given size, or with 0 of the size that the parameters name.
func (s secret) pbkdf2(derivation pkix.AlgorithmIdentifier, size int) ([]byte, error) {
	if derivation.Algorithm.String() != oidPBKDF2 {
		return nil, unsupported(derivation)
	}
	var params struct {
		Salt       []byte
		Iterations int
		KeySize    int                      `asn1:"optional"`
		Function   pkix.AlgorithmIdentifier `asn1:"optional"`
	}
	if err := unmarshal(derivation.Parameters.FullBytes, &params); err != nil {
		return nil, err
	}
	newHash, err := hashOf(params.Function)
	if err = errors.Join(err, s.work.add(params.Iterations)); err != nil {
		return nil, err
	}
	if size == 0 {
		// A MAC with a short key could be forged without the password.
		if size = params.KeySize; size < sha1.Size || size > sha512.Size {
			return nil, fmt.Errorf("its MAC has a key of %d bytes, not %d to %d", size, sha1.Size, sha512.Size)
		}
	}
	return pbkdf2.Key(newHash, s.text, params.Salt, params.Iterations, size)
}

func (s secret) scrypt(derivation pkix.AlgorithmIdentifier, size int) ([]byte, error) {
	var params struct {
		Salt    []byte
		N, R, P int
	}
	if err := unmarshal(derivation.Parameters.FullBytes, &params); err != nil {
		return nil, err
	}
	if min(params.N, params.R, params.P) < 1 || max(params.N, params.P) > maxScryptBlocks/params.R {
		return nil, fmt.Errorf("its scrypt parameters are invalid or need more than %d MiB", maxScryptBlocks*128>>20)
	}
	if err := s.work.add(params.N * params.R * params.P); err != nil {
		return nil, err
	}
	return scrypt.Key([]byte(s.text), params.Salt, params.N, params.R, params.P, size)
}

// rehash hashes data, and then the digest again and again. It overwrites data.
func rehash(h hash.Hash, data []byte, iterations int) []byte {
	for range iterations {
		h.Reset()
		h.Write(data)
		data = h.Sum(data[:0])
	}
	return data
}

// deriveKey is the key derivation of RFC 7292, appendix B.2, which neither the standard library nor x/crypto exports.
func (s secret) deriveKey(newHash func() hash.Hash, with stretching, purpose byte, size int) (key []byte) {
	h := newHash()
	width := h.BlockSize()
	toBlocks := func(b []byte) []byte { // repeats b up to a multiple of the width
		filled := make([]byte, (len(b)+width-1)/width*width)
		for i := range filled {
			filled[i] = b[i%len(b)]
		}
		return filled
	}
	input := slices.Concat(toBlocks(with.Salt), toBlocks(s.utf16))
	for len(key) < size {
		digest := rehash(h, slices.Concat(toBlocks([]byte{purpose}), input), with.Iterations)
		key = append(key, digest...)
		// Each block of the input is a big-endian number, which grows by the repeated digest plus one.
		addend := toBlocks(digest)
		for block := range slices.Chunk(input, width) {
			carry := 1
			for i := width - 1; i >= 0; i-- {
				carry += int(block[i]) + int(addend[i])
				block[i], carry = byte(carry), carry>>8
			}
		}
	}
	return key[:size]
}
