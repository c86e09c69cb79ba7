package command_test

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/mirror"
	"gregor/internal/login/oauthclient"
	"gregor/internal/testkit/certtest"
)

const rightSecret, wrongSecret = "right-hush", "wrong-hush"

// expectLogin checks that create finds a wrong secret, and that records are copied with the right one.
func expectLogin(t *testing.T, source *embedtest.Broker, settings string) {
	t.Helper()
	source.CreateTopic("orders", 1)
	writeOrders(t, source, "a")
	c := embedtest.StartBroker(t, "password.encoder.secret=encoder").Command(mirror.Command)
	c.Flags = append(c.Flags, "--timeout=1m")
	_, _, err := c.Run("create", "old", sourceFlag(t, strings.ReplaceAll(settings, rightSecret, wrongSecret)), "--topics=.*")
	if t.Log(err); err == nil || strings.Contains(err.Error(), "hush") {
		t.Fatal("want a refusal without the secret")
	}
	c.Output("create", "old", sourceFlag(t, settings), "--topics=.*")
	if status := c.Output("status", "--wait=1m", "--format=json"); strings.Contains(status, "hush") {
		t.Errorf("the status has the secret: %s", status)
	}
	c.Prints("orders 1 0 0 0", "verify", sourceFlag(t, settings))
}

// startWithOuterListener returns a broker with a second listener, and the address of that. It may advertise another.
func startWithOuterListener(t *testing.T, protocol, advertised string, settings ...string) (*embedtest.Broker, string) {
	inner, outer := clitest.Listen(t), clitest.Listen(t)
	inner.Close()
	outer.Close()
	listeners, addr := fmt.Sprintf("listeners=PLAINTEXT://%s,OUTER://", inner.Addr()), outer.Addr().String()
	return embedtest.StartBroker(t, append(settings, listeners+addr, "advertised."+listeners+cmp.Or(advertised, addr),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTER:"+protocol, "log.retention.ms=-1")...), addr
}

func TestMirrorLogins(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, secret, _ := r.BasicAuth(); secret != rightSecret {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		token, _ := oauthclient.UnsecuredToken(map[string]any{"sub": "mirror"}, time.Now(), time.Hour)
		fmt.Fprintf(w, `{"access_token":%q}`, token)
	}))
	defer provider.Close()
	ca := certtest.NewAuthority(t, "ca")
	stores := []string{
		"ssl.truststore.location=" + certtest.File(t, ca.CertificatePEM),
		"ssl.keystore.location=" + certtest.File(t, ca.Issue(t, "both").PKCS12(t)),
	}
	const modules, password = "org.apache.kafka.common.security.", "sasl.username=mirror\nsasl.password=" + rightSecret
	for mechanism, tc := range map[string]struct{ server, client string }{
		"PLAIN":         {`plain.PlainLoginModule required user_mirror="` + rightSecret + `";`, password},
		"SCRAM-SHA-512": {"scram.ScramLoginModule required;", password},
		"OAUTHBEARER": {`oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`,
			"sasl.oauthbearer.token.endpoint.url=" + provider.URL + "\nsasl.jaas.config=" + modules +
				`oauthbearer.OAuthBearerLoginModule required clientId="mirror" clientSecret="` + rightSecret + `";`},
	} {
		t.Run(mechanism, func(t *testing.T) {
			source, addr := startWithOuterListener(t, "SASL_SSL", "", append(stores, "sasl.enabled.mechanisms="+mechanism,
				"listener.name.outer.ssl.client.auth=required",
				"listener.name.outer."+strings.ToLower(mechanism)+".sasl.jaas.config="+modules+tc.server)...)
			_, err := source.Admin.AlterUserSCRAMs(t.Context(), nil,
				[]kadm.UpsertSCRAM{{User: "mirror", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: rightSecret}})
			clitest.Check(t, err)
			expectLogin(t, source, strings.Join(append(stores, "bootstrap.servers="+addr, "security.protocol=SASL_SSL",
				"sasl.mechanism="+mechanism, tc.client), "\n"))
		})
	}
}

// mockMSK checks the signature of a login, and passes all other requests to a broker.
type mockMSK struct {
	*embedtest.Broker
	file string // a client's settings, up to the options of the login module

	mu     sync.Mutex
	secret string
	conns  []net.Conn
}

func startMSK(t *testing.T) *mockMSK {
	t.Setenv("AWS_REGION", "eu-west-1") // the mock's address names none
	t.Setenv("AWS_PROFILE", "")
	listener := clitest.Listen(t)
	source, addr := startWithOuterListener(t, "PLAINTEXT", listener.Addr().String())
	m := &mockMSK{Broker: source, secret: rightSecret, file: "bootstrap.servers=" + listener.Addr().String() + `
security.protocol=SASL_PLAINTEXT
sasl.mechanism=AWS_MSK_IAM
sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required `}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			m.mu.Lock()
			m.conns = append(m.conns, conn)
			go serveIAM(conn, addr, m.secret)
			m.mu.Unlock()
		}
	}()
	return m
}

