package certexpiry

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"gregor/internal/login/tlssettings"
	"gregor/internal/problem"
	"gregor/internal/testkit/certtest"
)

const day = 24 * time.Hour

func valid(from, to time.Duration) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.NotBefore, c.NotAfter = time.Now().Add(from), time.Now().Add(to) }
}

func authority(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true }

func list(ids ...*certtest.Identity) (all []*x509.Certificate) {
	for _, id := range ids {
		all = append(all, id.Certificate)
	}
	return all
}

// want expects one problem with a text, or none if the text is empty.
func want(t *testing.T, s Stores, after time.Duration, text string) {
	t.Helper()
	got := Problems(problem.Broker(1), time.Now().Add(after), s, s)
	if len(got) != min(len(text), 1) || text != "" && !strings.Contains(got[0].String(), text) {
		t.Errorf("got %v, want %q", got, text)
	}
}

func TestOwnChain(t *testing.T) {
	root := certtest.NewAuthority(t, "root")
	old := root.Issue(t, "old", authority, valid(-900*day, -day))
	current := old.Issue(t, "current", authority)
	own := func(from, to time.Duration) []*x509.Certificate { return list(root.Issue(t, "own", valid(from, to))) }
	for name, c := range map[string]struct {
		chain, trusted []*x509.Certificate
		want           string
	}{
		"a year with 31 days left": {own(-334*day, 31*day), nil, ""},
		"a year with 29 days left": {own(-336*day, 29*day), nil, `"CN=own" of it expires`},
		"a day with 4 hours left":  {own(-20*time.Hour, 4*time.Hour), nil, ""},
		"a day with 2 hours left":  {own(-22*time.Hour, 2*time.Hour), nil, `"CN=own" of it expires`},
		"expired":                  {own(-day, -time.Minute), nil, `"CN=own" of it expired`},
		"not valid yet":            {own(day, 90*day), nil, "clock"},
		"expired intermediate":     {list(old.Issue(t, "own"), old), list(root), "with a current chain"},
		"expired authority":        {list(old.Issue(t, "own")), list(root, old), "add its successor"},
		"expired unused authority": {own(-day, 90*day), list(old, root), ""},
		"expired cross-signature":  {list(current.Issue(t, "own"), current, old), list(root, old, current), ""},
		"only expired authorities": {nil, list(old), `"CN=old" of it expired`},
	} {
		t.Run(name, func(t *testing.T) {
			want(t, Stores{User: "it", Own: Path(c.chain, c.trusted), Trusted: c.trusted, Peers: new(Peers)}, 0, c.want)
		})
	}
}

func TestAnAuthorityCountsWhileAPeerReliesOnIt(t *testing.T) {
	next := certtest.NewAuthority(t, "next")
	old := certtest.NewAuthority(t, "root").Issue(t, "old", authority, valid(-900*day, 10*day))
	for _, hostCheck := range []string{"https", ""} {
		client, err := tlssettings.ClientOf(map[string]string{
			"ssl.truststore.certificates": old.CertificatePEM + next.CertificatePEM, tlssettings.HostCheckKey: hostCheck,
		})
		if err != nil {
			t.Fatal(err)
		}
		s := WatchClient(client, "it", "", "")
		connect := func(peer *certtest.Identity) {
			conn := tls.ConnectionState{Version: tls.VersionTLS13, PeerCertificates: list(peer)}
			if err := tlssettings.ForHost(client.Config, "localhost").VerifyConnection(conn); err != nil {
				t.Fatal(err)
			}
		}
		want(t, s, 0, "")
		connect(old.Issue(t, "peer"))
		want(t, s, 0, `"CN=old" of it expires`)
		want(t, s, 11*day, `"CN=old" of it expired`)
		connect(next.Issue(t, "peer"))
		want(t, s, 11*day, "")
		connect(old.Issue(t, "visitor", valid(-day, day)))
		want(t, s, 2*day, "")
	}
}
