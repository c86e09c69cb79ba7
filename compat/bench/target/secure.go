package target

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/compat/bench/raw"
)

const scramUser = "load"

// Login is how clients reach a secured cluster.
type Login struct {
	addrs    []string
	roots    *x509.CertPool
	password string
}

// Secure gives a cluster that has not started an authorizer and two more listeners: one with TLS and SCRAM for clients,
// and one with mutual TLS for the brokers. Addr stays plain, for the setup. Call Login.Grant once the cluster runs.
func (c *Cluster) Secure() (*Login, error) {
	store, certificate, err := selfSigned()
	if err != nil {
		return nil, err
	}
	login := &Login{roots: x509.NewCertPool(), password: rand.Text()}
	login.roots.AddCert(certificate)
	var peers []string
	for len(peers) < len(c.Brokers) {
		addr, err := freeAddr()
		if err != nil {
			return nil, err
		}
		if !slices.Contains(peers, addr) && !slices.ContainsFunc(c.Brokers, func(b *Broker) bool { return b.Addr == addr }) {
			peers, login.addrs = append(peers, addr), append(login.addrs, nextPort(addr))
		}
	}
	trusted := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw})
	for i, b := range c.Brokers {
		keyFile, trustFile := filepath.Join(b.Dir, "keystore.pem"), filepath.Join(b.Dir, "truststore.pem")
		if err := errors.Join(os.WriteFile(keyFile, store, 0o600), os.WriteFile(trustFile, trusted, 0o600)); err != nil {
			return nil, err
		}
		listeners := fmt.Sprintf("PLAINTEXT://%s,SSL://%s,SASL_SSL://%s", b.Addr, peers[i], login.addrs[i])
		set := []string{
			"advertised.listeners=" + listeners, "inter.broker.listener.name=SSL", "listener.name.ssl.ssl.client.auth=required",
			"ssl.keystore.type=PEM", "ssl.keystore.location=" + keyFile,
			"ssl.truststore.type=PEM", "ssl.truststore.location=" + trustFile,
			"sasl.enabled.mechanisms=SCRAM-SHA-512",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users=User:ANONYMOUS;User:" + certificate.Subject.String(),
		}
		if !b.Kind.JVM() {
			if len(peers) > 1 { // a single broker has no quorum
				set = append(set, "gregor.cluster="+strings.Join(peers, ","))
			}
			b.Kind = b.Kind.With(append(set, "listeners="+listeners)...)
			continue
		}
		err := addProperties(b.Dir, append(set, "listeners="+listeners+",CONTROLLER://"+nextPort(b.Addr),
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
			"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;"))
		if err != nil {
			return nil, err
		}
	}
	return login, nil
}

func addProperties(dir string, set []string) error {
	text, err := os.ReadFile(properties(dir))
	if err != nil {
		return err
	}
	return os.WriteFile(properties(dir), append(text, strings.Join(set, "\n")+"\n"...), 0o644)
}

// Options returns the options of a client that logs in.
func (l *Login) Options() []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(l.addrs...),
		kgo.DialTLSConfig(&tls.Config{RootCAs: l.roots}),
		kgo.SASL(scram.Auth{User: scramUser, Pass: l.password}.AsSha512Mechanism()),
	}
}

// Grant lets the user produce to a topic and consume it in a group of the same name, and then creates the user. So a
// broker that accepts the login also has the ACLs.
func (l *Login) Grant(c *raw.Conn, topic string) error {
	acls := kmsg.NewPtrCreateACLsRequest()
	acls.SetVersion(2)
	allow := func(resource kmsg.ACLResourceType, operation kmsg.ACLOperation) {
		acls.Creations = append(acls.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: resource, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + scramUser, Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
		})
	}
	allow(kmsg.ACLResourceTypeTopic, kmsg.ACLOperationWrite)
	allow(kmsg.ACLResourceTypeTopic, kmsg.ACLOperationRead)
	allow(kmsg.ACLResourceTypeGroup, kmsg.ACLOperationRead)
	response, err := c.Do(acls)
	if err != nil {
		return err
	}
	for _, result := range response.(*kmsg.CreateACLsResponse).Results {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			return fmt.Errorf("CreateAcls: %w", err)
		}
	}
	return l.createUser(c)
}

func (l *Login) createUser(c *raw.Conn) error {
	const scramSHA512, iterations = 2, 4096
	salt := []byte(rand.Text())
	salted, err := pbkdf2.Key(sha512.New, l.password, salt, iterations, sha512.Size)
	if err != nil {
		return err
	}
	request := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	request.Upsertions = []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: scramUser, Mechanism: scramSHA512, Iterations: iterations, Salt: salt, SaltedPassword: salted},
	}
	response, err := c.Do(request)
	if err != nil {
		return err
	}
	for _, result := range response.(*kmsg.AlterUserSCRAMCredentialsResponse).Results {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			return fmt.Errorf("AlterUserScramCredentials: %w", err)
		}
	}
	return nil
}
