package security

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	krbclient "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"

	"gregor/compat/internal/kdc"
)

const (
	kerberosModule  = "com.sun.security.auth.module.Krb5LoginModule required"
	brokerPrincipal = "kafka/localhost"
)

// credentials are the keytab of a principal, and a cache that kinit has filled with it.
type credentials struct {
	kdc           *kdc.Server
	keytab, cache string
}

func (c credentials) module(principal string) string {
	return fmt.Sprintf(`%s useKeyTab=true storeKey=true keyTab=%q principal="%s@%s"`, kerberosModule, c.keytab, principal, kdc.Realm)
}

// environment returns the variables for a client's process. Without Kerberos, they are the test's own.
func (c credentials) environment() []string {
	if c.kdc == nil {
		return os.Environ()
	}
	return slices.Concat(os.Environ(), c.kdc.Env(), []string{
		"KRB5CCNAME=FILE:" + c.cache,
		// Old clients ask an internal class of the JDK for the default realm.
		"JDK_JAVA_OPTIONS=--add-exports=java.security.jgss/sun.security.krb5=ALL-UNNAMED -Djava.security.krb5.conf=" + c.kdc.Config,
	})
}

// mechanism returns franz-go's own GSSAPI.
func (c credentials) mechanism(principal string) (sasl.Mechanism, error) {
	client, err := c.logIn(principal)
	return kerberos.Auth{Client: client, Service: "kafka"}.AsMechanismWithClose(), err
}

func (c credentials) logIn(principal string) (*krbclient.Client, error) {
	config, err := krbconfig.Load(c.kdc.Config)
	if err != nil {
		return nil, err
	}
	keys, err := keytab.Load(c.keytab)
	if err != nil {
		return nil, err
	}
	client := krbclient.NewWithKeytab(principal, kdc.Realm, keys, config)
	return client, client.Login()
}

// realm is a KDC that knows the brokers and the user alice.
type realm struct {
	*kdc.Server
	broker, alice credentials
}

func startRealm(t *testing.T) realm {
	r := realm{Server: kdc.Start(t)}
	r.broker, r.alice = r.add(t, brokerPrincipal), r.add(t, "alice")
	return r
}

func (r realm) add(t *testing.T, principal string) credentials {
	path := r.Add(t, principal)
	return credentials{r.Server, path, r.Kinit(t, principal, path)}
}

// newServer returns a broker with an authorizer. The name rules have no user for eve.
func (r realm) newServer(t *testing.T, ca authority, settings ...string) *server {
	return newServer(t, ca, append([]string{
		"gregor.kerberos.config.file=" + r.Config, "sasl.kerberos.service.name=kafka",
		"sasl.kerberos.principal.to.local.rules=RULE:[1:$1](alice|bob)s/^/user-/,RULE:[2:$1](kafka)",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:kafka;User:user-alice",
	}, settings...)...)
}

// listen adds a listener and returns the login of alice there, by the host name in the broker's principal.
func (r realm) listen(s *server, name, protocol string, settings ...string) login {
	l := s.listen(name, protocol, append(settings, "gssapi.sasl.jaas.config="+r.broker.module(brokerPrincipal)+";")...)
	return l.at(strings.Replace(l.Addr, "127.0.0.1", "localhost", 1)).withKerberos("alice", r.alice)
}

// withKerberos returns the login of a principal at the same listener.
func (l login) withKerberos(principal string, c credentials) login {
	l = l.as(gssapi, principal, "")
	l.kerberos = c
	return l
}
