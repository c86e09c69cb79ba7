package keystore

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"slices"
	"unicode/utf16"

	"github.com/zmap/rc2"
)

// This file turns the password of a PKCS #12 file into keys, and hands them to the MAC or cipher that the file names.

const (
	oidSHA1AndTripleDES = "1.2.840.113549.1.12.1.3"
	oidSHA1AndRC2Long   = "1.2.840.113549.1.12.1.5"
	oidSHA1AndRC2Short  = "1.2.840.113549.1.12.1.6"

	oidPBKDF2 = "1.2.840.113549.1.5.12"
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidPBMAC1 = "1.2.840.113549.1.5.14"

	oidAES128 = "2.16.840.1.101.3.4.1.2"
	oidAES192 = "2.16.840.1.101.3.4.1.22"
	oidAES256 = "2.16.840.1.101.3.4.1.42"
)

// maxIterations is Java's limit. It keeps a damaged count from holding up the start for hours.
const maxIterations = 5_000_000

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
}

// encodings returns the forms in which a writer may have used a password. Some end an empty one with a zero like any
// other, and some do not.
func encodings(password string) []secret {
	var wide []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		wide = binary.BigEndian.AppendUint16(wide, unit)
	}
	if password == "" {
		return []secret{{utf16: wide}, {}}
	}
	return []secret{{password, wide}}
}

// stretching is the salt and the iteration count of a key derivation.
type stretching struct {
	Salt       []byte
	Iterations int
}

func (s stretching) check() error {
	if s.Iterations < 1 || s.Iterations > maxIterations {
		return fmt.Errorf("its iteration count %d is not between 1 and %d", s.Iterations, maxIterations)
	}
	return nil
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
	}
	return nil, unsupported(algorithm)
}

func unsupported(algorithm pkix.AlgorithmIdentifier) error {
	return fmt.Errorf("the algorithm %v is not supported", algorithm.Algorithm)
}

// verifyMAC returns ErrStorePassword if macData does not fit the message and the password.
func verifyMAC(macData, message []byte, password string) error {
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
	for _, s := range encodings(password) {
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
		if err = errors.Join(err, with.check()); err != nil {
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

// decrypt returns the ASN.1 value in data, or ErrStorePassword if the password does not lead to one.
func decrypt(algorithm pkix.AlgorithmIdentifier, data []byte, password string) ([]byte, error) {
	for _, s := range encodings(password) {
		block, iv, err := s.newCipher(algorithm)
		if err != nil {
			return nil, err
		}
		if len(iv) != block.BlockSize() || len(data) == 0 || len(data)%len(iv) != 0 {
			return nil, errors.New("its encrypted data has an impossible length")
		}
		plain := make([]byte, len(data))
		cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
		last := plain[len(plain)-1:]
		plain, padded := bytes.CutSuffix(plain, bytes.Repeat(last, int(last[0])))
		// One wrong password in 256 gives valid padding, so the padding alone proves nothing.
		var value asn1.RawValue
		if padded && last[0] > 0 && unmarshal(plain, &value) == nil &&
			value.Tag == asn1.TagSequence && len(value.FullBytes) == len(plain) {
			return plain, nil
		}
	}
	return nil, ErrStorePassword
}

func (s secret) newCipher(algorithm pkix.AlgorithmIdentifier) (block cipher.Block, iv []byte, err error) {
	newBlock, keySize := rc2.NewCipher, 0
	switch algorithm.Algorithm.String() {
	case oidPBES2:
		return s.newAES(algorithm.Parameters.FullBytes)
	case oidSHA1AndTripleDES:
		newBlock, keySize = des.NewTripleDESCipher, 24
	case oidSHA1AndRC2Long:
		keySize = 16
	case oidSHA1AndRC2Short:
		keySize = 5
	default:
		return nil, nil, unsupported(algorithm)
	}
	var with stretching
	if err := unmarshal(algorithm.Parameters.FullBytes, &with); err != nil {
		return nil, nil, err
	}
	if err := with.check(); err != nil {
		return nil, nil, err
	}
	block, err = newBlock(s.deriveKey(sha1.New, with, forCipher, keySize))
	return block, s.deriveKey(sha1.New, with, forIV, des.BlockSize), err
}

func (s secret) newAES(parameters []byte) (block cipher.Block, iv []byte, err error) {
	var params scheme
	if err := unmarshal(parameters, &params); err != nil {
		return nil, nil, err
	}
	keySize := map[string]int{oidAES128: 16, oidAES192: 24, oidAES256: 32}[params.Algorithm.Algorithm.String()]
	if keySize == 0 {
		return nil, nil, unsupported(params.Algorithm)
	}
	key, err := s.pbkdf2(params.Derivation, keySize)
	if err != nil {
		return nil, nil, err
	}
	block, err = aes.NewCipher(key)
	return block, params.Algorithm.Parameters.Bytes, err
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
	if err = errors.Join(err, stretching{params.Salt, params.Iterations}.check()); err != nil {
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
		digest := slices.Concat(toBlocks([]byte{purpose}), input)
		for range with.Iterations {
			h.Reset()
			h.Write(digest)
			digest = h.Sum(digest[:0])
		}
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
