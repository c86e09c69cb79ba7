package passwordencoder

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// The ciphers, by their names in Java.
const (
	cbc = "AES/CBC/PKCS5Padding"
	gcm = "AES/GCM/NoPadding"
)

const (
	saltSize     = 256 // as in Kafka
	gcmNonceSize = 12
	gcmTagBits   = 128
	// maxIterations keeps a damaged value from stalling the broker.
	maxIterations = 10_000_000
)

// Errors of Decode.
var (
	ErrWrongSecret = errors.New("it was encrypted with another secret")
	errMalformed   = errors.New("the encrypted value is damaged")
)

// Parameters are the settings password.encoder.*. An encoded value carries its own.
type Parameters struct {
	KeyFactory string // such as PBKDF2WithHmacSHA512
	Cipher     string
	KeyBits    int
	Iterations int
}

func (p Parameters) newCipher(secret string, salt []byte) (cipher.Block, error) {
	newHash, ok := map[string]func() hash.Hash{
		"PBKDF2WithHmacSHA1": sha1.New, "PBKDF2WithHmacSHA256": sha256.New,
		"PBKDF2WithHmacSHA384": sha512.New384, "PBKDF2WithHmacSHA512": sha512.New,
	}[p.KeyFactory]
	switch {
	case !ok:
		return nil, fmt.Errorf("the key factory %q is not supported; use PBKDF2WithHmacSHA512", p.KeyFactory)
	case p.Cipher != cbc && p.Cipher != gcm:
		return nil, fmt.Errorf("the cipher %q is not supported; use %s or %s", p.Cipher, cbc, gcm)
	case p.KeyBits != 128 && p.KeyBits != 192 && p.KeyBits != 256:
		return nil, fmt.Errorf("the key length is %d; use 128, 192 or 256", p.KeyBits)
	case p.Iterations < 1 || p.Iterations > maxIterations:
		return nil, fmt.Errorf("%d iterations are not between 1 and %d", p.Iterations, maxIterations)
	}
	key, err := pbkdf2.Key(newHash, secret, salt, p.Iterations, p.KeyBits/8)
	if err != nil {
		return nil, err
	}
	return aes.NewCipher(key)
}

// Encode encrypts a password, and returns it with its parameters as NAME:VALUE,NAME:VALUE...
func (p Parameters) Encode(secret, password string) (string, error) {
	salt := random(saltSize)
	block, err := p.newCipher(secret, salt)
	if err != nil {
		return "", err
	}
	var iv, encrypted []byte
	var tag string
	if p.Cipher == gcm {
		aead, err := cipher.NewGCM(block)
		if err != nil {
			return "", err
		}
		iv, tag = random(gcmNonceSize), fmt.Sprintf(",authenticationTagLength:%d", gcmTagBits)
		encrypted = aead.Seal(nil, iv, []byte(password), nil)
	} else {
		padding := aes.BlockSize - len(password)%aes.BlockSize
		iv, encrypted = random(aes.BlockSize), append([]byte(password), bytes.Repeat([]byte{byte(padding)}, padding)...)
		cipher.NewCBCEncrypter(block, iv).CryptBlocks(encrypted, encrypted)
	}
	b64 := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("keyFactoryAlgorithm:%s,cipherAlgorithm:%s,keyLength:%d,salt:%s,iterations:%d,"+
		"encryptedPassword:%s,passwordLength:%d,initializationVector:%s%s", p.KeyFactory, p.Cipher, p.KeyBits,
		b64(salt), p.Iterations, b64(encrypted), javaLength(password), b64(iv), tag), nil
}

func random(size int) []byte {
	b := make([]byte, size)
	rand.Read(b)
	return b
}

func javaLength(text string) int { return len(utf16.Encode([]rune(text))) }

func fieldsOf(text string) map[string]string {
	fields := map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(pair, ":")
		fields[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	return fields
}

// IsEncoded reports whether a stored value has the form that Encode gives it.
func IsEncoded(text string) bool {
	fields := fieldsOf(text)
	return fields["encryptedPassword"] != "" && fields["cipherAlgorithm"] != ""
}

// Decode decrypts what Encode or Kafka has written.
func Decode(secret, text string) (string, error) {
	fields := fieldsOf(text)
	keyBits, err1 := strconv.Atoi(fields["keyLength"])
	iterations, err2 := strconv.Atoi(fields["iterations"])
	length, err3 := strconv.Atoi(fields["passwordLength"])
	salt, err4 := base64.StdEncoding.DecodeString(fields["salt"])
	iv, err5 := base64.StdEncoding.DecodeString(fields["initializationVector"])
	encrypted, err6 := base64.StdEncoding.DecodeString(fields["encryptedPassword"])
	if errors.Join(err1, err2, err3, err4, err5, err6) != nil {
		return "", errMalformed
	}
	p := Parameters{fields["keyFactoryAlgorithm"], fields["cipherAlgorithm"], keyBits, iterations}
	block, err := p.newCipher(secret, salt)
	if err != nil {
		return "", err
	}
	decrypt := decryptCBC
	if p.Cipher == gcm {
		decrypt = decryptGCM
	}
	password, err := decrypt(block, iv, encrypted)
	if err != nil {
		return "", err
	}
	if !utf8.Valid(password) || javaLength(string(password)) != length { // CBC has no other check
		return "", ErrWrongSecret
	}
	return string(password), nil
}

func decryptGCM(block cipher.Block, nonce, encrypted []byte) ([]byte, error) {
	aead, err := cipher.NewGCMWithNonceSize(block, len(nonce))
	if err != nil {
		return nil, errMalformed
	}
	password, err := aead.Open(nil, nonce, encrypted, nil)
	if err != nil {
		return nil, ErrWrongSecret
	}
	return password, nil
}

func decryptCBC(block cipher.Block, iv, data []byte) ([]byte, error) {
	if len(iv) != aes.BlockSize || len(data) == 0 || len(data)%aes.BlockSize != 0 {
		return nil, errMalformed
	}
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(data, data)
	padding := data[len(data)-1]
	password, padded := bytes.CutSuffix(data, bytes.Repeat([]byte{padding}, int(padding)))
	if !padded || padding == 0 || padding > aes.BlockSize {
		return nil, ErrWrongSecret
	}
	return password, nil
}