// rotate lets the keys expire, with their sessions.
func (m *mockMSK) rotate(secret string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.secret = secret
	for _, conn := range m.conns {
		conn.Close()
	}
}

func TestMirrorIAMLogin(t *testing.T) {
	msk := startMSK(t)
	expectLogin(t, msk.Broker, msk.file+`awsAccessKeyId="id" awsSessionToken="to+ken" awsSecretAccessKey="`+rightSecret+`";`)
}

// The keys come from a file, so nothing asks for the role of this machine.
func TestMirrorRenewsTheBrokersKeys(t *testing.T) {
	const keys = "aws_access_key_id=id\naws_session_token=to+ken\naws_secret_access_key="
	msk, path := startMSK(t), clitest.WriteFile(t, keys+rightSecret)
	msk.CreateTopic("orders", 1)
	create := []string{"create", "old", sourceFlag(t, msk.file+`awsBrokerCredentials="true";`), "--topics=.*", "--timeout=1m"}
	_, _, err := embedtest.StartBroker(t).Command(mirror.Command).Run(create...)
	if !strings.Contains(fmt.Sprint(err), "start every broker with gregor.mirror.aws.credentials") {
		t.Fatalf("without the operator's consent: %v", err)
	}
	c := embedtest.StartBroker(t, "gregor.mirror.aws.credentials="+path).Command(mirror.Command)
	c.Output(create...)
	clitest.Check(t, os.WriteFile(path, []byte(keys+"next"), 0o600))
	msk.rotate("next")
	writeOrders(t, msk.Broker, "a")
	c.Output("promote", "--yes", "--quiet-period=1ms", "--wait=1m")
}

func serveIAM(client net.Conn, addr, secret string) {
	defer client.Close()
	broker, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer broker.Close()
	go io.Copy(client, broker)
	for loggedIn := false; !loggedIn; {
		var size uint32
		if binary.Read(client, binary.BigEndian, &size) != nil {
			return
		}
		frame, _ := io.ReadAll(io.LimitReader(client, int64(size)))
		r := kbin.Reader{Src: frame}
		req, version, out, _ := kmsg.RequestForKey(r.Int16()), r.Int16(), kbin.AppendInt32(nil, r.Int32()), r.NullableString()
		if req.SetVersion(version); req.IsFlexible() {
			kmsg.SkipTags(&r)
			out = append(out, 0)
		}
		switch req := req.(type) {
		case *kmsg.ApiVersionsRequest:
			_, _ = broker.Write(kbin.AppendBytes(nil, frame))
			continue
		case *kmsg.SASLHandshakeRequest:
			out = (&kmsg.SASLHandshakeResponse{Version: version, SupportedMechanisms: []string{"AWS_MSK_IAM"}}).AppendTo(out)
		case *kmsg.SASLAuthenticateRequest:
			resp := kmsg.SASLAuthenticateResponse{Version: version, SASLAuthBytes: []byte("{}")}
			if loggedIn = req.ReadFrom(r.Src) == nil && isSigned(req.SASLAuthBytes, secret); !loggedIn {
				resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
			}
			out = resp.AppendTo(out)
		default:
			return
		}
		_, _ = client.Write(kbin.AppendBytes(nil, out))
	}
	_, _ = io.Copy(broker, client)
}

// isSigned computes AWS's Signature Version 4 for the expected keys, host and region.
func isSigned(login []byte, secret string) bool {
	var fields map[string]string
	if json.Unmarshal(login, &fields) != nil {
		return false
	}
	day, _, _ := strings.Cut(fields["x-amz-date"], "T")
	scope := day + "/eu-west-1/kafka-cluster/aws4_request"
	query := url.Values{
		"Action": {"kafka-cluster:Connect"}, "X-Amz-Algorithm": {"AWS4-HMAC-SHA256"}, "X-Amz-Credential": {"id/" + scope},
		"X-Amz-Date": {fields["x-amz-date"]}, "X-Amz-Expires": {fields["x-amz-expires"]},
		"X-Amz-Security-Token": {"to+ken"}, "X-Amz-SignedHeaders": {"host"},
	}
	request := fmt.Appendf(nil, "GET\n/\n%s\nhost:127.0.0.1\n\nhost\n%x", query.Encode(), sha256.Sum256(nil))
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", fields["x-amz-date"], scope, sha256.Sum256(request))
	key := []byte("AWS4" + secret)
	for _, part := range append(strings.Split(scope, "/"), text) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	return fields["x-amz-signature"] == fmt.Sprintf("%x", key)
}
