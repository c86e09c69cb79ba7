package passwordencoder

import (
	"cmp"

	"gregor/internal/config"
)

// ParametersOf returns the parameters with which a broker encrypts.
func ParametersOf(s *config.Server) Parameters {
	get := func(key string) config.Setting { return s.Lookup("", "", key) }
	return Parameters{
		KeyFactory: cmp.Or(get("password.encoder.keyfactory.algorithm").Value, "PBKDF2WithHmacSHA512"),
		Cipher:     get("password.encoder.cipher.algorithm").Value,
		KeyBits:    int(get("password.encoder.key.length").Int()),
		Iterations: int(get("password.encoder.iterations").Int()),
	}
}
