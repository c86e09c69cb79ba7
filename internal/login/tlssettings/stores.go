package tlssettings

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/login/keystore"
)

// Lookup returns the value of a key such as ssl.keystore.location, or its default.
type Lookup func(key string) config.Setting

// The prefixes of the keys of the two stores.
const (
	KeyStore   = "ssl.keystore"
	TrustStore = "ssl.truststore"
)

// DefaultTrustStore is the prefix of the store that verifies servers if no other is set. It is Java's
// javax.net.ssl.trustStore. Unlike in Java it never verifies clients, since it usually has public authorities too.
const DefaultTrustStore = "gregor.ssl.default.truststore"

// Trust is the content of a trust store. It is zero if there is none.
type Trust struct {
	Pool        *x509.CertPool
	Authorities []*x509.Certificate // those in Pool, which cannot list them
	Source      config.Setting      // holds or names the store
}

// Trust reads the trust store. The warning names the certificates that it ignores.
func (get Lookup) Trust(peer keystore.Peer) (trust Trust, warning string, err error) {
	source := get(TrustStore + ".location")
	if peer == keystore.Clients && lacksAuthority(source.Value) {
		return Trust{}, "", nil // nobody has said that all the certificates of the broker's issuer may log in
	}
	store, err := get.Store(TrustStore, TrustStore+".certificates")
	if source.Value == "" {
		source = get(TrustStore + ".certificates")
	}
	if fallback := get(DefaultTrustStore + ".location"); store == nil && err == nil && peer == keystore.Servers &&
		fallback.Value != "" {
		source = fallback
		store, err = readStore(DefaultTrustStore, fallback, get(DefaultTrustStore+".password"))
	}
	if store == nil {
		return Trust{}, "", err
	}
	trust = Trust{Authorities: store.Trusted(), Source: source}
	if trust.Pool, warning, err = store.Trust(peer); err != nil {
		return Trust{}, "", source.Errorf("%v", err)
	}
	if warning != "" {
		warning = "the trust store " + Describe(source) + " " + warning
	}
	return trust, warning, nil
}

// Identity returns the private key with its chain, or nil if there is no key store. The warning names unused entries.
func (get Lookup) Identity() (_ *tls.Certificate, warning string, err error) {
	store, err := get.Store(KeyStore, KeyStore+".key", KeyStore+".certificate.chain")
	if store == nil {
		return nil, "", err
	}
	password, source := get("ssl.key.password"), get.KeySource()
	identity, warning, err := store.Identity(cmp.Or(password.Value, get(KeyStore+".password").Value))
	switch {
	case errors.Is(err, keystore.ErrKeyPassword):
		return nil, "", password.Errorf("missing or wrong: %v; set the password of the key in %s", err, Describe(source))
	case err != nil:
		return nil, "", source.Errorf("%v", err)
	case warning != "":
		warning = "the key store " + Describe(source) + " " + warning
	}
	return &identity, warning, nil
}

// KeySource returns the setting that holds or names the private key.
func (get Lookup) KeySource() config.Setting {
	if inline := get(KeyStore + ".key"); inline.Value != "" {
		return inline
	}
	return get(KeyStore + ".location")
}

// Describe names a store in a message: by its path, or by the key that has it inline.
func Describe(source config.Setting) string {
	if strings.HasSuffix(source.Key, ".location") {
		return source.Value
	}
	return source.Key
}

// Store reads the store whose keys begin with prefix, from its file or from the PEM text in inlineKeys. It returns nil
// if there is neither.
func (get Lookup) Store(prefix string, inlineKeys ...string) (*keystore.Store, error) {
	kind, path, password := get(prefix+".type"), get(prefix+".location"), get(prefix+".password")
	var inline config.Setting
	var text string
	for _, key := range inlineKeys {
		if s := get(key); s.Value != "" {
			inline, text = cmp.Or(inline, s), text+s.Value
		}
	}
	switch {
	case !slices.Contains([]string{"", "JKS", "PKCS12", "PEM"}, strings.ToUpper(kind.Value)):
		return nil, kind.Errorf("must be JKS, PKCS12 or PEM; convert the store with keytool -importkeystore")
	case path.Value != "" && text != "":
		return nil, path.Errorf("cannot be combined with %s; remove one", inline.Key)
	case text != "":
		store, err := keystore.Parse([]byte(text), "")
		if err != nil {
			return nil, inline.Errorf("%v (in %s)", err, strings.Join(inlineKeys, " and "))
		}
		return store, nil
	case path.Value == "" && password.Value != "":
		return nil, password.Errorf("there is no store to open; set %s", path.Key)
	case path.Value == "":
		return nil, nil
	case strings.Contains(path.Value, "-----BEGIN"):
		path.Value = "[hidden]"
		return nil, path.Errorf("must be a path; PEM text belongs in %s", inlineKeys[0])
	}
	return readStore(prefix, path, password)
}

// StoreFiles returns the files of the store at path, which may be a directory with a Kubernetes TLS Secret. That has no
// file with both the key and the certificates, and need not have the authority.
func StoreFiles(prefix, path string) []string {
	switch {
	case prefix == KeyStore && isDir(path):
		return []string{filepath.Join(path, "tls.key"), filepath.Join(path, "tls.crt")}
	case prefix == TrustStore && lacksAuthority(path):
		return []string{filepath.Join(path, "tls.crt")}
	case prefix == TrustStore && isDir(path):
		return []string{filepath.Join(path, "ca.crt")}
	}
	return []string{path}
}

// lacksAuthority reports whether path is a TLS Secret whose ca.crt is missing or empty.
func lacksAuthority(path string) bool {
	if !isDir(path) {
		return false
	}
	if _, err := os.Stat(filepath.Join(path, "tls.crt")); err != nil {
		return false
	}
	info, err := os.Stat(filepath.Join(path, "ca.crt"))
	return errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// Files returns the paths of the key store, the trust stores, and the further stores with these prefixes.
func (get Lookup) Files(more ...string) (paths []string) {
	for _, prefix := range append([]string{KeyStore, TrustStore, DefaultTrustStore}, more...) {
		if path := get(prefix + ".location").Value; path != "" {
			paths = append(paths, StoreFiles(prefix, path)...)
		}
	}
	return paths
}

func readStore(prefix string, path, password config.Setting) (*keystore.Store, error) {
	files := StoreFiles(prefix, path.Value)
	store, err := keystore.ReadFiles(files, password.Value)
	switch {
	case len(files) > 1 && errors.Is(err, fs.ErrNotExist):
		return nil, path.Errorf("is a directory, and must then have tls.key and tls.crt: %v", err)
	case errors.Is(err, keystore.ErrStorePassword):
		return nil, password.Errorf("cannot open %s: %v", path.Value, err)
	case err != nil:
		return nil, FileError(path, err)
	}
	return store, nil
}

// FileError explains why the file that a setting names cannot be used.
func FileError(path config.Setting, err error) error {
	if errors.As(err, new(*fs.PathError)) {
		return path.Errorf("%v; name a file that this process may read", err)
	}
	return path.Errorf("%v", err)
}
