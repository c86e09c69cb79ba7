package main

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/spf13/cobra"

	"gregor/broker"
	"gregor/cmd/gregor/internal/serve/kafkaenv"
	"gregor/internal/config"
)

// brokerSettings lets gregor security and gregor security user read a broker's settings as gregor serve does.
type brokerSettings struct {
	metaOptions
	streams streams
	command *cobra.Command
}

// AddFlags adds the flags to c and its subcommands.
func (b *brokerSettings) AddFlags(c *cobra.Command) {
	b.persistentFlags(c)
	inImage := kafkaenv.InImage(b.streams.environ) != nil
	c.PersistentFlags().BoolVar(&b.kafkaEnv, "kafka-env", inImage, "read the broker's settings from KAFKA_* variables too")
	b.command = c
}

// Given counts an empty value too: an unset shell variable must not send a command to a running broker instead.
func (b *brokerSettings) Given() bool {
	return slices.ContainsFunc([]string{"config", "data-dir", "zookeeper", "set", "kafka-env"}, b.command.PersistentFlags().Changed)
}

// Tools refuses a client's file, which as a broker's would select the default data directory.
func (b *brokerSettings) Tools() (*broker.MetadataTools, error) {
	for _, name := range []string{"config", "data-dir", "zookeeper"} {
		if f := b.command.PersistentFlags().Lookup(name); f.Changed && f.Value.String() == "" {
			return nil, fmt.Errorf("--%s is empty; give a value or leave it out", name)
		}
	}
	tools, err := b.tools(b.streams)
	if err != nil {
		return nil, err
	}
	for _, l := range tools.Layers {
		if l.Origin == b.file && l.Values["bootstrap.servers"]+l.Values["security.protocol"] != "" &&
			l.Values["listeners"]+l.Values["log.dirs"] == "" {
			return nil, fmt.Errorf("%s has the settings of a client; --config takes a broker's file, and -F a client's", b.file)
		}
	}
	return tools, nil
}

// checkedSettings lets gregor config check read a broker's settings as gregor serve does.
type checkedSettings struct {
	options
	environ []string
}

// AddSettingFlags adds those flags of serve that commonly complete a file.
func (s *checkedSettings) AddSettingFlags(c *cobra.Command) {
	c.Flags().StringArrayVar(&s.set, "set", nil, "key=value, as for gregor serve; may be given more than once")
	c.Flags().BoolVar(&s.kafkaEnv, "kafka-env", false, "read the broker's settings from KAFKA_* variables too")
}

// Layers returns the settings, the strongest first.
func (s *checkedSettings) Layers(file string) ([]config.Layer, error) {
	if s.file = file; file == "" {
		return nil, errors.New("the name of the file is empty")
	}
	return s.layers(s.environ, slog.New(slog.DiscardHandler))
}
