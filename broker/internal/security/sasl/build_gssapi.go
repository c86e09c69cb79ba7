package sasl

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"gregor/broker/internal/security/sasl/gssapi"
	"gregor/internal/login/clientauth"
	"gregor/internal/login/jaas"
	"gregor/internal/login/kerberos"
	"gregor/internal/login/kerberos/initiator"
	"gregor/internal/login/kerberos/krb5conf"
)

// GSSAPI is the name of the mechanism for Kerberos.
const GSSAPI = "GSSAPI"

const (
	serviceNameKey  = "sasl.kerberos.service.name"
	krb5ConfKey     = "gregor.kerberos.config.file"
	kerberosExample = jaas.KerberosModule + ` required useKeyTab=true storeKey=true keyTab="PATH" principal="kafka/HOST@REALM";`
)

// Kerberos is the GSSAPI of a listener.
type Kerberos struct {
	Keys *gssapi.Keys
	// Verify logs in at the KDC with the keytab, which shows a stale key or a wrong clock. It is nil if the broker does
	// not log in there.
	Verify func(context.Context) error
}

// Kerberos returns nil if GSSAPI is not enabled.
func (l *Listener) Kerberos() *Kerberos { return l.mechanisms[GSSAPI].kerberos }

func (b *builder) gssapi(s *site) (mechanism, error) {
	login, err := s.kerberosLogin()
	if err != nil {
		return mechanism{}, err
	}
	file := s.conf.Lookup("", "", krb5ConfKey)
	realm, err := krb5conf.Load(file.Value, os.Getenv)
	if err != nil {
		return mechanism{}, file.Errorf("%v", err)
	}
	login.Keytab = cmp.Or(login.Keytab, realm.DefaultKeytab)
	service, err := serviceOf(login, realm.DefaultRealm)
	if err != nil {
		return mechanism{}, s.source.Errorf("%v", err)
	}
	b.next.files.Add(login.Keytab)
	keys, err := gssapi.OpenKeys(login.Keytab, service)
	if err != nil {
		return mechanism{}, s.source.Errorf("%v", err)
	}
	ruleList := s.setting(gssapi.RulesKey)
	rules, err := gssapi.ParseRules(ruleList.List(), cmp.Or(realm.DefaultRealm, commonRealm(keys.Principals())))
	if err != nil {
		return mechanism{}, ruleList.Errorf("%v", err)
	}
	b.checkServiceNames(s, login.ServiceName, keys.Principals())
	acceptor := &gssapi.Acceptor{
		Keys: keys, Rules: rules, Replays: b.set.replays, EncTypes: realm.EncTypes, Skew: realm.ClockSkew, Now: b.set.now,
		Encrypted: s.conf.Protocol(s.address.Name).TLS(),
	}
	m := mechanism{
		begin:    func() Exchange { return &gssapiExchange{acceptor: acceptor} },
		knows:    func(user string) bool { return !strings.ContainsAny(user, "/@") },
		kerberos: &Kerberos{Keys: keys},
	}
	if service.Principal == nil || login.AcceptOnly {
		m.noClient = s.source.Errorf(`with principal="*" or isInitiator=false this broker cannot log in at the others; ` +
			"name its principal, and remove isInitiator")
		return m, nil
	}
	login.ServiceName = cmp.Or(login.ServiceName, service.Principal.Components[0])
	client, err := b.kerberosClient(s, login, realm)
	if err != nil {
		return mechanism{}, s.source.Errorf("%v", err)
	}
	m.client, m.kerberos.Verify = client, client.Verify
	if m.user, err = rules.Apply(*service.Principal); err != nil {
		m.noClient = ruleList.Errorf("this broker could not log in at the others: %v", err)
	}
	return m, nil
}

