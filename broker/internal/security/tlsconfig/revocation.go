package tlsconfig

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"gregor/internal/login/keystore"
	"gregor/internal/login/tlssettings"
)

// revocationLists is the prefix of the key that names the file of revoked certificates.
const revocationLists = "gregor.ssl.crl"

// configureRevocation makes the handshakes of the listener, and those with other brokers, refuse revoked certificates.
func (st *state) configureRevocation() error {
	path := st.get(revocationLists + ".location")
	if path.Value == "" {
		return nil
	}
	store, err := tlssettings.Lookup(st.get).Store(trustStore, trustStore+".certificates")
	if err != nil {
		return err
	}
	if st.authorities = st.chain[1:]; store != nil {
		st.authorities = slices.Concat(store.Certificates(), st.authorities)
	}
	lists, err := keystore.ReadRevocations(path.Value, st.authorities)
	if err != nil {
		return tlssettings.FileError(path, err)
	}
	st.revoked.Store(lists)
	for _, list := range lists.Lists {
		if !list.Verified {
			st.warn("the revocation list of %q applies, but is not verified, because no store has its signer; check "+
				"that %s is the right file, and add the authority to the trust store", list.Issuer, path.Value)
		}
	}
	if st.server.ClientAuth == tls.NoClientCert && !st.console && !st.interBroker {
		st.warn("%s keeps nobody out of this listener, because it asks for no certificates; set %s=required",
			path.Key, st.prefixed(clientAuthKey))
	}
	st.refuseRevoked(st.server)
	if st.client != nil {
		st.refuseRevoked(st.client)
	}
	return nil
}

// reloadRevocations reads only the lists again. It keeps those in effect if it fails.
func (l *Listener) reloadRevocations(logger *slog.Logger) error {
	st := l.current.Load()
	path := st.get(revocationLists + ".location")
	lists, err := keystore.ReadRevocations(path.Value, st.authorities)
	if err != nil {
		return tlssettings.FileError(path, err)
	}
	if err := st.checkNextRevocations(lists); err != nil {
		return err
	}
	previous := st.revoked.Swap(lists)
	l.revocationsChanged(previous, logger)
	return nil
}

// checkNextRevocations refuses lists that are older than those of st.
func (st *state) checkNextRevocations(next *keystore.Revocations) error {
	current := st.revoked.Load()
	if current == nil || next == nil {
		return nil
	}
	if err := next.CheckReplaces(current); err != nil {
		return tlssettings.FileError(st.get(revocationLists+".location"), err)
	}
	return nil
}

// revocationsChanged applies new lists to the open connections.
func (l *Listener) revocationsChanged(previous *keystore.Revocations, logger *slog.Logger) {
	lists := l.Revocations()
	if lists == nil || previous == nil {
		return
	}
	l.connections.endRevoked(lists)
	warnOfDropped(logger, l.current.Load().listener, lists, previous)
}

func warnOfDropped(logger *slog.Logger, listener string, lists, previous *keystore.Revocations) {
	for _, issuer := range lists.Dropped(previous) {
		logger.Warn("a revocation list has been removed; put it back unless its authority is retired",
			"listener", listener, "issuer", issuer)
	}
}

func (st *state) refuseRevoked(c *tls.Config) {
	checkProtocols := c.VerifyConnection
	c.VerifyConnection = func(conn tls.ConnectionState) error {
		if err := st.revoked.Load().Check(conn.VerifiedChains...); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: conn.PeerCertificates, Err: err}
		}
		return checkProtocols(conn)
	}
}

// Revocations returns the lists in effect, or nil.
func (l *Listener) Revocations() *keystore.Revocations { return l.current.Load().revoked.Load() }

func (l *Listener) setListError(err error) {
	if err == nil {
		l.listError.Store(nil)
	} else {
		l.listError.Store(&err)
	}
}

// RevocationError returns why a listener keeps older lists than its file has, or nil. It does not wait.
func (s *Set) RevocationError() error {
	for _, l := range *s.listeners.Load() {
		if err := l.listError.Load(); err != nil {
			return *err
		}
	}
	return nil
}

// ownRevocation describes it if the listener's own certificate is revoked.
func (st *state) ownRevocation() []string {
	if lists := st.revoked.Load(); lists != nil {
		if err := lists.Check(st.chain); err != nil {
			return []string{fmt.Sprintf("%v for %s", err, tlssettings.Describe(st.keySource()))}
		}
	}
	return nil
}

// overdueLists describes the lists that should have been replaced. They stay in effect: to refuse everybody would turn
// a late job or a wrong clock into an outage.
func (st *state) overdueLists(now time.Time) (warnings []string) {
	lists := st.revoked.Load()
	if lists == nil {
		return nil
	}
	for _, list := range lists.Lists {
		if !list.NextUpdate.IsZero() && now.After(list.NextUpdate) {
			warnings = append(warnings, fmt.Sprintf("the revocation list of %q was due for an update at %s and may lack "+
				"later revocations; replace %s", list.Issuer, utc(list.NextUpdate), st.get(revocationLists+".location").Value))
		}
	}
	return warnings
}
