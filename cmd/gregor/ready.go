package main

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/daemon"

	"gregor/broker"
	"gregor/cmd/gregor/internal/serve"
	"gregor/cmd/gregor/internal/serve/kafkaenv"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/config"
	"gregor/internal/problem/advice"
)

// announceReady tells the user and the supervisor that the broker takes connections.
func announceReady(b *broker.Broker, layers []config.Layer, o *options, out io.Writer, logger *slog.Logger) {
	addrs := b.Addrs()
	secured, consoleTLS, registryTLS := protection(layers)
	places := b.Metadata()
	if addr := b.RegistryAddr(); addr != "" {
		places += ", schema registry at " + consoleURL(addr, registryTLS)
	}
	line := readyLine(addrs, strings.Join(b.LogDirs(), ","), places, consoleURL(b.HTTPAddr(), consoleTLS))
	if secured {
		line += " -F CLIENT.properties"
	}
	// The list of a cluster has said where its nodes are.
	if config.Merge(layers...)[clusterKey] == "" && !slices.ContainsFunc(addrs, acceptsRemoteClients) {
		_, port, _ := net.SplitHostPort(addrs[0])
		fix := "use --listen :" + port + " or set listeners"
		if secured { // --listen would replace the listener with a PLAINTEXT one
			fix = "change listeners and advertised.listeners"
		}
		logger.Info("only this machine can connect, because every listener is on loopback; to accept others, " + fix)
	}
	for _, dir := range b.LogDirs() {
		if risk := serve.DurabilityRisk(dir); risk != "" && !o.dev {
			logger.Warn("a power cut can lose acknowledged records in a log directory, because "+risk, "dir", dir)
		}
	}
	if o.addressFile != "" {
		if err := os.WriteFile(o.addressFile, []byte(localAddress(addrs[0])+"\n"), 0o644); err != nil {
			logger.Warn("--address-file cannot be written", "error", err)
		}
	}
	var err error
	if o.format == terminal.JSON {
		err = terminal.WriteJSON(out, addressesOf(b, consoleTLS, registryTLS))
	} else {
		_, err = fmt.Fprintln(out, line)
	}
	if err != nil {
		logger.Warn("standard output cannot be written", "error", err)
	}
	notifySystemd(daemon.SdNotifyReady, logger)
	if o.kafkaEnv && o.format != terminal.JSON {
		fmt.Fprintln(out, kafkaenv.ReadyLine(config.Merge(layers...)))
	}
}

// addresses is the ready line as JSON. It says where a client on this machine finds each part that is on.
type addresses struct {
	BootstrapServers string   `json:"bootstrap_servers"` // the first listener
	Listeners        []string `json:"listeners"`
	Console          string   `json:"console,omitempty"`
	Registry         string   `json:"registry,omitempty"`
	Metrics          string   `json:"metrics,omitempty"`
	DataDirs         []string `json:"data_dirs"`
}

func addressesOf(b *broker.Broker, consoleTLS, registryTLS bool) addresses {
	at := addresses{
		BootstrapServers: localAddress(b.Addr()),
		Console:          consoleURL(b.HTTPAddr(), consoleTLS),
		Registry:         consoleURL(b.RegistryAddr(), registryTLS),
		Metrics:          consoleURL(b.MetricsAddr(), false),
		DataDirs:         b.LogDirs(),
	}
	for _, addr := range b.Addrs() {
		at.Listeners = append(at.Listeners, localAddress(addr))
	}
	return at
}

// protection reports whether the first listener of valid settings uses TLS or SASL, and whether the console and the
// schema registry use TLS.
func protection(layers []config.Layer) (secured, consoleTLS, registryTLS bool) {
	conf, _, err := config.NewServer(layers...)
	if err != nil {
		return false, false, false
	}
	return conf.Protocol(conf.Listeners[0].Name) != config.ProtocolPlaintext, conf.HTTP.TLS, conf.Registry.TLS
}

// consoleURL is where a browser on this machine finds the console. It is empty if addr is.
func consoleURL(addr string, tls bool) string {
	switch {
	case addr == "":
		return ""
	case tls:
		return "https://" + localAddress(addr)
	}
	return "http://" + localAddress(addr)
}

func acceptsRemoteClients(addr string) bool {
	parsed, err := netip.ParseAddrPort(addr)
	return err != nil || !parsed.Addr().IsLoopback()
}

// localAddress is where a client on this machine reaches a listener.
func localAddress(addr string) string {
	if parsed, err := netip.ParseAddrPort(addr); err == nil && parsed.Addr().IsUnspecified() {
		return fmt.Sprintf("localhost:%d", parsed.Port())
	}
	return addr
}

// readyLine says where the broker listens, where it keeps its data, and how to try it.
func readyLine(addrs []string, dir, metadata, console string) string {
	if console != "" {
		console = "open " + console + " or "
	}
	return fmt.Sprintf(
		"gregor %s listening on %s, data in %s, metadata in %s; %stry: echo hello | gregor produce test -b %s",
		moduleVersion(), strings.Join(addrs, ", "), dir, metadata, console, advice.Word(localAddress(addrs[0])))
}
