package setting

import (
	"math"
	"slices"
	"time"
)

// Value is the type of a setting. To Kafka's clients an int is an INT, and a duration is a LONG in milliseconds.
type Value interface {
	bool | int | int64 | time.Duration | string | []string
}

// Key describes a setting.
type Key struct {
	Name string
	// Default is written as in a file. Without it, a broker's string has no value.
	Default string
	// Inherits is the broker's key that gives a topic's key its default.
	Inherits string
	// Min is the smallest valid number.
	Min int64
	// OneOf lists the valid values of a string, if they are limited.
	OneOf []string
	// Size allows only -1, which lets the broker choose, and 1 MiB or more. It replaces Min.
	Size bool
	// Int32 marks a duration that Kafka declares as an INT.
	Int32 bool
	// GroupMin and GroupMax are the defaults of the broker's keys that limit what a group may set, if there are any.
	GroupMin, GroupMax string
	// Dynamic marks a broker's key that can change at run time.
	Dynamic bool
	// Hidden keys are described only if they are set, or asked for by name.
	Hidden bool
	// Access is required of a broker's key.
	Access Access
	// OlderBrokers, Mirror and InKafka are required of a topic's key.
	OlderBrokers OlderBrokers
	Mirror       Mirroring
	InKafka      InKafka

	Doc string
}

// Declaration is a setting of any type.
type Declaration interface {
	// Declared returns the key, and the zero value of its type.
	Declared() (Key, any)
}

// Broker is a setting of the broker.
type Broker[T Value] Key

// Declared implements Declaration.
func (s *Broker[T]) Declared() (Key, any) { return Key(*s), *new(T) }

// Of returns the value in a *config.Server.
func (s *Broker[T]) Of(conf server) T { return typed[T](conf.brokerValue(s.Name)) }

// Derived is a value that package config computes from several of the broker's settings.
type Derived[T any] string

// Of returns the value in a *config.Server.
func (d Derived[T]) Of(conf server) T { return typed[T](conf.brokerValue(string(d))) }

// Set stores the value while a configuration is built.
func (d Derived[T]) Set(in BrokerValues, value T) { in[string(d)] = value }

// Topic is a setting of a topic. It cannot be a list, because a config.Topic is comparable.
type Topic[T interface {
	Value
	comparable
}] Key

// Declared implements Declaration.
func (s *Topic[T]) Declared() (Key, any) { return Key(*s), *new(T) }

// Of returns the value in a *config.Topic.
func (s *Topic[T]) Of(conf topic) T {
	return typed[T](conf.topicValue(s.index()))
}

// Set replaces the parsed value while a configuration is built.
func (s *Topic[T]) Set(in *TopicValues, parsed any) { in[s.index()] = parsed }

func (s *Topic[T]) index() int { return slices.Index(TopicKeys[:], Declaration(s)) }

// Group is a setting of a group. The broker's key of the same name, after "group.", gives its default.
type Group[T Value] Key

// Declared implements Declaration.
func (s *Group[T]) Declared() (Key, any) { return Key(*s), *new(T) }

// Of returns the value for one group.
func (s *Group[T]) Of(values GroupValues) T { return typed[T](values(s.Name)) }

// These hold what package config has parsed, with every number as an int64.
type (
	// BrokerValues is the part of a config.Server that has the values by name.
	BrokerValues map[string]any
	// TopicValues is the part of a config.Topic that has the values of TopicKeys.
	TopicValues [len(TopicKeys)]any
	// GroupValues returns a group's value by name.
	GroupValues func(name string) any
)

// Package config imports this one, so its types are known here by the values that they embed.
type (
	server interface{ brokerValue(name string) any }
	topic  interface{ topicValue(index int) any }
)

func (v BrokerValues) brokerValue(name string) any { return v[name] }
func (v *TopicValues) topicValue(index int) any    { return v[index] }

func typed[T any](parsed any) (value T) {
	if value, ok := parsed.(T); ok {
		return value
	}
	number, _ := parsed.(int64)
	switch p := any(&value).(type) {
	case *int:
		*p = int(number)
	case *time.Duration:
		*p = Milliseconds(number)
	}
	return value
}

// Milliseconds converts without overflow: what a time.Duration cannot hold becomes its largest value, 292 years.
func Milliseconds(ms int64) time.Duration {
	if ms > math.MaxInt64/int64(time.Millisecond) {
		return math.MaxInt64
	}
	return time.Duration(ms) * time.Millisecond
}
