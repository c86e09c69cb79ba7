package security

import (
	"strings"
	"time"
)

// authority makes the first step that still changes a file. After each, everybody trusts every certificate in use.
func (r *renewal) authority() error {
	old, err := r.readAuthority()
	if err != nil {
		return err
	}
	path := r.path(authorityKeyFile + nextSuffix)
	if _, err := createIdentity(path, func() (Identity, error) { return newAuthority(time.Now()) }); err != nil {
		return err
	}
	next, err := readIdentity(path)
	if err != nil {
		return err
	}
	for _, step := range []func(old, next Identity) error{r.trustBoth, r.changeIssuer, r.retireAuthority} {
		if err := step(old, next); err != nil || len(r.changed) > 0 {
			return err
		}
	}
	return nil
}

func (r *renewal) trustBoth(_, next Identity) error {
	r.advice = "Step 1 of 3 is done. Give ca.pem to every client and broker, " + copyAndRepeat
	certificate := string(next.CertificatePEM())
	return r.edit(r.copies(authorityFile), "with the old and the new authority", func(text string) string {
		if strings.Contains(text, certificate) {
			return text
		}
		return strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n")) + "\n" + certificate
	})
}

func (r *renewal) changeIssuer(old, next Identity) error {
	r.advice = "Step 2 of 3 is done. Copy each broker.pem to its machine, " + copyAndRepeat
	for _, path := range r.copies(keyStoreFile) {
		if isIssued(path, next) {
			continue
		}
		if err := r.reissue(path, old, next); err != nil {
			return err
		}
	}
	return nil
}

func (r *renewal) retireAuthority(old, next Identity) error {
	r.advice = "Step 3 of 3 is done. Give ca.pem to every client and broker."
	if !old.Certificate.Equal(next.Certificate) { // they are equal if finish was interrupted
		remove := strings.NewReplacer(string(old.CertificatePEM()), "").Replace
		if err := r.edit(r.copies(authorityFile), "without the old authority", remove); err != nil {
			return err
		}
	}
	return r.finish(r.path(authorityKeyFile), "the new authority's key")
}
