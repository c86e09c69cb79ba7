package security

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/broker"
)

// readIdentity reads a key store with the broker's code, so that both take the same files.
func readIdentity(path string) (Identity, error) {
	if _, err := os.Stat(path); err != nil {
		return Identity{}, err
	}
	c, err := broker.ClientTLS(map[string]string{"ssl.keystore.location": path})
	if err != nil {
		return Identity{}, fmt.Errorf("%s does not hold a key with its certificate (%w); restore it, or use another directory", path, err)
	}
	return IdentityOf(c.Certificates[0]), nil
}

// readIssued reads a broker's key store, which must come from the authority.
func readIssued(path string, authority Identity) (Identity, error) {
	id, err := readIdentity(path)
	if err == nil && id.Certificate.CheckSignatureFrom(authority.Certificate) != nil {
		err = fmt.Errorf("%s was not issued by the authority in %s; move it away and run gregor security init", path, authorityKeyFile)
	}
	return id, err
}

// createIdentity writes the result of issue to path, unless that exists.
func createIdentity(path string, issue func() (Identity, error)) (created bool, err error) {
	if exists(path) {
		return false, nil
	}
	id, err := issue()
	if err != nil {
		return false, fmt.Errorf("cannot make %s: %w", path, err)
	}
	text, err := id.PEM()
	if err != nil {
		return false, err
	}
	return create(path, text, secretMode)
}

func (s *setup) authority() (Identity, error) {
	keyPath, path := s.path(authorityKeyFile), s.path(authorityFile)
	if exists(path) && !exists(keyPath) {
		return Identity{}, fmt.Errorf("%s exists without its key; put %s back, or use another directory", path, keyPath)
	}
	created, err := createIdentity(keyPath, func() (Identity, error) { return newAuthority(time.Now()) })
	if err != nil {
		return Identity{}, err
	}
	s.note(created, keyPath, "the authority's key; only init and renew need it")
	authority, err := readIdentity(keyPath)
	if err != nil {
		return authority, err
	}
	return authority, s.trust(path, authority)
}

// trust writes the authority's certificate. A file that exists must have it, and may have others too.
func (s *setup) trust(path string, authority Identity) error {
	created, err := create(path, authority.CertificatePEM(), publicMode)
	if err != nil {
		return err
	}
	s.note(created, path, "the authority that clients and brokers trust")
	c, err := broker.ClientTLS(map[string]string{"ssl.truststore.location": path})
	if err != nil {
		return fmt.Errorf("%s lacks the authority in %s (%w); move it away and repeat the command", path, authorityKeyFile, err)
	}
	with := c.RootCAs.Clone()
	if with.AddCert(authority.Certificate); with.Equal(c.RootCAs) {
		return nil
	}
	return fmt.Errorf("%s lacks the authority in %s; move it away and repeat the command", path, authorityKeyFile)
}

// certify gives a broker its directory with a key store and the authority's certificate.
func (s *setup) certify(n node, authority Identity) error {
	name, path := "broker", filepath.Join(n.dir, keyStoreFile)
	if n.id >= 0 {
		name = filepath.Base(n.dir)
		if err := os.MkdirAll(n.dir, 0o755); err != nil {
			return err
		}
		if err := s.trust(filepath.Join(n.dir, authorityFile), authority); err != nil {
			return err
		}
	}
	created, err := createIdentity(path, func() (Identity, error) { return authority.Issue(name, n.certifiedHosts(), time.Now()) })
	if err != nil {
		return err
	}
	id, err := readIssued(path, authority)
	if err != nil {
		return err
	}
	for _, host := range n.hosts {
		if !slices.Contains(id.Hosts(), host) {
			return fmt.Errorf("%s exists and is not valid for %s; move it away and repeat the command", path, host)
		}
	}
	s.note(created, path, describe(id))
	return nil
}

func describe(id Identity) string {
	return fmt.Sprintf("for %s until %s", strings.Join(id.Hosts(), ", "), id.Certificate.NotAfter.Format(time.DateOnly))
}
