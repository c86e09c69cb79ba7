package integration_test

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/login/clientauth"
	"gregor/internal/login/oauthclient"
	"gregor/internal/problem"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/certtest"
	"gregor/internal/testkit/waittest"
)

func loginAt(source *side, user string) mirrorapi.LinkRequest {
	r := linkTo(source.broker.Addr())
	s := r.Source
	s.Protocol, s.Mechanism, s.User, s.Password = "SASL_PLAINTEXT", clientauth.Plain, user, brokertest.Password(user)
	return r
}

// startWithACLs returns a side whose client is a super user.
func startWithACLs(t testing.TB) *side {
	s := start(t, append(brokertest.WithUsers("admin", "copy"),
		"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:admin")...)
	s.Client = s.broker.DialAs("admin")
	return s
}

func (s *side) allow(user string, op kmsg.ACLOperation, on api.Resource) {
	s.addACL(user, op, on, acl.Allow)
}

func (s *side) addACL(user string, op kmsg.ACLOperation, on api.Resource, permission kmsg.ACLPermissionType) {
	resp := kafkatest.Do[*kmsg.CreateACLsResponse](s.Client, 3, &kmsg.CreateACLsRequest{
		Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: on.Type, ResourceName: on.Name, ResourcePatternType: acl.Literal,
			Principal: "User:" + user, Host: "*", Operation: op, PermissionType: permission,
		}},
	})
	kafkatest.WantCode(s.T, "adding an ACL", resp.Results[0].ErrorCode, nil)
}

func (s *side) revokeAll() {
	kafkatest.Do[*kmsg.DeleteACLsResponse](s.Client, 3, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: acl.Literal, Operation: kmsg.ACLOperationAny,
		PermissionType: acl.Allow,
	}}})
}

func (s *side) acls() string {
	var all []string
	for _, r := range kafkatest.Do[*kmsg.DescribeACLsResponse](s.Client, 3, &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: acl.Literal, Operation: kmsg.ACLOperationAny,
		PermissionType: acl.Allow,
	}).Resources {
		for _, e := range r.ACLs {
			all = append(all, fmt.Sprint(r.ResourceName, " ", e.Operation))
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func TestCreateNamesTheMissingRight(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startWithACLs(t), start(t)
		source.fill("t")
		source.commit("g", 1)
		r := loginAt(source, "copy")
		mirror.refuses(mirrorapi.Create, loginAt(source, "nobody"), "authentication failed")
		mirror.refuses(mirrorapi.Create, linkTo(source.broker.Addr()), "if the source needs a login")
		source.allow("copy", api.Describe, api.Topic("t"))
		source.allow("copy", api.Describe, api.Cluster())
		mirror.refuses(mirrorapi.Create, r, "lacks READ on topic t")
		source.allow("copy", api.Read, api.Topic("t"))
		mirror.refuses(mirrorapi.Create, r, "lacks DESCRIBE_CONFIGS on topic t")
		source.allow("copy", api.DescribeConfigs, api.Topic("t"))
		mirror.refuses(mirrorapi.Create, r, `group "g": the link's user lacks DESCRIBE`)
		source.allow("copy", api.Describe, api.Group("g"))
		mirror.must(mirrorapi.Create, r)
		mirror.awaitOffset("g", 1)

		source.addACL("copy", api.Describe, api.Group("g"), acl.Deny)
		mirror.broker.AwaitStuck(problem.MirrorStalled, "does not copy all group offsets")

		source.revokeAll() // the topic is then missing from the listing, but not deleted
		mirror.awaitWarning("the settings of topic t are not copied")
		mirror.awaitState("t", mirrorapi.Mirroring)
	})
}

