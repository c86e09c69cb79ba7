package security

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"

	"gregor/compat/deps"
	"gregor/compat/internal/poll"
	"gregor/compat/internal/seaweed"
)

const (
	accepted     = "<nil>"
	loginRefused = "SASL_AUTHENTICATION_FAILED"
)

func readRoots(path string) (*tls.Config, error) {
	text, err := os.ReadFile(path)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(text)
	return config, err
}

// expect waits until a request on a new connection has this result.
func (c *rotating) expect(l login, want string, more ...kgo.Opt) {
	c.t.Helper()
	poll.For(c.t, "the result of a login at "+l.Addr, func(ctx context.Context) error {
		client, err := l.newClient(more...)
		must(c.t, err)
		defer client.Close()
		_, err = client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
		return contains(fmt.Sprint(err), want)
	})
}

// served returns the certificate of a listener.
func (c *rotating) served(trusted, addr string) (leaf *x509.Certificate) {
	c.t.Helper()
	poll.For(c.t, "a certificate from "+trusted, func(ctx context.Context) error {
		conn, err := c.dial(ctx, trusted, addr)
		if err != nil {
			return err
		}
		leaf = conn.(*tls.Conn).ConnectionState().PeerCertificates[0]
		return conn.Close()
	})
	return leaf
}

func (c *rotating) password(user string) string {
	return strings.TrimSpace(c.read("secure/" + user + ".password"))
}

func (c *rotating) clientFile(user, password string) string {
	return strings.NewReplacer(`"admin"`, `"`+user+`"`, c.password("admin"), password).Replace(c.read("secure/admin.properties"))
}

func (c *rotating) expectRefused(user, password string) {
	config, err := readRoots(c.path("secure/ca.pem"))
	must(c.t, err)
	for _, addr := range c.addrs {
		c.expect(login{Addr: addr}.as(scram512, user, password), loginRefused, kgo.DialTLSConfig(config))
	}
}

func rotateAuthority(c *rotating) rotation {
	const renew = "security renew secure --authority"
	c.write("old-ca.pem", c.read("secure/ca.pem"))
	return rotation{
		introduce:  func() { c.gregor(renew); c.reload() },
		switchOver: func() { c.gregor(renew) },
		retire:     func() { c.reload(); c.gregor(renew); c.reload() },
		verify: func() {
			for i, addr := range c.addrs {
				c.served("secure/ca.pem", addr)
				_, err := c.dial(bounded(c.t), "old-ca.pem", addr)
				must(c.t, contains(fmt.Sprint(err), "unknown authority"))
				if trusted := c.read(fmt.Sprintf("secure/broker-%d/ca.pem", i+1)); strings.Count(trusted, "BEGIN") != 1 {
					c.t.Errorf("node %d trusts:\n%s", i+1, trusted)
				}
			}
		},
	}
}

func rotatePasswords(c *rotating) rotation {
	const renew = "security renew secure --passwords"
	admin, broker := c.password("admin"), c.password("broker")
	return rotation{
		introduce:  func() { c.gregor(renew); c.reload() },
		switchOver: func() { c.eventually(renew, "in effect") },
		verify:     func() { c.expectRefused("admin", admin); c.expectRefused("broker", broker) },
	}
}

// rotateProvidedPassword has the settings of the Helm chart.
func rotateProvidedPassword(c *rotating) rotation {
	old := c.password("broker")
	c.write("broker-password", old)
	for i := range c.files {
		c.edit(i, old, "${dir:"+c.dir+":broker-password}")
	}
	return rotation{
		introduce: func() {
			c.write("broker-password", adminPassword)
			c.eventually("health "+c.admin, "broker 1 has a new password", "broker 2 has a new", "broker 3 has a new")
		},
		switchOver: func() { c.eventually("user add broker --replace --password-file broker-password " + c.admin) },
		verify:     func() { c.expectRefused("broker", old) },
	}
}

func rotateCertificates(c *rotating) rotation {
	return rotation{
		introduce: func() { c.gregor("security renew secure") },
		verify: func() {
			for i, addr := range c.addrs {
				path := c.path(fmt.Sprintf("secure/broker-%d/broker.pem", i+1))
				pair, err := tls.LoadX509KeyPair(path, path)
				must(c.t, err)
				c.awaitCertificate("secure/ca.pem", addr, pair.Leaf)
			}
		},
	}
}

func (c *rotating) awaitCertificate(trusted, addr string, want *x509.Certificate) {
	poll.For(c.t, "the new certificate", func(context.Context) error {
		if !c.served(trusted, addr).Equal(want) {
			return errors.New(addr + " has another")
		}
		return nil
	})
}

