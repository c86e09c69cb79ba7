package securitycheck

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/broker/internal/security/sasl"
	"gregor/internal/login/kerberos/initiator"
)

const kdcTimeout = 10 * time.Second

// kerberosOf returns nil for a listener without GSSAPI.
func (c *checker) kerberosOf(listener string) *sasl.Kerberos {
	if l := c.logins.Listener(listener); l != nil {
		return l.Kerberos()
	}
	return nil
}

func describeKerberos(k *sasl.Kerberos) string {
	var services []string
	for _, p := range k.Keys.Principals() {
		services = append(services, fmt.Sprintf("%s (kvno %s)", p, strings.Trim(fmt.Sprint(k.Keys.Versions(p)), "[]")))
	}
	return "users with a ticket for " + strings.Join(services, " or ")
}

// checkKDC compares each keytab and this machine's clock with the KDC's. Only a broker that logs in at others with
// GSSAPI has to reach the KDC.
func (c *checker) checkKDC(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, kdcTimeout)
	defer cancel()
	for _, address := range c.conf.Listeners {
		switch k := c.kerberosOf(address.Name); {
		case k == nil:
		case k.Verify == nil:
			add(&c.Notes, "the keytab "+k.Keys.Path()+" and the clock were not compared with the KDC's, because the broker "+
				"does not log in there; use kvno -k")
		default:
			needed := c.conf.InCluster() && address.Name == c.conf.InterBrokerListener && c.peerMechanism() == sasl.GSSAPI
			switch err := k.Verify(ctx); {
			case err == nil:
				c.acceptedByKDC = append(c.acceptedByKDC, address.Name)
				add(&c.Notes, "the KDC accepts the keytab "+k.Keys.Path()+", and the clocks agree")
			case errors.Is(err, initiator.ErrNoKDC) && !needed:
				add(&c.Warnings, fmt.Sprintf("the keytab %s and the clock were not compared with the KDC's: %v", k.Keys.Path(), err))
			default:
				c.fail(fmt.Errorf("cannot log in at the KDC with the keytab %s: %w", k.Keys.Path(), err))
			}
		}
	}
}
