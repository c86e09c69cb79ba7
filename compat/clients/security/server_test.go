package security

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/compat/harness"
)

// server collects the server.properties of one broker.
type server struct {
	ca       authority
	files    folder
	metrics  string
	settings []string

	listeners, protocols []string
}

func newServer(t *testing.T, ca authority, settings ...string) *server {
	return &server{ca: ca, files: newFolder(t), metrics: harness.FreeAddr(t), settings: settings}
}

// listen adds a listener with settings that get its prefix, and returns a login there that has no credentials yet.
func (s *server) listen(name, protocol string, settings ...string) login {
	addr := harness.FreeAddr(s.files.t)
	s.listeners = append(s.listeners, strings.ToUpper(name)+"://"+addr)
	s.protocols = append(s.protocols, strings.ToUpper(name)+":"+protocol)
	for _, setting := range settings {
		s.settings = append(s.settings, "listener.name."+name+"."+setting)
	}
	return login{ca: s.ca, Addr: addr, Protocol: protocol}
}

// properties returns the settings that Kafka understands too. The first listener is the one between brokers.
func (s *server) properties() []string {
	first, _, _ := strings.Cut(s.protocols[0], ":")
	return slices.Concat([]string{
		"log.dirs=" + s.files.path("data"),
		"listeners=" + strings.Join(s.listeners, ","),
		"listener.security.protocol.map=" + strings.Join(s.protocols, ","),
		"inter.broker.listener.name=" + first,
	}, s.settings)
}

func (s *server) config() harness.Config {
	file := s.files.write("server.properties", append(s.properties(), "gregor.metrics.listener="+s.metrics)...)
	return harness.Config{File: file, Flags: []string{"--log-level", "debug"}}
}

func (s *server) scrape(t *testing.T) string {
	t.Helper()
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + s.metrics + "/metrics")
	must(t, err)
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	must(t, err)
	return string(page)
}

// count sums the series of a metric for one listener.
func (s *server) count(t *testing.T, metric, listener string) (sum float64) {
	t.Helper()
	label := fmt.Sprintf("listener=%q", strings.ToUpper(listener))
	for line := range strings.Lines(s.scrape(t)) {
		if strings.HasPrefix(line, metric+"{") && strings.Contains(line, label) {
			value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64)
			must(t, err)
			sum += value
		}
	}
	return sum
}

// keyStore returns the settings for a key store with storePassword.
func keyStore(path string, more ...string) []string {
	return append([]string{"ssl.keystore.location=" + path, "ssl.keystore.password=" + storePassword}, more...)
}

// pemKeyStore returns the settings for a PEM file with key and certificate.
func pemKeyStore(path string, more ...string) []string {
	return append([]string{"ssl.keystore.type=PEM", "ssl.keystore.location=" + path}, more...)
}

// plainUsers returns a listener's JAAS setting for users and their passwords in turn. The broker is the first user.
func plainUsers(pairs ...string) string {
	line := fmt.Sprintf("plain.sasl.jaas.config=%s username=%q password=%q", plainModule, pairs[0], pairs[1])
	for pair := range slices.Chunk(pairs, 2) {
		line += fmt.Sprintf(" user_%s=%q", pair[0], pair[1])
	}
	return line + ";"
}
