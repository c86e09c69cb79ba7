package clientconfig

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/cmd/gregor/internal/keystore"
)

func (f file) tlsConfig() (*tls.Config, error) {
	c := &tls.Config{}
	for _, step := range []func(*tls.Config) error{f.setRoots, f.setIdentity, f.setHostCheck, f.setVersions} {
		if err := step(c); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// setRoots leaves the system's certificate authorities in force only if the file has no trust store.
func (f file) setRoots(c *tls.Config) error {
	store, err := f.store("ssl.truststore", "ssl.truststore.certificates")
	if store != nil {
		c.RootCAs = store.Pool()
	}
	return err
}

func (f file) setIdentity(c *tls.Config) error {
	store, err := f.store("ssl.keystore", "ssl.keystore.key", "ssl.keystore.certificate.chain")
	if store == nil {
		return err
	}
	identity, err := store.Identity(cmp.Or(f.get("ssl.key.password"), f.get("ssl.keystore.password")))
	if errors.Is(err, keystore.ErrKeyPassword) {
		return f.errorf("ssl.key.password", "missing or wrong: %w", err)
	}
	if err != nil {
		return f.errorf(cmp.Or(f.get("ssl.keystore.location"), "ssl.keystore.key"), "%w", err)
	}
	c.Certificates = []tls.Certificate{identity}
	return nil
}

// store reads the store whose settings begin with prefix, from its file or from the PEM in inlineKeys. It returns nil
// if there is neither.
func (f file) store(prefix string, inlineKeys ...string) (*keystore.Store, error) {
	var inline string
	for _, key := range inlineKeys {
		inline += f.get(key)
	}
	path, password := f.get(prefix+".location"), f.get(prefix+".password")
	switch {
	case !slices.Contains([]string{"", "JKS", "PKCS12", "PEM"}, strings.ToUpper(f.get(prefix+".type"))):
		return nil, f.errorf(prefix+".type", "must be JKS, PKCS12 or PEM")
	case path != "" && inline != "":
		return nil, f.errorf(prefix+".location", "cannot be combined with %s; remove one",
			strings.Join(inlineKeys, " or "))
	case inline != "":
		store, err := keystore.Parse([]byte(inline), "")
		if err != nil {
			return nil, f.errorf(strings.Join(inlineKeys, " and "), "%w", err)
		}
		return store, nil
	case path == "" && password != "":
		return nil, f.errorf(prefix+".password", "there is no store to open; set %s.location", prefix)
	case path == "":
		return nil, nil
	case strings.Contains(path, "-----BEGIN"): // the error of opening it would print the key
		return nil, f.errorf(prefix+".location", "must be a path; PEM text belongs in %s", inlineKeys[0])
	}
	store, err := keystore.ReadFile(path, password)
	if errors.Is(err, keystore.ErrStorePassword) {
		return nil, f.errorf(prefix+".password", "cannot open %s: %w", path, err)
	}
	if err != nil {
		return nil, f.errorf(prefix+".location", "%w", err)
	}
	return store, nil
}

// setHostCheck turns off the check of the host name if the file asks for that. The chain is verified all the same.
func (f file) setHostCheck(c *tls.Config) error {
	const key = "ssl.endpoint.identification.algorithm"
	if _, set := f.Values[key]; !set || strings.EqualFold(f.get(key), "https") {
		return nil
	}
	if f.get(key) != "" {
		return f.errorf(key, "must be https, or empty to accept any host name in a trusted certificate")
	}
	c.InsecureSkipVerify = true
	addCheck(c, func(state tls.ConnectionState) error {
		options := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
		for _, certificate := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(certificate)
		}
		if _, err := state.PeerCertificates[0].Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	})
	return nil
}

// setVersions allows the TLS versions that ssl.protocol, ssl.enabled.protocols and ssl.cipher.suites all allow.
func (f file) setVersions(c *tls.Config) error {
	names := map[uint16]string{tls.VersionTLS12: "TLSv1.2", tls.VersionTLS13: "TLSv1.3"}
	versions := []uint16{tls.VersionTLS12, tls.VersionTLS13}
	switch strings.ToUpper(f.get("ssl.protocol")) {
	case "", "SSL", "TLS", "TLSV1.3":
	case "TLSV1.2":
		versions = versions[:1]
	default:
		return f.errorf("ssl.protocol", "must be TLSv1.2 or TLSv1.3")
	}
	if enabled := f.list("ssl.enabled.protocols"); len(enabled) > 0 {
		versions = slices.DeleteFunc(versions, func(v uint16) bool { return !slices.Contains(enabled, names[v]) })
	}
	if len(versions) == 0 {
		return f.errorf("ssl.enabled.protocols", "must include TLSv1.2 or TLSv1.3, up to the version of ssl.protocol")
	}
	if suites := f.list("ssl.cipher.suites"); len(suites) > 0 {
		usable := restrictSuites(c, suites)
		versions = slices.DeleteFunc(versions, func(v uint16) bool { return !slices.Contains(usable, v) })
	}
	if len(versions) == 0 {
		return f.errorf("ssl.cipher.suites",
			"none is supported with the enabled TLS versions; add an AES-GCM suite of TLS 1.3 or with ECDHE")
	}
	c.MinVersion, c.MaxVersion = slices.Min(versions), slices.Max(versions)
	return nil
}

// restrictSuites limits c to the named cipher suites and returns the TLS versions that they work with.
func restrictSuites(c *tls.Config, names []string) (versions []uint16) {
	for _, suite := range tls.CipherSuites() {
		if slices.Contains(names, suite.Name) {
			c.CipherSuites = append(c.CipherSuites, suite.ID)
			versions = append(versions, suite.SupportedVersions...)
		}
	}
	// crypto/tls always offers every suite of TLS 1.3, so the broker's choice has to be checked.
	addCheck(c, func(state tls.ConnectionState) error {
		if !slices.Contains(c.CipherSuites, state.CipherSuite) {
			return fmt.Errorf("tls: the broker chose %s; add it to ssl.cipher.suites",
				tls.CipherSuiteName(state.CipherSuite))
		}
		return nil
	})
	return versions
}

// addCheck makes every handshake pass check as well as the checks added before.
func addCheck(c *tls.Config, check func(tls.ConnectionState) error) {
	earlier := c.VerifyConnection
	c.VerifyConnection = check
	if earlier != nil {
		c.VerifyConnection = func(state tls.ConnectionState) error { return cmp.Or(earlier(state), check(state)) }
	}
}
