package security

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/peer"
)

// storeUntil writes a key store with the broker's key, and a certificate that expires at the given time.
func (a authority) storeUntil(name string, expiry time.Time) string {
	issuer, err := tls.LoadX509KeyPair(a.path("ca.crt"), a.path("ca.key"))
	must(a.t, err)
	broker, err := tls.LoadX509KeyPair(a.path("broker.crt"), a.path("broker.key"))
	must(a.t, err)
	broker.Leaf.NotAfter = expiry
	der, err := x509.CreateCertificate(rand.Reader, broker.Leaf, issuer.Leaf, broker.Leaf.PublicKey, issuer.PrivateKey)
	must(a.t, err)
	return a.write(name, a.read("broker.key"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
}

func TestOneNodeHasAnExpiredCertificate(t *testing.T) {
	long.Only(t)
	t.Parallel()
	for _, metadata := range []string{"quorum", "ZooKeeper"} {
		for _, clientAuth := range []string{"none", "required"} {
			for _, other := range []string{"running", "down"} {
				t.Run(metadata+" "+clientAuth+" "+other, func(t *testing.T) {
					t.Parallel()
					zooKeeper := ""
					if metadata == "ZooKeeper" {
						zooKeeper = peer.ZooKeeper(t) + "/expired-" + clientAuth + other
					}
					expireOneNode(newConversion(t, zooKeeper), clientAuth, other == "down")
				})
			}
		}
	}
}

// expireOneNode lets the certificate of a node expire that leads the quorum and the partition, and is the controller.
func expireOneNode(c *conversion, clientAuth string, otherIsDown bool) {
	t := c.t
	c.stopAll()
	c.rounds[1] += "\nlistener.name.sasl_ssl.ssl.client.auth=" + clientAuth
	c.configure(2, 0, 1, 2)
	store := func(node int) string { return fmt.Sprint("node", node, ".pem") }
	for i := range c.nodes {
		c.edit(i, c.ca.path("node.pem"), c.ca.storeUntil(store(i), time.Now().AddDate(1, 0, 0)))
	}
	c.start(0, 1, 2)
	c.awaitHealthy()
	expiring := 0
	status, _ := c.command(t.Context(), "cluster status "+c.admin).Output() // it shows the leader even if it fails
	if leader := regexp.MustCompile(`(?m)^ *(\d) +leader`).FindSubmatch(status); leader != nil {
		expiring = int(leader[1][0] - '0')
	}
	first, second := (expiring+1)%3, (expiring+2)%3
	renew := func(expiry time.Time) {
		c.ca.storeUntil(store(expiring), expiry)
		c.gregor(fmt.Sprint("reload --pid ", c.nodes[expiring].PID()))
	}
	expiry := time.Now().Add(30 * time.Second)
	renew(expiry)
	for _, i := range []int{first, second} { // they lose their roles, and see the new certificate
		c.nodes[i].Stop(t)
		c.start(i)
		c.awaitInSync(i, -1)
	}
	c.startLoad()
	if otherIsDown {
		c.nodes[first].Stop(t)
	}
	time.Sleep(time.Until(expiry))
	c.nodes[first].Stop(t)
	c.start(first)

	c.awaitInSync(first, expiring)
	c.verify()
	renew(time.Now().AddDate(1, 0, 0))
	c.awaitHealthy()

	c.nodes[expiring].Stop(t)
	c.ca.storeUntil(store(expiring), expiry)
	code, output := harness.Run(t, harness.Config{File: c.files[expiring]}, patience)
	if code == 0 || !strings.Contains(output, "so other brokers would refuse this one; renew it") {
		t.Errorf("a start with the expired certificate exits with %d: %s", code, output)
	}
}

// awaitInSync waits until a node is in the ISR, and another is neither the leader nor the controller.
func (c *conversion) awaitInSync(node, sidelined int) {
	c.t.Helper()
	admin := kadm.NewClient(c.connect())
	poll.For(c.t, fmt.Sprint("node ", node, " to be in sync"), func(ctx context.Context) error {
		metadata, err := admin.Metadata(ctx, "load")
		if err != nil {
			return err
		}
		p := metadata.Topics["load"].Partitions[0]
		if int(metadata.Controller) == sidelined || int(p.Leader) == sidelined || !slices.Contains(p.ISR, int32(node)) {
			return fmt.Errorf("the controller is %d, and the partition is %+v", metadata.Controller, p)
		}
		return nil
	})
}