func rotateKeyStore(c *rotating) rotation {
	c.write("other-ca.pem", c.ca.read("ca.crt"))
	renew := func(password string) {
		c.ca.issue("store", ecKey, "/CN=broker")
		c.ca.pkcs12("store", "store.p12", "-passout", "pass:"+password)
		c.write("store-password", password)
	}
	renew("first")
	logins := c.listen("store", "SSL", "ssl.keystore.type=PKCS12", "ssl.keystore.location="+c.ca.path("store.p12"),
		"ssl.keystore.password=${dir:"+c.dir+":store-password}")
	c.set("gregor.require.authentication=false")
	return rotation{
		introduce: func() { renew("second") },
		retire:    func() { renew("third") },
		verify: func() {
			config, err := c.ca.clientTLS("store")
			must(c.t, err)
			for _, l := range logins {
				c.awaitCertificate("other-ca.pem", l.Addr, config.Certificates[0].Leaf)
			}
		},
	}
}

func rotateJAASFile(c *rotating) rotation {
	write := func(users string) string {
		return c.write("jaas.conf", "plain.KafkaServer {", plainModule, users, ";};")
	}
	c.set("gregor.jaas.config.file=" + write(`user_old="first"`))
	logins := c.listen("plain", "SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN")
	return rotation{
		introduce: func() { write(`user_old="first" user_new="second"`) },
		retire:    func() { write(`user_new="second"`) },
		verify: func() {
			for _, l := range logins {
				c.expect(l.as(plain, "old", "first"), loginRefused)
				c.expect(l.as(plain, "new", "second"), accepted)
			}
		},
	}
}

func rotateKeytab(c *rotating) rotation {
	r := startRealm(c.t)
	c.set("gregor.kerberos.config.file=" + r.Config)
	logins := c.listen("kerberos", "SASL_PLAINTEXT", "sasl.enabled.mechanisms=GSSAPI",
		"gssapi.sasl.jaas.config="+r.broker.module(brokerPrincipal)+";")
	withTicket := func() kgo.Opt {
		client, err := r.alice.logIn("alice")
		must(c.t, err)
		c.t.Cleanup(client.Destroy)
		_, _, err = client.GetServiceTicket(brokerPrincipal)
		must(c.t, err)
		return kgo.SASL(kerberos.Auth{Client: client, Service: "kafka", PersistAfterAuth: true}.AsMechanism())
	}
	expect := func(ticket kgo.Opt, want string) {
		for _, l := range logins {
			c.expect(l.at(strings.Replace(l.Addr, "127.0.0.1", "localhost", 1)), want, ticket)
		}
	}
	old := withTicket()
	return rotation{
		introduce: func() { r.Admin(c.t, "ktadd", "-k", r.broker.keytab, brokerPrincipal) },
		retire: func() {
			expect(old, accepted)
			r.Admin(c.t, "ktremove", "-k", r.broker.keytab, brokerPrincipal, "old")
		},
		verify: func() { expect(old, loginRefused); expect(withTicket(), accepted) },
	}
}

func rotateRevocationList(c *rotating) rotation {
	const openssl = "openssl ca -config crl.cnf -cert ca.crt -keyfile ca.key "
	c.ca.write("crl.cnf", "[ca]", "default_ca=own", "[own]", "database=revoked.txt", "default_md=sha256", "unique_subject=no")
	c.ca.run("touch revoked.txt")
	publish := func() { c.ca.run(openssl + "-gencrl -crldays 365 -out ca.crl") }
	revoke := func(name string) {
		c.ca.issue(name, ecKey, "/CN=app")
		c.ca.run(openssl + "-revoke " + name + ".crt")
		publish()
	}
	publish()
	logins := c.listen("mutual", "SSL", pemKeyStore(c.ca.pem("broker.pem", "broker.key", "broker.crt"), "ssl.client.auth=required",
		"ssl.truststore.location="+c.ca.path("ca.crt"), "gregor.ssl.crl.location="+c.ca.path("ca.crl"))...)
	return rotation{
		introduce: func() { revoke("first") },
		retire:    func() { revoke("second") },
		verify: func() {
			for _, l := range logins {
				for name, want := range map[string]string{"first": "certificate", "second": "certificate", "broker": accepted} {
					l.Certificate = name
					c.expect(l, want)
				}
			}
		},
	}
}

func rotateBucketKeys(c *rotating) rotation {
	weed, err := deps.SeaweedFS(c.t.Context())
	must(c.t, err)
	s3, err := seaweed.Start(c.t.Context(), weed, c.t.TempDir())
	must(c.t, err)
	c.t.Cleanup(s3.Stop)
	var deleted atomic.Bool
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s3.Addr})
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if deleted.Load() && strings.Contains(r.Header.Get("Authorization"), s3.AccessKey) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	c.t.Cleanup(front.Close)
	write := func(id, key string) string {
		return c.write("aws", "AWS_ACCESS_KEY_ID="+id, "AWS_SECRET_ACCESS_KEY="+key)
	}
	c.set("gregor.remote.url=" + seaweed.URL(front.Listener.Addr().String(), "prod") +
		"&credentials.file=" + write(s3.AccessKey, s3.SecretKey))
	return rotation{
		introduce: func() { write(s3.NextAccessKey, s3.NextSecretKey) },
		retire:    func() { deleted.Store(true) },
		verify: func() {
			for _, addr := range c.addrs {
				c.eventually("backup verify -b " + addr + " " + c.admin)
			}
		},
	}
}
