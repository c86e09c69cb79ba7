package tlsconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"gregor/broker/config"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/security/certexpiry"
	"gregor/internal/tlssettings"
)

const (
	// watchInterval is the time between looks at the files. Polling works where file events do not: Kubernetes swaps
	// a link to the directory, and bind mounts report nothing.
	watchInterval = 10 * time.Second

	day           = 24 * time.Hour
	expiryWarning = certexpiry.MaxNotice
)

// stamps identifies the versions of a listener's files. The entry of a file that is missing is nil.
type stamps []os.FileInfo

func stampFiles(s settings) (all stamps) {
	for _, store := range []string{keyStore, trustStore, tlssettings.DefaultTrustStore, revocationLists} {
		if path := s.get(store + ".location").Value; path != "" {
			for _, file := range tlssettings.StoreFiles(store, path) {
				info, _ := os.Stat(file) // reading the file reports the error
				all = append(all, info)
			}
		}
	}
	return all
}

func (s stamps) equal(other stamps) bool {
	return slices.EqualFunc(s, other, func(a, b os.FileInfo) bool {
		if a == nil || b == nil {
			return a == b
		}
		return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
	})
}

func (s *Set) watch(ctx context.Context) {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		end := s.renewal.Begin() // not Job.Run, whose quick retries would not give a writer time to finish
		s.mu.Lock()
		for _, l := range *s.listeners.Load() {
			l.look(s.logger)
		}
		s.reportRejections()
		s.mu.Unlock()
		end()
	}
}

// reportRejections tells the supervisor of files that cannot be used. The caller holds s.mu.
func (s *Set) reportRejections() {
	listeners := *s.listeners.Load()
	for _, name := range slices.Sorted(maps.Keys(listeners)) {
		if err := listeners[name].rejection; err != nil && !isOfRevocationLists(err) {
			s.renewal.Report(jobs.Lasting(fmt.Errorf("listener %s: %w", name, err)))
			return
		}
	}
	s.renewal.Report(nil)
}

// isOfRevocationLists reports whether RevocationError has the error, so that it is a problem already.
func isOfRevocationLists(err error) bool {
	wrong, ok := errors.AsType[*config.ValueError](err)
	return ok && strings.HasSuffix(wrong.Key, revocationLists+".location")
}

// look reloads files that have been the same for two looks, so that whoever writes them has time to finish.
func (l *Listener) look(logger *slog.Logger) {
	files := stampFiles(l.current.Load().settings)
	if files.equal(l.seen) {
		l.reload(files, logger)
	}
	l.seen = files
	l.warnOfExpiry(logger)
}

// reload takes files that differ from those in effect. Files that fail are tried again at each look, because their
// permissions or the time may change, but they are reported only once.
func (l *Listener) reload(files stamps, logger *slog.Logger) {
	old := l.current.Load()
	if files.equal(old.files) && l.listError.Load() == nil {
		l.rejection = nil
		return
	}
	next, err := load(old.settings, old.peers)
	if err == nil {
		err = checkReplacement(old, next)
	}
	if err != nil && old.revoked.Load() != nil {
		l.setListError(l.reloadRevocations(logger)) // a bad store must not delay a revocation
	}
	l.rejection = err
	switch {
	case err == nil:
		l.replace(next, logger)
		l.reloads.Add(1)
	case !files.equal(l.rejected):
		l.rejected = files
		l.failures.Add(1)
		logger.Error("changed TLS files cannot be used; keeping the previous certificates",
			"listener", old.listener, "error", err)
	}
}

func (l *Listener) replace(next *state, logger *slog.Logger) {
	old, leaf := l.current.Swap(next), next.chain[0]
	l.rejected, l.rejection = nil, nil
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
