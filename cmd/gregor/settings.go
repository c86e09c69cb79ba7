package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/serve/kafkaenv"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/config"
	"gregor/internal/limits/units"
)

const clusterKey = "gregor.cluster"

// options are the flags of serve.
type options struct {
	file           string
	dataDir        string
	listen         []string
	cluster        []string
	http           string
	registry       string
	restoreIfEmpty string
	backup         string
	apply          string
	set            []string
	logLevel       string
	logFormat      string
	kafkaEnv       bool
	addressFile    string
	dev            bool
	exitWithParent bool
	format         terminal.Format

	fileHadSettings bool // when it was last read
	fileIsMounted   bool // it was found in the container, and not named by a flag
	defaultVolume   bool // no setting names the data directory in the container
	advice          suggestions
}

func (o *options) flags(c *cobra.Command) {
	f := c.Flags()
	f.StringVarP(&o.file, "config", "c", "", "Kafka's server.properties; unknown keys are reported, not fatal")
	f.StringVarP(&o.dataDir, "data-dir", "d", "", "directory for the data, as log.dirs (default ./gregor-data)")
	f.StringArrayVarP(&o.listen, "listen", "l", nil, "PORT or HOST:PORT to listen on, as listeners (default 127.0.0.1:9092); may be given more than once as NAME://HOST:PORT")
	f.StringArrayVar(&o.cluster, "cluster", nil,
		"HOST:PORT,HOST:PORT,HOST:PORT of the nodes of a cluster, the same on each, as gregor.cluster")
	f.StringVar(&o.http, "http", "",
		"PORT, HOST:PORT or https://HOST:PORT of the web console and the HTTP API, as gregor.http.listener (default off)")
	f.StringVar(&o.registry, "registry", "",
		"PORT, HOST:PORT or https://HOST:PORT of the schema registry, as gregor.registry.listener (default off)")
	f.StringVar(&o.backup, "backup", "",
		"s3://BUCKET/PREFIX or file:///FOLDER for a continuous backup, as gregor.remote.url and gregor.backup.scope=all")
	f.StringVar(&o.restoreIfEmpty, "restore-if-empty", "",
		"restore the backup if the data directory is empty; =force does not wait for a former broker that crashed")
	f.Lookup("restore-if-empty").NoOptDefVal = "true"
	f.StringVar(&o.apply, "apply", "",
		"YAML `FILE` or folder to apply before health passes, as gregor.apply.file; see gregor apply")
	f.StringArrayVarP(&o.set, "set", "s", nil, "key=value, any key of server.properties; may be given more than once")
	f.StringVar(&o.logLevel, "log-level", "info", "debug, info, warn or error")
	f.StringVar(&o.logFormat, "log-format", "text", "text or json")
	f.BoolVar(&o.kafkaEnv, "kafka-env", false,
		"act as Kafka's container images do: read KAFKA_* variables, and listen on every interface by default")
	f.StringVar(&o.addressFile, "address-file", "", "file to write the broker's HOST:PORT to once it is ready")
	f.BoolVar(&o.dev, "dev", false,
		"for tests: temporary data, the console and the registry, any replication factor, and groups that do not wait; "+
			"also "+devVariable+"=true")
	f.BoolVar(&o.exitWithParent, "exit-with-parent", false, "stop when the process that started the broker has ended")
	o.format.AddFlag(c)
	c.Flag("format").Usage = "text or json, for the line with the addresses that says that the broker is ready"
}

