package main

import (
	"log/slog"
	"sync/atomic"

	"gregor/internal/config"
	"gregor/internal/files/ownership"
	"gregor/internal/problem/advice"
)

// suggestions directs the commands that the broker suggests at this broker. It adds nothing until the address is known.
type suggestions struct{ connection atomic.Pointer[string] }

// aim is called with the address of the first listener.
func (a *suggestions) aim(address string, layers []config.Layer) {
	var flags string
	if address = localAddress(address); address != "127.0.0.1:9092" && address != "localhost:9092" {
		flags = " -b " + advice.Word(address)
	}
	if secured, _, _ := protection(layers); secured {
		flags += " -F CLIENT.properties"
	}
	a.connection.Store(&flags)
}

func (a *suggestions) flags() string {
	if flags := a.connection.Load(); flags != nil {
		return *flags
	}
	return ""
}

// completeAttr implements slog.HandlerOptions.ReplaceAttr.
func (a *suggestions) completeAttr(_ []string, attr slog.Attr) slog.Attr {
	if attr.Value.Kind() != slog.KindAny {
		return attr
	}
	switch value := attr.Value.Any().(type) {
	case advice.Adviser:
		attr.Value = slog.StringValue(value.Text().With(a.flags()))
	case error:
		if attr.Key == "error" && ownership.Refused(value) {
			attr.Value = slog.AnyValue(ownership.Explain(value))
		}
	}
	return attr
}
