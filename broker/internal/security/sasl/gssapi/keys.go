package gssapi

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/messages"

	"gregor/broker/internal/core/filewatch"
	"gregor/internal/login/kerberos"
)

// maxTriedKeys limits the work that a client can cause without a valid ticket.
const maxTriedKeys = 8

// Keys are the keys of a service in one version of a keytab.
type Keys struct {
	path    string
	service Service
	keytab  *kerberos.Keytab
	version filewatch.Versions
}

// Service says for which principals of a keytab tickets are accepted.
type Service struct {
	// Principal is the only one, unless it is nil, as with principal="*".
	Principal *kerberos.Principal
	// Name, if set, is the first component that the principals of "*" must have.
	Name string
}

// OpenKeys reads a keytab, which must have a key of the service.
func OpenKeys(path string, service Service) (*Keys, error) {
	version := filewatch.Stat(path)
	keytab, err := kerberos.ReadKeytab(path)
	if err != nil {
		return nil, err
	}
	if err := service.check(keytab); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &Keys{path: path, service: service, keytab: keytab, version: version}, nil
}

func (s Service) principals(keytab *kerberos.Keytab) []kerberos.Principal {
	if s.Principal != nil {
		return []kerberos.Principal{*s.Principal}
	}
	return slices.DeleteFunc(slices.Clone(keytab.Principals()), func(p kerberos.Principal) bool {
		return s.Name != "" && !strings.EqualFold(p.Components[0], s.Name)
	})
}

func (s Service) check(keytab *kerberos.Keytab) error {
	err := fmt.Errorf("the keytab has no key of the service %s, only of %s; correct sasl.kerberos.service.name or the keytab",
		s.Name, keytab)
	for _, p := range s.principals(keytab) {
		if err = keytab.Require(p); err == nil {
			break
		}
	}
	return err
}

// Path returns the path of the keytab.
func (k *Keys) Path() string { return k.path }

// Principals returns the principals for which tickets are accepted.
func (k *Keys) Principals() []kerberos.Principal {
	return k.service.principals(k.keytab)
}

// Versions returns the key versions of a principal, the highest first.
func (k *Keys) Versions(p kerberos.Principal) []uint32 { return versions(k.keytab.Keys(p)) }

func versions(keys []kerberos.Key) (all []uint32) {
	for _, key := range keys {
		all = append(all, key.Version)
	}
	return slices.Compact(all)
}

// decrypt returns the part of a ticket that the KDC has encrypted. The KDC uses a new key at once, and Java clients
// give up after one refusal, so a keytab that the watcher has not loaded yet is tried too.
func (k *Keys) decrypt(ticket messages.Ticket) (*messages.EncTicketPart, error) {
	part, err := k.decryptWith(k.keytab, ticket)
	if err != nil && k.version.Changed() {
		if newer, err := kerberos.ReadKeytab(k.path); err == nil {
			return k.decryptWith(newer, ticket)
		}
	}
	return part, err
}

// decryptWith uses the ticket's name and key version, which are not protected, only to find the key: Active Directory
// gives the aliases of an account the same key, and its keytabs often have other versions than its tickets.
func (k *Keys) decryptWith(keytab *kerberos.Keytab, ticket messages.Ticket) (*messages.EncTicketPart, error) {
	target := kerberos.Principal{Components: ticket.SName.NameString, Realm: ticket.Realm}
	own := k.service.principals(keytab)
	var sameVersion, others []kerberos.Key
	for _, p := range own {
		if len(own) > 1 && !p.EqualFold(target) {
			continue
		}
		for _, key := range keytab.Keys(p) {
			switch {
			case key.KeyType != ticket.EncPart.EType:
			case key.Version == uint32(ticket.EncPart.KVNO):
				sameVersion = append(sameVersion, key)
			default:
				others = append(others, key)
			}
		}
	}
	keys := slices.Concat(sameVersion, others)
	for _, key := range keys[:min(len(keys), maxTriedKeys)] {
		if kerberos.Succeeds(func() error { return ticket.Decrypt(key.EncryptionKey) }) {
			return &ticket.DecryptedEncPart, nil
		}
	}
	switch {
	case !slices.ContainsFunc(own, target.EqualFold):
		return nil, fmt.Errorf("the ticket is for %.200q, but this listener is %q; check the client's "+
			"sasl.kerberos.service.name and the host name that it connects to", target, own[:min(len(own), 3)])
	case len(keys) == 0:
		return nil, fmt.Errorf("the ticket for %q needs a key of %s, which the keytab %s lacks; export the keytab again",
			target, kerberos.EncTypeName(ticket.EncPart.EType), k.path)
	case len(sameVersion) == 0:
		return nil, fmt.Errorf("the ticket for %q needs kvno %d, but the keytab %s has %v; if the ticket's is higher, "+
			"install the current keytab, and otherwise the client needs a new ticket",
			target, uint32(ticket.EncPart.KVNO), k.path, versions(others))
	}
	return nil, fmt.Errorf("the key of %q with kvno %d in the keytab %s does not decrypt the ticket, so it is not "+
		"the KDC's key; export the keytab again", target, uint32(ticket.EncPart.KVNO), k.path)
}