func TestACLsAreCopiedAndOnlyThoseRemoved(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startWithACLs(t), startWithACLs(t)
		source.fill("t")
		source.fill("t2")
		source.allow("app", api.Write, api.Topic("t"))
		source.allow("app", api.Write, api.Topic("t2"))
		source.allow("app", api.Alter, api.Cluster())
		source.allow("app", api.Read, api.Group("g"))
		mirror.allow("app", api.Read, api.Group("g"))
		r := loginAt(source, "admin")
		r.ACLs = new(true)
		wantText(t, mirror.must(mirrorapi.Create, r), "cannot log in here", "User:app")
		mirror.awaitState("t2", mirrorapi.Mirroring)
		if got := mirror.acls(); got != "g READ, t WRITE, t2 WRITE" {
			t.Errorf("the ACLs are %s", got)
		}
		mirror.promoteUntil("", "t2")
		source.revokeAll()
		waittest.Until(t, func() error { return waittest.Equal(mirror.acls(), "g READ, t2 WRITE") })
	})
}

func TestACopiedRuleDenies(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startWithACLs(t), startWithACLs(t)
		source.fill("t")
		source.fill("top-secret")
		source.allow("copy", api.Read, api.Topic("*"))
		source.addACL("copy", api.Read, api.Topic("top-secret"), acl.Deny)
		r := loginAt(source, "admin")
		r.ACLs = new(true)
		mirror.must(mirrorapi.Create, r)
		mirror.awaitValues("top-secret", "a", "b", "c")
		user := &side{Client: mirror.broker.DialAs("copy")}
		user.awaitValues("t", "a", "b", "c")
		kafkatest.WantCode(t, "reading", user.Fetch("top-secret", 0, 0, 0).ErrorCode, kerr.TopicAuthorizationFailed)
	})
}

func TestQuestionsNeedRights(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), startWithACLs(t)
		source.fill("top-secret")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitState("top-secret", mirrorapi.Mirroring)
		user := &side{Client: mirror.broker.DialAs("copy")}
		user.refuses(mirrorapi.Status, named(), "DESCRIBE")
		mirror.allow("copy", api.Describe, api.Cluster())
		wantText(t, user.must(mirrorapi.Status, named()), `"topics":[]`)
		user.refuses(mirrorapi.Status, named("top-secret"), "DESCRIBE")
		for _, question := range []string{
			mirrorapi.Create, mirrorapi.Update, mirrorapi.Delete, mirrorapi.Pause, mirrorapi.Resume, mirrorapi.Promote, mirrorapi.Failover,
		} {
			user.refuses(question, named(), "ALTER")
			user.refuses(question+".controller", named(), "ALTER")
		}
		for _, question := range []string{
			"mirror.report", "mirror.fitness", "mirror.offsets", "mirror.copies", "mirror.renew", "mirror.login_refused",
		} {
			user.refuses(question, named(), "CLUSTER_ACTION")
		}
	})
}

func TestTheLoginFollowsTheBrokersSecret(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startWithACLs(t), start(t)
		source.fill("t")
		request := loginAt(source, "admin")
		seen := mirror.must(mirrorapi.Create, request)
		wantText(t, seen, "stored unencrypted")
		if link.CheckEncrypted(t.Context(), mirror.broker.Tree()) == nil {
			t.Error("a login in the clear would go to a cluster")
		}
		restart := func(secret, old string) {
			seen += mirror.must(mirrorapi.Status, named()) + mirror.log.String()
			mirror.broker.Stop()
			mirror = startIn(t, mirror.broker.DataDir(), "password.encoder.secret", secret, "password.encoder.old.secret", old)
		}
		for _, secrets := range [][2]string{{"one", ""}, {"two", "one"}, {"two", ""}} {
			restart(secrets[0], secrets[1])
			mirror.awaitRound()
			node, _, err := mirror.broker.Tree().Get(t.Context(), link.Path("old"))
			brokertest.Must(t, err, link.CheckEncrypted(t.Context(), mirror.broker.Tree()))
			seen += string(node)
		}
		restart("lost", "")
		mirror.await(func(l mirrorapi.Link) bool { return strings.Contains(l.Reason, "cannot decrypt") })
		source.write("t", "d")
		seen += mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{Source: request.Source})
		mirror.awaitValues("t", "a", "b", "c", "d")
		if seen += mirror.log.String(); strings.Contains(seen, request.Source.Password) {
			t.Errorf("the password shows in %s", seen)
		}
	})
}

