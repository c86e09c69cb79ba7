package broker

import (
	"context"

	"gregor/broker/controller"
)

// shareState holds the share coordinator and its client.
type shareState struct{}

func (b *Broker) shareStateTopics() []controller.NewTopic { return nil }

// startShareState starts the share coordinator. Groups and share fetches store their state through it.
func (b *Broker) startShareState(ctx context.Context, s *services) {}
