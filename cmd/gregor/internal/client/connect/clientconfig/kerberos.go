package clientconfig

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/internal/login/clientauth"
	"gregor/internal/login/jaas"
	"gregor/internal/login/kerberos"
	"gregor/internal/login/kerberos/initiator"
	"gregor/internal/login/kerberos/krb5conf"
)

const (
	kerberosMechanism = clientauth.GSSAPI
	serviceNameKey    = "sasl.kerberos.service.name"
	kinitKey          = "sasl.kerberos.kinit.cmd"

	// Only librdkafka has these.
	keytabKey    = "sasl.kerberos.keytab"
	principalKey = "sasl.kerberos.principal"
)

// TicketError is a failure to get a Kerberos ticket. Its message has the fix. It does not unwrap, so that a KDC that is
// down is not taken for a broker that is down.
type TicketError struct{ error }

// ticketMechanism marks the errors of GSSAPI that happen before the broker is asked.
type ticketMechanism struct {
	*initiator.Mechanism
	note        string // ends each error
	lacksTicket atomic.Bool
}

// LacksTicket reports whether a Kerberos login has begun and has got no ticket. A timeout is then the KDC's.
func (c Config) LacksTicket() bool {
	m, ok := c.SASL.(*ticketMechanism)
	return ok && m.lacksTicket.Load()
}

func (m *ticketMechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	m.lacksTicket.Store(true)
	session, token, err := m.Mechanism.Authenticate(ctx, address)
	if err != nil {
		return nil, nil, TicketError{fmt.Errorf("%w%s", err, m.note)}
	}
	m.lacksTicket.Store(false)
	return session, token, nil
}

func (f file) kerberos() (sasl.Mechanism, error) {
	login, err := f.kerberosLogin()
	if err != nil {
		return nil, err
	}
	realm, err := krb5conf.Load("", f.getenv)
	if err != nil {
		return nil, err
	}
	m := new(ticketMechanism)
	if f.get(kinitKey) != "" && !login.UseKeytab {
		m.note = " (gregor does not run " + kinitKey + ")"
	}
	if m.Mechanism, err = initiator.New(login, realm); err != nil {
		return nil, fmt.Errorf("%s: %w%s", f.path, err, m.note)
	}
	return m, nil
}

// kerberosLogin says where the credentials are, and which service the brokers are.
func (f file) kerberosLogin() (login kerberos.Login, err error) {
	hasLine := f.get(jaasKey) != ""
	switch {
	case f.get(handlerKey) != "":
		err = f.errorf(handlerKey, "not supported with GSSAPI; remove it, or set another sasl.mechanism")
	case hasLine && f.get(keytabKey) != "":
		err = f.errorf(keytabKey, "cannot be combined with %s; remove one", jaasKey)
	case hasLine, jaas.ConfigFile(f.javaOptions) != "" && f.get(keytabKey)+f.get(principalKey) == "":
		login, err = f.javaKerberosLogin()
	case f.get("sasl.mechanism")+f.get(serviceNameKey)+f.get(keytabKey)+f.get(principalKey) == "":
		err = f.errorf("sasl.mechanism", "is not set; choose %s", clientauth.Mechanisms)
	default:
		login = f.librdkafkaKerberosLogin()
	}
	login.ServiceName = cmp.Or(login.ServiceName, f.get(serviceNameKey), "kafka")
	return login, err
}

func (f file) javaKerberosLogin() (none kerberos.Login, err error) {
	m, err := f.loginModule(kerberosMechanism)
	if err != nil {
		return none, err
	}
	if !(jaas.Module{Class: m.class}).IsKerberos() {
		return none, m.errorf("GSSAPI (Kafka's default) needs the login module %s; for another login, set sasl.mechanism",
			jaas.KerberosModule)
	}
	login, err := kerberos.ParseLogin(m.options)
	switch service, principal := f.get(serviceNameKey), f.get(principalKey); {
	case err != nil:
		return none, m.errorf("%w", err)
	case !login.UseKeytab && !login.UseTicketCache:
		return none, m.errorf("gregor asks for no Kerberos password; set useKeyTab=true, or useTicketCache=true and run kinit")
	case service != "" && login.ServiceName != "" && service != login.ServiceName:
		return none, f.errorf(serviceNameKey, "the login module has serviceName=%q; remove one of the two", login.ServiceName)
	case principal != "" && principal != login.Principal:
		return none, f.errorf(principalKey, "differs from the principal in %s; remove one", jaasKey)
	}
	return login, nil
}

// librdkafkaKerberosLogin takes the keytab that librdkafka would hand to kinit, and without one the ticket cache.
func (f file) librdkafkaKerberosLogin() kerberos.Login {
	const defaultPrincipal = "kafkaclient"
	principal := f.get(principalKey)
	if keytab := f.get(keytabKey); keytab != "" {
		return kerberos.Login{UseKeytab: true, Keytab: kerberos.FilePath(keytab), Principal: cmp.Or(principal, defaultPrincipal)}
	}
	if principal == defaultPrincipal { // templates have it, whoever ran kinit
		principal = ""
	}
	return kerberos.Login{UseTicketCache: true, Principal: principal}
}
