package tlsconfig

import (
	"cmp"
	"crypto/tls"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"strings"
	"testing"

	"gregor/broker/internal/core/filewatch"
	"gregor/broker/internal/core/jobs"
	"gregor/internal/config"
	"gregor/internal/testkit/certtest"
)

// fixture is a Set with the listener SSL, whose stores are files.
type fixture struct {
	*testing.T
	ca                   *certtest.Identity
	keyStore, trustStore string
	set                  *Set
	jobs                 *jobs.Supervisor
	watcher              *filewatch.Watcher
	stopWatcher          func()
	log                  strings.Builder
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{T: t, ca: certtest.NewAuthority(t, "ca")}
	f.keyStore, f.trustStore = certtest.File(t, f.ca.Issue(t, "broker").KeyStore()), certtest.File(t, f.ca.CertificatePEM)
	f.jobs = jobs.NewSupervisor(slog.New(slog.DiscardHandler))
	t.Cleanup(f.jobs.Stop)
	f.set = NewSet(slog.New(slog.NewTextHandler(&f.log, nil)))
	f.watcher = filewatch.New(f.jobs)
	f.watcher.Add(f.set.Source())
	f.stopWatcher = f.watcher.Start()
	t.Cleanup(func() { f.stopWatcher() })
	return f
}

type values = map[string]string

// apply prepares and commits the defaults of the fixture, overridden by static and then by the other layers.
func (f *fixture) apply(static values, layers ...config.Layer) error {
	f.Helper()
	all := values{
		"listeners": "SSL://localhost:0", "ssl.keystore.location": f.keyStore, "ssl.truststore.location": f.trustStore,
	}
	maps.Copy(all, static)
	conf, _, err := config.NewServer(append(layers, config.Layer{Origin: "file", Values: all})...)
	if err != nil {
		f.Fatal(err)
	}
	update, err := f.set.Prepare(conf)
	if err == nil {
		update.Commit()
	}
	return err
}

func (f *fixture) start(static values) *Listener {
	f.Helper()
	if err := f.apply(static); err != nil {
		f.Fatal(err)
	}
	return f.set.Listener("SSL")
}

// logged counts a text in the log, which is written under Set.mu.
func (f *fixture) logged(text string) int {
	f.set.mu.Lock()
	defer f.set.mu.Unlock()
	return strings.Count(f.log.String(), text)
}

func (f *fixture) write(path, content string) {
	f.Helper()
	// A new file, as most tools make one. The clock of a file system may not tick between two writes.
	if err := os.Rename(certtest.File(f, content), path); err != nil {
		f.Fatal(err)
	}
}

// handshake returns the state of the client, and the name that the listener gives it.
func (f *fixture) handshake(c *tls.Config) (state tls.ConnectionState, user string, err error) {
	l := f.set.Listener("SSL")
	clientEnd, serverEnd := bufferedPipe()
	client, server := tls.Client(clientEnd, c), tls.Server(serverEnd, l.ServerConfig())
	defer clientEnd.Close()
	defer serverEnd.Close()
	result := make(chan error)
	go func() { result <- client.Handshake() }()
	err = server.Handshake()
	if err = cmp.Or(<-result, err); err == nil {
		user, err = l.Principal(server.ConnectionState())
	}
	return client.ConnectionState(), user, err
}

// bufferedPipe is a net.Pipe on which both sides can write at once, as they do when a handshake fails.
func bufferedPipe() (a, b net.Conn) {
	a, innerA := net.Pipe()
	b, innerB := net.Pipe()
	go io.Copy(innerA, innerB)
	go io.Copy(innerB, innerA)
	return a, b
}

// served returns the common name of the certificate that a new connection gets.
func (f *fixture) served() string {
	f.Helper()
	state, _, err := f.handshake(f.ca.Client(nil))
	if err != nil {
		f.Fatal(err)
	}
	return state.PeerCertificates[0].Subject.CommonName
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}
