package tlsconfig

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/filewatch"
	"gregor/broker/internal/security/certexpiry"
	"gregor/internal/config"
	"gregor/internal/login/tlssettings"
)

const (
	day           = 24 * time.Hour
	expiryWarning = certexpiry.MaxNotice
)

func (s settings) paths() []string { return tlssettings.Lookup(s.get).Files(revocationLists) }

// Source returns the stores and revocation lists of all listeners, for the watcher.
func (s *Set) Source() filewatch.Source { return filewatch.Source{Files: s.files, Reload: s.Reload} }

func (s *Set) files() (paths []string) {
	for _, l := range *s.listeners.Load() {
		paths = append(paths, l.current.Load().paths()...)
	}
	return paths
}

// Reload takes changed files, and returns why any listener keeps its previous ones.
func (s *Set) Reload() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	listeners := *s.listeners.Load()
	var rejected error
	for _, name := range slices.Sorted(maps.Keys(listeners)) {
		if err := listeners[name].reload(s.logger); err != nil && !isOfRevocationLists(err) {
			rejected = errors.Join(rejected, fmt.Errorf("listener %s: %w", name, err))
		}
		listeners[name].warnOfExpiry(s.logger)
	}
	s.history.save(listeners)
	ofLists := s.RevocationError()
	if rejected == nil && ofLists != nil {
		return filewatch.Reported(ofLists)
	}
	return errors.Join(rejected, ofLists)
}

// isOfRevocationLists reports whether RevocationError has the error, so that it is a problem already.
func isOfRevocationLists(err error) bool {
	wrong, ok := errors.AsType[*config.ValueError](err)
	return ok && strings.HasSuffix(wrong.Key, revocationLists+".location")
}

// reload takes files that differ from those in effect. Each version that fails is logged and counted once.
func (l *Listener) reload(logger *slog.Logger) error {
	old := l.current.Load()
	files := filewatch.Stat(old.paths()...)
	if files.Equal(old.files) && l.listError.Load() == nil {
		return nil
	}
	next, err := load(old.settings, old.peers)
	if err == nil {
		err = checkReplacement(old, next)
	}
	if err != nil && old.revoked.Load() != nil {
		l.setListError(l.reloadRevocations(logger)) // a bad store must not delay a revocation
	}
	switch {
	case err == nil:
		l.replace(next, logger)
		l.reloads.Add(1)
	case !files.Equal(l.rejected):
		l.rejected = files
		l.failures.Add(1)
		logger.Error("changed TLS files cannot be used; keeping the previous certificates",
			"listener", old.listener, "error", err)
	}
	return err
}

func (l *Listener) replace(next *state, logger *slog.Logger) {
	old, leaf := l.current.Swap(next), next.chain[0]
	l.rejected = nil
	l.setListError(nil)
	logger.Info("TLS certificate loaded", "listener", next.listener, "subject", leaf.Subject.String(),
		"hosts", hostNames(leaf), "expires", leaf.NotAfter)
	if lists := l.Revocations(); lists != nil {
		logger.Info("revocation lists loaded", "listener", next.listener, "certificates", lists.Count())
	}
	l.revocationsChanged(old.revoked.Load(), logger)
	if change := nameChange(old, next); change != "" {
		logger.Warn("the new TLS certificate has other names", "listener", next.listener, "what", change)
	}
	logWarnings(logger, next.listener, next.warnings)
	if next.ownRevocation() != nil {
		l.warned = time.Time{}
	}
	l.warnOfExpiry(logger)
}

func logWarnings(logger *slog.Logger, listener string, warnings []string) {
	for _, warning := range warnings {
		logger.Warn("check the TLS settings", "listener", listener, "what", warning)
	}
}

// warnOfExpiry warns once a day.
func (l *Listener) warnOfExpiry(logger *slog.Logger) {
	st, now := l.current.Load(), time.Now()
	if warnings := st.expiryWarnings(now); len(warnings) > 0 && now.Sub(l.warned) >= day {
		l.warned = now
		logWarnings(logger, st.listener, warnings)
	}
}