func TestLogins(t *testing.T) {
	ca := certtest.NewAuthority(t, "ca")
	client := ca.Issue(t, "copy")
	source, mirror := start(t, "listeners", "PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0",
		"ssl.keystore.type", "PEM", "ssl.keystore.location", certtest.File(t, ca.Issue(t, "source").KeyStore()),
		"ssl.truststore.type", "PEM", "ssl.truststore.location", certtest.File(t, ca.CertificatePEM),
		"listener.name.sasl_ssl.ssl.client.auth", "required", "gregor.initial.scram.users", `copy="correct horse"`,
		"sasl.enabled.mechanisms", "SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER"), start(t)
	provider := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id, secret, _ := r.BasicAuth(); id == "copy" && secret == "correct horse" {
			token, _ := oauthclient.UnsecuredToken(map[string]any{"sub": id}, time.Now(), time.Hour)
			fmt.Fprintf(w, `{"access_token":%q}`, token)
		}
	}))
	defer provider.Close()
	const trustKey = "ssl.truststore.certificates"
	request := func(mechanism, password string) mirrorapi.LinkRequest {
		return mirrorapi.LinkRequest{Link: mechanism, Topics: &mechanism, Source: &mirrorapi.Source{
			Servers: source.broker.Addrs()[1:], Protocol: "SASL_SSL", Mechanism: mechanism, User: "copy", Password: password,
			TLS: map[string]string{
				trustKey: ca.CertificatePEM, "ssl.keystore.key": client.KeyPEM, "ssl.keystore.certificate.chain": client.CertificatePEM,
			},
			OAuth: &mirrorapi.OAuth{
				URL: provider.URL, ClientID: "copy", ClientSecret: password,
				TLS: map[string]string{trustKey: certtest.PEM("CERTIFICATE", provider.Certificate().Raw)},
			},
		}}
	}
	for text, edit := range map[string]func(*mirrorapi.Source){
		"unknown authority":    func(s *mirrorapi.Source) { s.TLS[trustKey] = certtest.NewAuthority(t, "other").CertificatePEM },
		"cannot read":          func(s *mirrorapi.Source) { s.TLS = map[string]string{trustKey: ca.CertificatePEM} },
		"as inline PEM":        func(s *mirrorapi.Source) { s.TLS["ssl.truststore.location"] = certtest.File(t, "") },
		"open no files":        func(s *mirrorapi.Source) { s.OAuth.URL = "file://localhost" + certtest.File(t, "") },
		"ssl settings have no": func(s *mirrorapi.Source) { s.Protocol = "SASL_PLAINTEXT" },
		"login has no effect":  func(s *mirrorapi.Source) { s.Protocol = "SSL" },
		"a key is missing":     func(s *mirrorapi.Source) { s.Mechanism = clientauth.MSKIAM },
		"offers only":          func(s *mirrorapi.Source) { s.Mechanism = clientauth.Plain },
	} {
		r := request(clientauth.OAuthBearer, "correct horse")
		edit(r.Source)
		mirror.refuses(mirrorapi.Create, r, text)
	}
	for _, mechanism := range []string{clientauth.SCRAM256, clientauth.SCRAM512, clientauth.OAuthBearer} {
		source.fill(mechanism)
		mirror.refuses(mirrorapi.Create, request(mechanism, "battery staple"), "check the login")
		mirror.must(mirrorapi.Create, request(mechanism, "correct horse"))
		mirror.awaitValues(mechanism, "a", "b", "c")
	}
	mirror.refuses(mirrorapi.Pause, named(), "several links")
	wantText(t, mirror.must(mirrorapi.Pause, named(clientauth.SCRAM512)), `"link":"SCRAM-SHA-512"`)

	for _, days := range []int{1, 100} {
		client = ca.Issue(t, "copy", func(c *x509.Certificate) { c.NotAfter = time.Now().AddDate(0, 0, days) })
		mirror.must(mirrorapi.Update, request(clientauth.SCRAM256, "correct horse"))
		waittest.For(t, func() bool {
			problems := fmt.Sprint(brokertest.Part[*health.Checks](mirror.broker).Problems())
			return strings.Contains(problems, "of the mirror link SCRAM-SHA-256 expires") == (days == 1)
		})
	}
}
