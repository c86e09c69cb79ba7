package security

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
)

// askForVersions sends the one request that needs no login, and reads the response.
func askForVersions(conn net.Conn) error {
	if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)); err != nil {
		return err
	}
	var size int32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, conn, int64(size))
	return err
}

// TestConnectionsThatNeverLogIn holds 1,000 connections at different points before the login. Half of them begin a
// request of the largest size allowed, which would take 250 MiB if the broker believed them.
func TestConnectionsThatNeverLogIn(t *testing.T) {
	t.Parallel()
	const connections, allowance = 1000, 64 << 10
	ca := newAuthority(t)
	s := newServer(t, ca, "sasl.enabled.mechanisms=PLAIN")
	secure := s.listen("secure", "SASL_SSL", keyStore(ca.pkcs12("broker", "broker.p12"), plainUsers("admin", adminPassword))...)
	open := s.listen("open", "SASL_PLAINTEXT", plainUsers("admin", adminPassword))
	broker := harness.Start(t, s.config())
	admin := secure.as(plain, "admin", adminPassword)
	createTopics(t, admin.admin(t), "honest")
	config, err := ca.clientTLS("")
	must(t, err)

	large := kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.SASLHandshakeRequest{Version: 1}, 1)
	binary.BigEndian.PutUint32(large, 512<<10)
	large = append(large, make([]byte, 256<<10)...)
	begin := func(conn net.Conn) {
		// The broker may stop reading, or close the connection: either is a way to keep its memory.
		_ = conn.SetWriteDeadline(time.Now().Add(10 * time.Millisecond))
		_, _ = conn.Write(large)
	}

	before := broker.RSS(t)
	peak, files := before, 0
	for i := range connections {
		addr := []string{secure.Addr, secure.Addr, secure.Addr, open.Addr}[i%4]
		conn, err := net.Dial("tcp", addr)
		must(t, err)
		defer conn.Close()
		switch i % 4 {
		case 0: // silent before the TLS handshake
		case 1:
			must(t, askForVersions(tls.Client(conn, config)))
		case 2:
			encrypted := tls.Client(conn, config)
			must(t, encrypted.HandshakeContext(t.Context()))
			begin(encrypted)
		case 3:
			begin(conn)
		}
		if i%50 == 49 {
			peak, files = max(peak, broker.RSS(t)), max(files, broker.OpenFiles(t))
		}
	}
	must(t, franzJob(bounded(t), job{login: admin, Topic: "honest", Records: 3}))
	peak = max(peak, broker.RSS(t))
	t.Logf("%d MiB before, and at most %d MiB with %d open files", before>>20, peak>>20, files)
	if !harness.Race() && peak-before > connections*allowance {
		t.Errorf("the broker has grown by %d bytes for each connection, want at most %d", (peak-before)/connections, allowance)
	}
}