// layers are the settings, the strongest first: flags, environment, file.
func (o *options) layers(environ []string, logger *slog.Logger) ([]config.Layer, error) {
	set, err := config.Settings("--set", o.set)
	if err != nil {
		return nil, err
	}
	for key, value := range set.Values {
		if set.Values[key], err = units.Convert(key, value); err != nil {
			return nil, fmt.Errorf("--set %w", err)
		}
	}
	flags := config.Layer{Origin: "flags", Kind: config.FlagLine, Values: map[string]string{}}
	if o.dataDir != "" {
		flags.Values["log.dirs"] = o.dataDir
	}
	if len(o.cluster) > 0 {
		if flags.Values[clusterKey] = strings.Join(o.cluster, ","); strings.TrimSpace(flags.Values[clusterKey]) == "" {
			return nil, errors.New("--cluster is empty; list the nodes, or leave the flag out for a single broker")
		}
	}
	if o.http != "" {
		flags.Values[consoleKey] = o.http
	}
	if o.registry != "" {
		flags.Values[registryKey] = o.registry
	}
	if o.backup != "" {
		flags.Values["gregor.remote.url"] = o.backup
		flags.Values["gregor.remote.backup"] = cmp.Or(set.Values["gregor.remote.backup"], "true")
		flags.Values["gregor.backup.scope"] = "all"
	}
	if o.apply != "" {
		flags.Values["gregor.apply.file"] = o.apply
	}
	if o.restoreIfEmpty != "" {
		flags.Values["gregor.backup.restore.if.empty"] = o.restoreIfEmpty
	}
	env, unknown := config.Environment(environ)
	namesAFlag := func(name string) bool { return name == devVariable || connect.IsVariable(name) }
	if unknown = slices.DeleteFunc(unknown, namesAFlag); len(unknown) > 0 {
		logger.Warn("environment variables name no key and are ignored", "names", strings.Join(unknown, " "))
	}
	layers := []config.Layer{flags, set, env}
	if o.kafkaEnv {
		image, err := kafkaenv.Settings(environ, logger)
		if err != nil {
			return nil, err
		}
		layers = append(layers, image)
	}
	container := kafkaenv.InImage(environ)
	file, err := o.fileLayer(layers, container, logger)
	if err != nil {
		return nil, err
	}
	if o.file != "" {
		layers = append(layers, file)
	}
	if len(o.listen) > 0 {
		flags.Values["listeners"] = strings.Join(o.listeners(config.Merge(layers...)[clusterKey]), ",")
	}
	if jaas, ok := kafkaenv.JAASFile(environ, config.Merge(layers...)); ok {
		layers = slices.Insert(layers, 0, jaas)
	}
	if trust, ok := kafkaenv.TrustStore(environ, config.Merge(layers...)); ok {
		layers = slices.Insert(layers, 0, trust)
	}
	if err := kafkaenv.CheckRevocation(environ, config.Merge(layers...)); err != nil {
		return nil, err
	}
	layers = o.addVolume(layers, container, logger)
	if !o.kafkaEnv {
		return layers, nil
	}
	defaults, err := kafkaenv.Defaults(environ, config.Merge(layers...))
	return append(layers, defaults), err
}

func (o *options) readFile(logger *slog.Logger) (config.Layer, error) {
	file, err := config.ReadFile(o.file)
	if err != nil {
		return file, err
	}
	switch {
	case len(file.Values) > 0:
		o.fileHadSettings = true
	case o.fileHadSettings: // a full disk or a failed deployment must not put the default retention into force
		return file, fmt.Errorf("configuration file %s has no settings any more; restore it, or restart to use the defaults", o.file)
	default:
		logger.Warn("the configuration file has no settings", "file", o.file)
	}
	return file, nil
}

// listeners completes the addresses of --listen: a bare port gets the default host, and the default name is PLAINTEXT.
func (o *options) listeners(cluster string) []string {
	named := make([]string, 0, len(o.listen))
	for _, a := range o.listen {
		if _, err := strconv.Atoi(a); err == nil {
			a = net.JoinHostPort(o.defaultHost(cluster, a), a)
		}
		if !strings.Contains(a, "://") {
			a = "PLAINTEXT://" + a
		}
		named = append(named, a)
	}
	return named
}

// defaultHost keeps a listener to this machine, unless that is a container or other machines are in its cluster.
func (o *options) defaultHost(cluster, port string) string {
	if o.kafkaEnv {
		return ""
	}
	values := map[string]string{clusterKey: cluster}
	conf, _, err := config.NewServer(config.Layer{Values: values})
	if err != nil { // a reference to a config provider, or a mistake that is reported later
		return ""
	}
	if i := slices.IndexFunc(conf.Cluster.Nodes, func(n string) bool { return strings.HasSuffix(n, ":"+port) }); i >= 0 {
		values[clusterKey] = conf.Cluster.Nodes[i]
		conf, _, _ = config.NewServer(config.Layer{Values: values})
	}
	return conf.Listeners[0].Host
}

func (o *options) level() (slog.Level, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(o.logLevel)); err != nil {
		return 0, fmt.Errorf("--log-level %q: must be debug, info, warn or error", o.logLevel)
	}
	return l, nil
}

func (o *options) logger(w io.Writer) (*slog.Logger, error) {
	level, err := o.level()
	if err != nil {
		return nil, err
	}
	switch opts := (&slog.HandlerOptions{Level: level, ReplaceAttr: o.advice.completeAttr}); o.logFormat {
	case "text":
		return slog.New(slog.NewTextHandler(w, opts)), nil
	case "json":
		opts.ReplaceAttr = func(groups []string, a slog.Attr) slog.Attr {
			return useStringMethod(groups, o.advice.completeAttr(groups, a))
		}
		return slog.New(slog.NewJSONHandler(w, opts)), nil
	}
	return nil, fmt.Errorf("--log-format %q: must be text or json", o.logFormat)
}

// useStringMethod logs IDs, addresses and durations as the text format does, rather than as their Go representation.
func useStringMethod(_ []string, a slog.Attr) slog.Attr {
	if s, ok := a.Value.Any().(fmt.Stringer); ok && a.Value.Kind() != slog.KindTime {
		return slog.String(a.Key, fmt.Sprint(s)) // unlike s.String, this survives a nil pointer
	}
	return a
}