// kerberosClient keeps the tickets of the listener's earlier client, so that a change of settings does not need the KDC.
func (b *builder) kerberosClient(s *site, login kerberos.Login, realm *krb5conf.Config) (*initiator.Mechanism, error) {
	login.UseTicketCache = false // a broker always has its keytab, which does not expire
	client, err := initiator.New(login, realm)
	if l := b.set.Listener(s.address.Name); l != nil && err == nil {
		if old, ok := l.mechanisms[GSSAPI].client.(clientauth.Guarded); ok {
			client.KeepTickets(old.Mechanism.(*initiator.Mechanism))
		}
	}
	return client, err
}

// kerberosLogin returns the options of the first Krb5LoginModule, with the service name of the settings.
func (s *site) kerberosLogin() (kerberos.Login, error) {
	i := slices.IndexFunc(s.modules, jaas.Module.IsKerberos)
	if enabled := s.conf.Lookup(s.address.Name, "", enabledKey); i < 0 && !enabled.Given() {
		return kerberos.Login{}, enabled.Errorf("listener %s uses SASL, and Kafka's default GSSAPI (Kerberos) needs a "+
			"Krb5LoginModule in %s; add one, or set this key to %s", s.address.Name, s.fullKey(lineKey), otherMechanisms)
	}
	if i < 0 {
		return kerberos.Login{}, s.missingModule(kerberosExample + " (without Kerberos, set " + enabledKey + " to " + otherMechanisms + ")")
	}
	login, err := kerberos.ParseLogin(s.modules[i].Options)
	name := s.setting(serviceNameKey)
	switch {
	case err != nil:
		return login, s.source.Errorf("%v", err)
	case !login.UseKeytab || login.Principal == "":
		return login, s.source.Errorf("listener %s needs a keytab and a principal to check tickets: %s", s.address.Name, kerberosExample)
	case name.Value != "" && login.ServiceName != "" && name.Value != login.ServiceName:
		return login, name.Errorf("the login module has serviceName=%q; remove one of the two", login.ServiceName)
	}
	login.ServiceName = cmp.Or(login.ServiceName, name.Value)
	return login, nil
}

func serviceOf(login kerberos.Login, defaultRealm string) (gssapi.Service, error) {
	if login.Principal == "*" {
		return gssapi.Service{Name: login.ServiceName}, nil
	}
	p, err := kerberos.ParsePrincipal(login.Principal, defaultRealm)
	if err == nil && p.Realm == "" {
		err = fmt.Errorf("the principal %s has no realm, and there is no krb5.conf with a default_realm; add @REALM", p)
	}
	return gssapi.Service{Principal: &p}, err
}

// commonRealm stands in for the default realm where there is no krb5.conf. It is empty if the realms differ.
func commonRealm(own []kerberos.Principal) string {
	if slices.ContainsFunc(own, func(p kerberos.Principal) bool { return p.Realm != own[0].Realm }) {
		return ""
	}
	return own[0].Realm
}

// checkServiceNames warns if clients will ask for another principal than the listener's. That may still work, because
// DNS and the KDC can have aliases.
func (b *builder) checkServiceNames(s *site, serviceName string, own []kerberos.Principal) {
	has := func(i int, component string) bool {
		return component == "" || slices.ContainsFunc(own, func(p kerberos.Principal) bool {
			return i < len(p.Components) && strings.EqualFold(p.Components[i], component)
		})
	}
	exact := func(p kerberos.Principal) bool { return p.Components[0] == serviceName }
	if !has(0, serviceName) {
		b.warn(serviceNameKey, fmt.Sprintf("is %s, but listener %s has the principal %s", serviceName, s.address.Name, own[0]))
	} else if serviceName != "" && !slices.ContainsFunc(own, exact) {
		b.warn(serviceNameKey, fmt.Sprintf("is %s, but the principal is %s; only Active Directory ignores case", serviceName, own[0]))
	}
	for _, advertised := range s.conf.Advertised {
		if advertised.Name == s.address.Name && !has(1, advertised.Host) {
			b.warn("advertised.listeners", fmt.Sprintf("clients of listener %s will ask for a Kerberos ticket for the host %s, "+
				"but its principal is %s; advertise the principal's host, unless this is an alias", advertised.Name, advertised.Host, own[0]))
		}
	}
}
