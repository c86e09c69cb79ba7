package initiator

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/messages"

	"gregor/internal/login/kerberos/krb5conf"
)

// inRealm runs a test on a simulated clock, and fails it if a goroutine is left.
func inRealm(t *testing.T, test func(*realm)) {
	synctest.Test(t, func(t *testing.T) { test(newRealm(t)) })
}

func TestConcurrentLoginsShareATicketButNoTime(t *testing.T) {
	inRealm(t, func(r *realm) {
		var logins sync.WaitGroup
		var times sync.Map
		for range 100 {
			logins.Go(func() {
				if _, seen := times.LoadOrStore(must(r.begin("h")).proof.Cusec, true); seen {
					r.Error("two authenticators have the same time")
				}
			})
		}
		if logins.Wait(); r.dials.Load() != 3 {
			r.Errorf("the KDC got %d requests", r.dials.Load())
		}
	})
}

func TestTicketIsReplacedInTime(t *testing.T) {
	inRealm(t, func(r *realm) {
		first := r.accepted("h")
		if time.Sleep(47 * time.Minute); r.accepted("H.") != first {
			r.Error("the ticket was not reused")
		}
		if time.Sleep(2 * time.Minute); r.accepted("h") == first {
			r.Error("the ticket was not replaced")
		}
		refused := must(r.begin("h")).ticket
		if time.Sleep(renewPause); r.accepted("h") == refused {
			r.Error("a ticket that the broker has not accepted was kept")
		}
	})
}

func TestValidTicketOutlastsTheKDC(t *testing.T) {
	inRealm(t, func(r *realm) {
		first, old := r.accepted("h"), r.m
		r.hung = old.conf.KDCs("A")
		r.want(r.configure(old.login), "")
		r.m.KeepTickets(old)
		time.Sleep(59 * time.Minute)
		start := time.Now()
		if a, b := r.accepted("h"), r.accepted("h"); a != first || b != first || time.Since(start) != time.Second/2 {
			r.Errorf("two logins took %v, or lost the ticket", time.Since(start))
		}
		time.Sleep(time.Minute)
		start = time.Now()
		if _, err := r.begin("h"); !errors.Is(err, ErrNoKDC) || time.Since(start) != time.Second {
			r.Errorf("got %v after %v", err, time.Since(start))
		}
		r.hung = nil
		time.Sleep(fetchPause)
		r.accepted("h")
	})
}

func TestWaitForAKDCEndsWithEachContext(t *testing.T) {
	inRealm(t, func(r *realm) {
		r.hung = r.m.conf.KDCs("A")
		start, told := time.Now(), false
		time.AfterFunc(time.Second, func() {
			if _, err := r.begin("h"); !errors.Is(err, ErrNoKDC) || time.Since(start) != 2*time.Second {
				r.Errorf("the second login got %v after %v", err, time.Since(start))
			}
		})
		_, _, err := r.m.Authenticate(BeforeKDC(r.Context(), func() { told = true }), "h")
		if r.want(err, "first.test:88: no reply in time"); time.Since(start) != fetchTimeout || !told {
			r.Errorf("waited for %v, told: %v", time.Since(start), told)
		}
	})
}

func TestChoiceOfKDC(t *testing.T) {
	inRealm(t, func(r *realm) {
		r.hung = []string{"first.test:88"}
		start := time.Now()
		if r.accepted("h"); time.Since(start) != nextKDCAfter {
			r.Errorf("the login took %v", time.Since(start))
		}
		r.down = true
		r.m.kdcs.conf = must(krb5conf.Load(r.file(nil), func(string) string { return "" }))
		r.m.kdcs.lookupSRV = func(context.Context, string, string, string) (string, []*net.SRV, error) {
			return "", []*net.SRV{{Target: "dns.test", Port: 89}}, nil
		}
		err := r.m.Verify(r.Context())
		if r.want(err, "dns.test:89"); errors.Is(err, syscall.ECONNREFUSED) {
			r.Error("a KDC that is down looks like a broker that is down")
		}
	})
}

func TestKeytabChanges(t *testing.T) {
	inRealm(t, func(r *realm) {
		old := r.key
		r.key = newKey()
		r.want(r.m.Verify(r.Context()), "another key for alice@A than the keytab "+r.keytab)
		r.writeKeytab(old, r.key)
		r.want(r.m.Verify(r.Context()), "")
		r.writeKeytab(old, r.key, newKey()) // ahead of the KDC
		r.want(r.m.Verify(r.Context()), "")
		r.want(os.Remove(r.keytab), "")
		r.want(r.m.Verify(r.Context()), "")
		r.want(r.configure(r.m.login), "cannot read the keytab")
	})
}

