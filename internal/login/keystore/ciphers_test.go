package keystore

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testkit/certtest"
)

// opensslFiles has one throwaway identity as OpenSSL encrypts it. Each block names its command in a header.
const opensslFiles = "testdata/openssl.pem"

func TestAlgorithmsOfOpenSSL(t *testing.T) {
	if *record {
		recordOpenSSL(t)
	}
	text, err := os.ReadFile(opensslFiles)
	check(t, err)
	certificate, rest := pem.Decode(text)
	var tested int
	for block, rest := pem.Decode(rest); block != nil; block, rest = pem.Decode(rest) {
		data, wrong := string(block.Bytes), ErrStorePassword
		if block.Type != "PKCS12" {
			data, wrong = string(pem.EncodeToMemory(certificate))+string(pem.EncodeToMemory(block)), ErrKeyPassword
		}
		if _, err := open(data, keyPassword, keyPassword); err != nil {
			t.Errorf("%v: %v", block.Headers, err)
		}
		if _, err := open(data, "wrong", "wrong"); !errors.Is(err, wrong) {
			t.Errorf("%v with a wrong password: got %v", block.Headers, err)
		}
		tested++
	}
	if tested != len(opensslCommands()) {
		t.Errorf("%s has %d blocks; run the test with -record", opensslFiles, tested)
	}
}

func opensslCommands() (commands []string) {
	for _, name := range strings.Fields("MD5-DES MD5-RC2-64 SHA1-DES SHA1-RC2-64 SHA1-RC4-128 SHA1-RC4-40 SHA1-3DES " +
		"SHA1-2DES SHA1-RC2-128 SHA1-RC2-40") {
		commands = append(commands, "pkcs8 -v1 PBE-"+name)
	}
	return append(commands,
		"pkcs8 -v2 des", "pkcs8 -v2 des3 -v2prf hmacWithSHA1", "pkcs8 -v2 aes192 -v2prf hmacWithSHA512",
		"pkcs8 -scrypt -scrypt_N 16",
		"pkcs12 -macalg md5 -keypbe PBE-MD5-DES -certpbe PBE-SHA1-RC4-128", "pkcs12 -macalg sha512-224 -certpbe des-ede3-cbc",
		"pkcs12 -macalg sha3-256")
}

func recordOpenSSL(t *testing.T) {
	id, path := certtest.NewAuthority(t, "test"), filepath.Join(t.TempDir(), "identity.pem")
	check(t, os.WriteFile(path, []byte(id.KeyStore()), 0o600))
	text := []byte(id.CertificatePEM)
	for _, command := range opensslCommands() {
		label, more := "ENCRYPTED PRIVATE KEY", " -topk8 -outform DER"
		if strings.HasPrefix(command, "pkcs12") {
			label, more = "PKCS12", " -export"
		}
		args := strings.Fields(command + more + " -iter 3 -provider legacy -provider default -passout pass:" + keyPassword)
		der, err := exec.Command("openssl", append(args, "-in", path)...).Output()
		check(t, err)
		block := &pem.Block{Type: label, Headers: map[string]string{"Command": command}, Bytes: der}
		text = append(text, pem.EncodeToMemory(block)...)
	}
	check(t, os.WriteFile(opensslFiles, text, 0o644))
}

func TestWorkIsLimited(t *testing.T) {
	algorithm := func(id asn1.ObjectIdentifier, parameters any) pkix.AlgorithmIdentifier {
		der, err := asn1.Marshal(parameters)
		check(t, err)
		return pkix.AlgorithmIdentifier{Algorithm: id, Parameters: asn1.RawValue{FullBytes: der}}
	}
	pkcs5 := func(n int) asn1.ObjectIdentifier { return asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 5, n} }
	pbes2 := func(derivation pkix.AlgorithmIdentifier) pkix.AlgorithmIdentifier {
		aes := algorithm(asn1.ObjectIdentifier{2, 16, 840, 1, 101, 3, 4, 1, 2}, make([]byte, 16))
		return algorithm(pkcs5(13), scheme{derivation, aes})
	}
	scrypt := func(n, r, p int) pkix.AlgorithmIdentifier {
		return pbes2(algorithm(asn1.ObjectIdentifier{1, 3, 6, 1, 4, 1, 11591, 4, 11}, []any{[]byte("salt"), n, r, p}))
	}
	endless := stretching{[]byte("the salt"), 1 << 40}
	for i, c := range []struct {
		algorithm pkix.AlgorithmIdentifier
		spent     int
		want      string
	}{
		{algorithm(pkcs5(3), endless), 0, "iteration count"},
		{pbes2(algorithm(pkcs5(12), endless)), 0, "iteration count"},
		{scrypt(1<<30, 8, 1), 0, "64 MiB"},
		{scrypt(2, 0, 1), 0, "invalid"},
		{scrypt(1<<14, 8, 1<<14), 0, "iteration count"},
		{algorithm(pkcs5(3), stretching{endless.Salt, 2}), maxWork - 1, "too many iterations"},
	} {
		if _, err := decrypt(c.algorithm, make([]byte, 16), keyPassword, &work{c.spent}); err == nil ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("case %d: got %v, want %q", i, err, c.want)
		}
	}
}
