package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/serve"
	"gregor/cmd/gregor/internal/serve/kafkaenv"
	"gregor/internal/config"
)

// containerHealthCommand is the HEALTHCHECK of the Dockerfile.
func containerHealthCommand(container *kafkaenv.Container) *cobra.Command {
	return &cobra.Command{
		Use:    "container-health",
		Short:  "Check that the broker in this container is ready, if it has one",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE:   func(*cobra.Command, []string) error { return serve.CheckContainer(container.AddressFile()) },
	}
}

// containerZoneCommand is the init container of the chart. If it finds no zone, it warns and succeeds, because a
// broker without a rack is better than none.
func containerZoneCommand(s streams) *cobra.Command {
	const attempts, pause = 3, 2 * time.Second
	return &cobra.Command{
		Use:    "container-zone MACHINE CREDENTIALS FILE",
		Short:  "Write the zone of a Kubernetes machine to a file",
		Hidden: true,
		Args:   cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) error {
			machine, credentials, file := args[0], args[1], args[2]
			server := net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"))
			for attempt := 1; ; attempt++ {
				zone, err := serve.Zone(c.Context(), server, credentials, machine)
				if err == nil {
					return os.WriteFile(file, []byte(zone), 0o644)
				}
				if attempt == attempts {
					fmt.Fprintf(s.err, "warning: the broker gets no rack: %v, and then delete the pod\n", err)
					return nil
				}
				select {
				case <-time.After(pause): // the network of a new pod may take a moment
				case <-c.Context().Done():
					return c.Context().Err()
				}
			}
		},
	}
}

// fileLayer reads the file of --config, or else the one that is mounted for one of Kafka's images. container is nil
// outside the image.
func (o *options) fileLayer(
	stronger []config.Layer, container *kafkaenv.Container, logger *slog.Logger,
) (file config.Layer, err error) {
	if o.file == "" && o.kafkaEnv && container != nil {
		// The choice is kept, so that a reload fails if the file has gone.
		if o.file = container.SettingsFile(); o.file != "" {
			o.fileIsMounted = true
			logger.Info("reading the mounted configuration file", "file", o.file)
		}
	}
	if o.file == "" {
		return file, nil
	}
	if file, err = o.readFile(logger); err != nil || !o.fileIsMounted {
		return file, err
	}
	if logDirsOf(stronger) == "" {
		err = container.KeepStoredData(file, logger)
	}
	return file, cmp.Or(err, container.CheckAgreement(file))
}

// addVolume makes the container's volume the default of log.dirs.
func (o *options) addVolume(layers []config.Layer, container *kafkaenv.Container, logger *slog.Logger) []config.Layer {
	if container == nil || o.dev && !o.kafkaEnv { // --dev then chooses a temporary directory
		return layers
	}
	o.defaultVolume = logDirsOf(layers) == ""
	values := map[string]string{"log.dirs": container.DataDir(o.kafkaEnv)}
	layers = append(layers, config.Layer{Origin: "the image", Kind: config.DerivedLine, Values: values})
	if !o.dev {
		container.WarnOfOwnLayer(config.Merge(layers...), logger)
	}
	return layers
}

// checkOtherVolumes refuses to start a new, open broker in the default directory beside secured data. The settings file
// that named that data is then missing, and the new broker would take its clients.
func (o *options) checkOtherVolumes(layers []config.Layer, environ []string) error {
	namedFile := o.file != "" && !o.fileIsMounted
	if !o.defaultVolume || namedFile || o.dev {
		return nil
	}
	own := logDirsOf(layers)
	for _, dir := range kafkaenv.InImage(environ).DataElsewhere(own) {
		if lacksProtection(layers, dir) {
			return fmt.Errorf("%s has a broker's data, but the settings file that secured it is missing; mount it again, "+
				"or set GREGOR_LOG_DIRS=%s for a new, empty broker", dir, own)
		}
	}
	return nil
}

// lacksProtection reports whether the data in dir is secured, and these settings lack its protection. Metadata that
// cannot be read is no evidence of that.
func lacksProtection(layers []config.Layer, dir string) bool {
	// Release 0.6 left only this file, which the first start with the right settings removes.
	if _, err := os.Stat(filepath.Join(dir, "gregor-secured-by")); err == nil {
		return true
	}
	other := config.Layer{Origin: "the image", Values: map[string]string{"log.dirs": dir}}
	tools := broker.MetadataTools{Layers: append([]config.Layer{other}, layers...)}
	return tools.CheckSecurity(context.Background()).LacksProtection
}

func logDirsOf(layers []config.Layer) string {
	settings := config.Merge(layers...)
	return cmp.Or(settings["log.dirs"], settings["log.dir"])
}

// ContainerDataDirs implements security.Settings.
func (b *brokerSettings) ContainerDataDirs(output string) (string, error) {
	container := kafkaenv.InImage(b.streams.environ)
	if container == nil {
		return "", nil
	}
	if container.OnOwnLayer(output) {
		fmt.Fprintf(b.streams.err, "warning: %s is on no volume, so its keys and passwords are deleted with the "+
			"container; mount a volume there\n", output)
	}
	o := options{kafkaEnv: true}
	layers, err := o.layers(b.streams.environ, slog.New(slog.DiscardHandler))
	return logDirsOf(layers), err
}

// warnOfAnonymousVolume is for a restore, whose result the next container must find.
func warnOfAnonymousVolume(s streams, layers []config.Layer) {
	if container := kafkaenv.InImage(s.environ); container != nil && container.IsAnonymous(logDirsOf(layers)) {
		fmt.Fprintf(s.err, "warning: %s is on an anonymous volume, which the next container does not get; "+
			"mount the broker's volume there\n", logDirsOf(layers))
	}
}

// findBrokerInContainer lets gregor config reload work without flags in the image.
func (o *reloadOptions) findBrokerInContainer(c *cobra.Command, environ []string) error {
	if o.pid != 0 || c.Flags().Changed("data-dir") || kafkaenv.InImage(environ) == nil {
		return nil
	}
	if o.pid = serve.BrokerInContainer(); o.pid == 0 {
		return errors.New("no broker runs in this container; run the command in the broker's, with docker exec")
	}
	return nil
}
