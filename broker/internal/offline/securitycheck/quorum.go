package securitycheck

import (
	"context"
	"crypto/tls"
	"slices"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/tlsconfig"
)

func (c *checker) peerMechanism() string {
	return strings.ToUpper(c.conf.Lookup(c.conf.InterBrokerListener, "", "sasl.mechanism.inter.broker.protocol").Value)
}

// checkPeerLogin adds the users that a new cluster with the built-in quorum will create, and compares the password
// with which this node logs in at the others with the stored one.
func (c *checker) checkPeerLogin(ctx context.Context, stored scram.Offline) error {
	l := c.logins.Listener(c.conf.InterBrokerListener)
	if !c.conf.InQuorum() || l == nil {
		return nil
	}
	own := l.SCRAMLogin(c.peerMechanism())
	if own == nil {
		return nil
	}
	unused, err := stored.Unused(ctx)
	if err != nil {
		return err
	}
	for user, password := range own.Passwords() {
		if unused && c.users[user] == nil {
			c.users[user] = []string{own.Mechanism.String()}
			c.fail(c.logins.Users().SetPassword(user, password))
		}
	}
	credential, known := c.logins.Users().Get(own.User, own.Mechanism)
	if known {
		known, _ = own.Mechanism.Matches(credential, own.Password)
	}
	if !known {
		c.warnf("this node logs in at the others as %s, and its copy of the metadata has no such user with that "+
			"password; unless the user has changed since the node stopped, correct sasl.jaas.config of listener %s, "+
			"or run gregor security user create; if the password is lost, see gregor.cluster.reset.password",
			own.User, c.conf.InterBrokerListener)
	}
	return nil
}

// checkPeerPrincipal checks who may send the quorum's messages. secure is nil if the inter-broker listener has no TLS.
func (c *checker) checkPeerPrincipal(secure *tlsconfig.Listener) {
	name, settings := c.conf.InterBrokerListener, c.conf.Authorization
	if !settings.Enabled {
		add(&c.Notes, "whoever gets in on listener "+name+" can change the cluster's metadata, including its users")
		return
	}
	principal := api.Anonymous()
	if l := c.logins.Listener(name); l != nil {
		principal.Name = l.ClientUser(c.peerMechanism())
	} else if secure != nil && secure.ClientAuth() != tls.NoClientCert {
		principal.Name, _, _ = secure.NameOf(secure.Chain()[0])
	}
	if principal.Name != "" && !slices.Contains(settings.SuperUsers, principal.String()) {
		c.warnf("this node is %s to the others, and a node without the cluster's ACLs allows only super users; "+
			"add %[1]s to super.users on all nodes", principal)
	}
}
