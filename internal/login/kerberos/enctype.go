package kerberos

import (
	"fmt"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/types"
)

// StrongEncTypes returns the supported encryption types in the order of preference. DES, 3DES and RC4 are left out, as
// RFC 6649 and RFC 8429 advise.
func StrongEncTypes() []int32 {
	return []int32{
		etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96,
		etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128,
	}
}

// KeySize returns the bytes in a key of a supported encryption type, or 0. The library's own answer is wrong for
// aes256-cts-hmac-sha384-192.
func KeySize(encType int32) int {
	switch encType {
	case etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA256_128:
		return 16
	case etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192:
		return 32
	}
	return 0
}

// IsStrong reports whether a key has a supported type and the size of that type.
func IsStrong(key types.EncryptionKey) bool {
	return len(key.KeyValue) > 0 && len(key.KeyValue) == KeySize(key.KeyType)
}

// EncTypeName returns the name that klist -e shows.
func EncTypeName(encType int32) string {
	switch encType {
	case etypeID.AES128_CTS_HMAC_SHA1_96:
		return "aes128-cts-hmac-sha1-96"
	case etypeID.AES256_CTS_HMAC_SHA1_96:
		return "aes256-cts-hmac-sha1-96"
	case etypeID.AES128_CTS_HMAC_SHA256_128:
		return "aes128-cts-hmac-sha256-128"
	case etypeID.AES256_CTS_HMAC_SHA384_192:
		return "aes256-cts-hmac-sha384-192"
	case etypeID.DES3_CBC_SHA1_KD:
		return "des3-cbc-sha1"
	case etypeID.RC4_HMAC:
		return "arcfour-hmac"
	}
	return fmt.Sprintf("encryption type %d", encType)
}
