package security

import "testing"

// An account can log in with AES while the tickets for it are in RC4, so only a connection shows that nobody gets in.
func TestSecurityCheckTriesATicket(t *testing.T) {
	t.Parallel()
	r := startRealm(t)
	s := r.newServer(t, newAuthority(t))
	r.listen(s, "kerberos", "SASL_PLAINTEXT")
	check := "security check " + s.files.write("server.properties", s.properties()...)
	files := s.files.with("KRB5_CONFIG=" + r.Config)
	r.Admin(t, "ktadd", "-k", r.broker.keytab, "-e", "rc4-hmac:normal,aes256-cts:normal", brokerPrincipal)
	files.fails(check, "a login with GSSAPI fails", "the ticket uses")
	r.Admin(t, "ktadd", "-k", r.broker.keytab, "-e", "aes256-cts:normal", brokerPrincipal)
	must(t, contains(files.gregor(check), "GSSAPI succeeded (as kafka)"))
}
