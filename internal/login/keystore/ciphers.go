package keystore

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/rc4"
	"crypto/sha1"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"hash"
	"slices"

	"github.com/zmap/rc2"
)

// This file decrypts private keys, and the certificates of PKCS #12. Most of these ciphers are weak. gregor only reads
// them, because Kafka on Java 17 reads no others in PEM.

const (
	// PBES1 (RFC 8018)
	oidMD5AndDES  = "1.2.840.113549.1.5.3"
	oidMD5AndRC2  = "1.2.840.113549.1.5.6"
	oidSHA1AndDES = "1.2.840.113549.1.5.10"
	oidSHA1AndRC2 = "1.2.840.113549.1.5.11"

	// PKCS #12 (RFC 7292, appendix C)
	oidSHA1AndRC4Long   = "1.2.840.113549.1.12.1.1"
	oidSHA1AndRC4Short  = "1.2.840.113549.1.12.1.2"
	oidSHA1AndTripleDES = "1.2.840.113549.1.12.1.3"
	oidSHA1AndTwoKeyDES = "1.2.840.113549.1.12.1.4"
	oidSHA1AndRC2Long   = "1.2.840.113549.1.12.1.5"
	oidSHA1AndRC2Short  = "1.2.840.113549.1.12.1.6"

	// PBES2 and its ciphers
	oidPBES2     = "1.2.840.113549.1.5.13"
	oidDES       = "1.3.14.3.2.7"
	oidTripleDES = "1.2.840.113549.3.7"
	oidAES128    = "2.16.840.1.101.3.4.1.2"
	oidAES192    = "2.16.840.1.101.3.4.1.22"
	oidAES256    = "2.16.840.1.101.3.4.1.42"
)

// cipherKind is a block cipher in CBC mode, or RC4 if newBlock is nil.
type cipherKind struct {
	newBlock func(key []byte) (cipher.Block, error)
	keySize  int
	// pbkdf1 is the hash function of a PBES1 scheme.
	pbkdf1 func() hash.Hash
}

// decrypt returns the ASN.1 value in data, or ErrStorePassword if the password does not lead to one.
func decrypt(algorithm pkix.AlgorithmIdentifier, data []byte, password string, w *work) ([]byte, error) {
	for _, s := range encodings(password, w) {
		derive := s.deriveOld
		if algorithm.Algorithm.String() == oidPBES2 {
			derive = s.derivePBES2
		}
		kind, key, iv, err := derive(algorithm)
		if err != nil {
			return nil, err
		}
		plain, err := kind.decrypt(key, iv, data)
		if err != nil {
			return nil, err
		}
		// One wrong password in 256 gives valid padding, so the padding alone proves nothing.
		if der, rest, err := toDER(plain); err == nil && len(rest) == 0 && der[0] == constructed|asn1.TagSequence {
			return der, nil
		}
	}
	return nil, ErrStorePassword
}

// decrypt returns nil if the padding is wrong.
func (k cipherKind) decrypt(key, iv, data []byte) ([]byte, error) {
	plain := make([]byte, len(data))
	if k.newBlock == nil {
		stream, err := rc4.NewCipher(key)
		if err == nil {
			stream.XORKeyStream(plain, data)
		}
		return plain, err
	}
	block, err := k.newBlock(key)
	if err != nil {
		return nil, err
	}
	if len(iv) != block.BlockSize() || len(data) == 0 || len(data)%len(iv) != 0 {
		return nil, errors.New("its encrypted data has an impossible length")
	}
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	last := plain[len(plain)-1:]
	if plain, padded := bytes.CutSuffix(plain, bytes.Repeat(last, int(last[0]))); padded && last[0] > 0 {
		return plain, nil
	}
	return nil, nil
}

// deriveOld serves the schemes whose identifier names both the derivation and the cipher.
func (s secret) deriveOld(algorithm pkix.AlgorithmIdentifier) (kind cipherKind, key, iv []byte, err error) {
	kind, known := map[string]cipherKind{
		oidMD5AndDES:        {des.NewCipher, 8, md5.New},
		oidMD5AndRC2:        {rc2.NewCipher, 8, md5.New},
		oidSHA1AndDES:       {des.NewCipher, 8, sha1.New},
		oidSHA1AndRC2:       {rc2.NewCipher, 8, sha1.New},
		oidSHA1AndRC4Long:   {nil, 16, nil},
		oidSHA1AndRC4Short:  {nil, 5, nil},
		oidSHA1AndTripleDES: {des.NewTripleDESCipher, 24, nil},
		oidSHA1AndTwoKeyDES: {newTwoKeyDES, 16, nil},
		oidSHA1AndRC2Long:   {rc2.NewCipher, 16, nil},
		oidSHA1AndRC2Short:  {rc2.NewCipher, 5, nil},
	}[algorithm.Algorithm.String()]
	if !known {
		return kind, nil, nil, unsupported(algorithm)
	}
	var with stretching
	if err := unmarshal(algorithm.Parameters.FullBytes, &with); err != nil {
		return kind, nil, nil, err
	}
	if err := s.work.add(with.Iterations); err != nil {
		return kind, nil, nil, err
	}
	if kind.pbkdf1 != nil {
		both := rehash(kind.pbkdf1(), slices.Concat([]byte(s.text), with.Salt), with.Iterations)
		return kind, both[:kind.keySize], both[kind.keySize:][:des.BlockSize], nil
	}
	key = s.deriveKey(sha1.New, with, forCipher, kind.keySize)
	return kind, key, s.deriveKey(sha1.New, with, forIV, des.BlockSize), nil
}

func newTwoKeyDES(key []byte) (cipher.Block, error) {
	return des.NewTripleDESCipher(slices.Concat(key, key[:8]))
}

func (s secret) derivePBES2(algorithm pkix.AlgorithmIdentifier) (kind cipherKind, key, iv []byte, err error) {
	var params scheme
	if err := unmarshal(algorithm.Parameters.FullBytes, &params); err != nil {
		return kind, nil, nil, err
	}
	kind, known := map[string]cipherKind{
		oidDES:       {des.NewCipher, 8, nil},
		oidTripleDES: {des.NewTripleDESCipher, 24, nil},
		oidAES128:    {aes.NewCipher, 16, nil},
		oidAES192:    {aes.NewCipher, 24, nil},
		oidAES256:    {aes.NewCipher, 32, nil},
	}[params.Algorithm.Algorithm.String()]
	if !known {
		return kind, nil, nil, unsupported(params.Algorithm)
	}
	derive := s.pbkdf2
	if params.Derivation.Algorithm.String() == oidScrypt {
		derive = s.scrypt
	}
	key, err = derive(params.Derivation, kind.keySize)
	return kind, key, params.Algorithm.Parameters.Bytes, err
}
