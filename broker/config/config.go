// Package config makes the layers of settings that [gregor/broker] takes: from a server.properties, from the
// environment, or from a list. It is part of the promised Go API.
package config

import "gregor/internal/config"

// Layer is a set of settings from one place. Its Values have Kafka's keys, and its Origin names the place in messages.
type Layer = config.Layer

// ValueError is the error for a setting that the broker refuses. It names the key, the value and its origin.
type ValueError = config.ValueError

// ReadFile reads a server.properties.
func ReadFile(path string) (Layer, error) { return config.ReadFile(path) }

// Settings makes a layer of pairs of the form key=value. The origin names them in messages.
func Settings(origin string, pairs []string) (Layer, error) { return config.Settings(origin, pairs) }

// Environment makes a layer of the GREGOR_ variables in environ, which has the form of [os.Environ]. It also returns
// the names of those that are not settings.
func Environment(environ []string) (layer Layer, unknown []string) {
	return config.Environment(environ)
}