func (st *state) expiryWarnings(now time.Time) []string {
	return append(st.validityWarnings(now, expiryWarning), st.overdueLists(now)...)
}

// validityWarnings describes the certificates that are not valid now, or expire within the time given.
func (st *state) validityWarnings(now time.Time, within time.Duration) (warnings []string) {
	for _, c := range st.chain {
		verb, at, fix := "expires", c.NotAfter, "renew it in "+tlssettings.Describe(st.keySource())
		switch {
		case now.Before(c.NotBefore):
			verb, at, fix = "only becomes valid", c.NotBefore, "check this machine's clock"
		case now.After(c.NotAfter):
			verb = "expired"
		case c.NotAfter.Sub(now) > within:
			continue
		}
		warnings = append(warnings, fmt.Sprintf("the certificate %q %s at %s; %s", c.Subject, verb, utc(at), fix))
	}
	return append(warnings, st.ownRevocation()...)
}

func utc(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// checkReplacement refuses new stores that would lock out those who can connect now.
func checkReplacement(old, next *state) error {
	leaf, source, now := next.chain[0], next.keySource(), time.Now()
	if !leaf.Equal(old.chain[0]) && (now.Before(leaf.NotBefore) || now.After(leaf.NotAfter)) {
		return source.Errorf("the new certificate is valid only from %s to %s; use one that is valid now",
			utc(leaf.NotBefore), utc(leaf.NotAfter))
	}
	if revoked := next.ownRevocation(); revoked != nil && !leaf.Equal(old.chain[0]) {
		return source.Errorf("%s", revoked[0])
	}
	if lacksIntermediate(old, next) {
		return source.Errorf("the intermediate %q is missing, so clients that trust only the root would refuse the "+
			"certificate; add it to the store", old.chain[1].Subject)
	}
	if err := old.checkNextRevocations(next.revoked.Load()); err != nil {
		return err
	}
	if !next.interBroker || old.verifyAsPeer() != nil {
		return nil
	}
	if err := next.verifyAsPeer(); err != nil {
		return source.Errorf("other brokers would refuse this certificate (%v); its authority must be in every broker's "+
			"trust store for as long as it is used", err)
	}
	return nil
}

// lacksIntermediate reports whether a certificate comes without the issuer that the listener has sent so far. One that
// is in the trust store is taken to be in those of the clients too.
func lacksIntermediate(old, next *state) bool {
	if len(old.chain) == 1 || len(next.chain) > 1 {
		return false
	}
	issuer := old.chain[1]
	isKnown := bytes.Equal(issuer.RawSubject, issuer.RawIssuer) || slices.ContainsFunc(next.stores.Trusted, issuer.Equal)
	return !isKnown && next.chain[0].CheckSignatureFrom(issuer) == nil
}

// checkChange is checkReplacement for new settings. A key store that is set through the Kafka protocol must also keep
// the names of the old one, as in Kafka. Whoever can write the broker's own files needs no such guard.
func checkChange(old, next *state) error {
	source := next.keySource()
	if source.Dynamic && source.Value != old.keySource().Value {
		if change := subjectChange(old, next); change != "" && !next.get(allowDNKey).Bool() {
			return source.Errorf("%s; keep the subject, or start the broker with %s=true", change, allowDNKey)
		}
		if change := hostChange(old, next); change != "" && !next.get(allowSANKey).Bool() {
			return source.Errorf("%s; keep all names, or start the broker with %s=true", change, allowSANKey)
		}
	}
	return checkReplacement(old, next)
}

func nameChange(old, next *state) string {
	return cmp.Or(subjectChange(old, next), hostChange(old, next))
}

func subjectChange(old, next *state) string {
	before, after := old.chain[0].Subject.String(), next.chain[0].Subject.String()
	if before == after {
		return ""
	}
	return fmt.Sprintf("the subject changes from %q to %q", before, after)
}

func hostChange(old, next *state) string {
	kept := hostNames(next.chain[0])
	lost := slices.DeleteFunc(hostNames(old.chain[0]), func(name string) bool { return slices.Contains(kept, name) })
	if len(lost) == 0 {
		return ""
	}
	return fmt.Sprintf("the certificate is no longer valid for %q", lost)
}
