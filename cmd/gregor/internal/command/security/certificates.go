package security

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/command/security/pki"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/cmd/gregor/internal/term/usage"
)

// readIdentity reads a key store with the broker's code, so that both take the same files.
func readIdentity(path string) (pki.Identity, error) {
	if _, err := os.Stat(path); err != nil {
		return pki.Identity{}, err
	}
	c, err := broker.ClientTLS(map[string]string{"ssl.keystore.location": path})
	if err != nil {
		return pki.Identity{}, fmt.Errorf("%s does not hold a key with its certificate (%w); restore it, or use another directory", path, err)
	}
	return pki.FromPair(c.Certificates[0]), nil
}

// readIssued reads a broker's key store, which must come from the authority.
func readIssued(path string, authority pki.Identity) (pki.Identity, error) {
	id, err := readIdentity(path)
	if err == nil && id.Certificate.CheckSignatureFrom(authority.Certificate) != nil {
		err = fmt.Errorf("%s was not issued by the authority in %s; move it away and run gregor security init", path, authorityKeyFile)
	}
	return id, err
}

// createIdentity writes the result of issue to path, unless that exists.
func createIdentity(path string, issue func() (pki.Identity, error)) (created bool, err error) {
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

func (s *setup) authority() (pki.Identity, error) {
	keyPath, path := s.path(authorityKeyFile), s.path(authorityFile)
	if exists(path) && !exists(keyPath) {
		return pki.Identity{}, fmt.Errorf("%s exists without its key; put %s back, or use another directory", path, keyPath)
	}
	created, err := createIdentity(keyPath, func() (pki.Identity, error) { return pki.NewAuthority(time.Now()) })
	if err != nil {
		return pki.Identity{}, err
	}
	s.note(created, keyPath, "the authority's key; only init and renew need it")
	authority, err := readIdentity(keyPath)
	if err != nil {
		return authority, err
	}
	return authority, s.trust(path, authority)
}

// trust writes the authority's certificate. A file that exists must have it, and may have others too.
func (s *setup) trust(path string, authority pki.Identity) error {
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
func (s *setup) certify(n node, authority pki.Identity) error {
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
	created, err := createIdentity(path, func() (pki.Identity, error) { return authority.Issue(name, n.certifiedHosts(), time.Now()) })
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

func describe(id pki.Identity) string {
	return fmt.Sprintf("for %s until %s", strings.Join(id.Hosts(), ", "), id.Certificate.NotAfter.Format(time.DateOnly))
}

func renewCommand(streams terminal.Streams) *cobra.Command {
	return &cobra.Command{
		Use:   "renew DIR",
		Short: "Renew the certificates that init has made",
		Long: `Replaces each broker's key and certificate in DIR with new ones for the same names,
valid for a year. Clients need no change. A running broker takes its new file within
20 seconds; copy it there if the broker is on another machine.`,
		Example: "  gregor security renew secure",
		Args:    usage.Args,
		RunE:    func(_ *cobra.Command, args []string) error { return renew(args[0], streams) },
	}
}

func renew(dir string, streams terminal.Streams) error {
	authority, err := readIdentity(filepath.Join(dir, authorityKeyFile))
	if err != nil {
		return fmt.Errorf("cannot read the authority of gregor security init: %w", err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	paths := []string{filepath.Join(dir, keyStoreFile)}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), brokerDirPrefix) {
			paths = append(paths, filepath.Join(dir, e.Name(), keyStoreFile))
		}
	}
	if paths = slices.DeleteFunc(paths, func(path string) bool { return !exists(path) }); len(paths) == 0 {
		return fmt.Errorf("%s has no %s; make one with gregor security init", dir, keyStoreFile)
	}
	for _, path := range paths {
		id, err := reissue(path, authority)
		if err != nil {
			return err
		}
		if err := terminal.WritePage(streams.Out, func(p *terminal.Page) { p.Row("renewed", path, describe(id)) }); err != nil {
			return err
		}
	}
	return nil
}

func reissue(path string, authority pki.Identity) (pki.Identity, error) {
	old, err := readIssued(path, authority)
	if err != nil {
		return old, err
	}
	id, err := authority.Issue(old.Certificate.Subject.CommonName, old.Hosts(), time.Now())
	if err != nil {
		return id, fmt.Errorf("cannot renew %s: %w", path, err)
	}
	text, err := id.PEM()
	if err != nil {
		return id, err
	}
	return id, replace(path, text)
}