func TestOtherRealm(t *testing.T) {
	inRealm(t, func(r *realm) {
		r.edit = func(p *messages.EncKDCRepPart) {
			if host := p.SName.NameString[1]; host == "referred" && p.SRealm == "A" || host == "loop" {
				p.SName.NameString = []string{grantingName, "B"}
			}
		}
		for _, host := range []string{"h.b.test", "referred"} {
			if got := r.accepted(host).service.String(); got != "kafka/"+host+"@B" {
				r.Errorf("got a ticket for %s", got)
			}
		}
		_, err := r.begin("loop")
		r.want(err, "more than 10 realms")
	})
}

func TestBadRepliesOfTheKDC(t *testing.T) {
	type part = messages.EncKDCRepPart
	for _, c := range []struct {
		want   string
		refuse int32
		edit   func(*part)
	}{
		{want: "does not know the principal alice@A", refuse: errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN},
		{want: "unlock", refuse: errorcode.KDC_ERR_CLIENT_REVOKED},
		{want: "second.test", refuse: errorcode.KDC_ERR_SVC_UNAVAILABLE},
		{want: "the KDC's clock", refuse: errorcode.KRB_AP_ERR_SKEW},
		{want: "the KDC's clock", edit: func(p *part) { p.AuthTime = p.EndTime }},
		{want: "arcfour", edit: func(p *part) { p.Key.KeyType = etypeID.RC4_HMAC }},
		{want: "does not match", edit: func(p *part) { p.Nonce++ }},
		{want: "does not match", edit: func(p *part) { p.SRealm = "B" }},
		{want: "does not match", edit: func(p *part) { p.SName.NameString = nil }},
		{want: "does not match", edit: func(p *part) { p.SName.NameString[1] = "A" }}, // another host
	} {
		inRealm(t, func(r *realm) {
			r.refuse, r.edit = c.refuse, c.edit
			_, err := r.begin("h")
			r.want(err, c.want)
			dials := r.dials.Load()
			if _, err = r.begin("h"); err == nil || r.dials.Load() != dials {
				r.Errorf("the KDC was asked again at once (%v)", err)
			}
		})
	}
}

func TestOldKeyDoesNotLockTheAccount(t *testing.T) {
	for _, versions := range []int{1, 2} {
		inRealm(t, func(r *realm) {
			if versions == 2 {
				r.writeKeytab(newKey(), r.key)
			}
			r.key = newKey()
			for host := range 50 {
				_, err := r.begin(fmt.Sprint("h", host))
				r.want(err, "another key")
				old := r.m
				r.want(r.configure(old.login), "")
				r.m.KeepTickets(old)
				time.Sleep(time.Minute)
			}
			if n := r.wrongKeys.Load(); n != 2 {
				r.Errorf("with %d keys the KDC has counted %d failures", versions, n)
			}
			r.writeKeytab(r.key)
			r.accepted("h0")
		})
	}
}

func TestPrincipalDiffersFromTheKeytabInCase(t *testing.T) {
	inRealm(t, func(r *realm) {
		login := r.m.login
		login.Principal = "Alice"
		r.want(r.configure(login), "")
		r.accepted("h")
		_, err := NewInline(must(r.m.Inline()), r.m.guard)
		r.want(err, "")
	})
}

func TestHostNameIsCompletedAsInJava(t *testing.T) {
	inRealm(t, func(r *realm) {
		const ip, forged, unknown = "192.0.2.1", "192.0.2.2", "does not know the principal"
		r.onlyHost = "h.a.test"
		r.m.dns = records{
			"h": {ip}, "h.a": {ip}, "alias": {ip}, "h.a.test": {ip}, ip: {"H.A.test."}, forged: {"h.a.test."},
		}
		for host, want := range map[string]string{"H": "", ip: "", "alias": unknown, forged: unknown} {
			_, err := r.begin(host)
			r.want(err, want)
		}
		summary := r.m.conf.Summary("A")
		summary.KeepHostNames = true
		r.m.conf = must(summary.Config("A"))
		_, err := r.begin("h.a")
		r.want(err, unknown)
	})
}
