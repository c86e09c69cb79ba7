package brokertest

import (
	"fmt"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// Part returns the part of type T of a started broker.
func Part[T any](b *Broker) T {
	for _, pointer := range b.parts {
		if part, ok := pointer.(*T); ok {
			return *part
		}
	}
	panic(fmt.Sprintf("brokertest: Start has not passed a %T to the test hook", new(T)))
}

// Replace makes a broker that is not started yet use wrap(part) in place of its part of type T.
func Replace[T any](b *Broker, wrap func(T) T) {
	b.replacers = append(b.replacers, func(pointer any) {
		if part, ok := pointer.(*T); ok {
			*part = wrap(*part)
		}
	})
}

func (b *Broker) visit(pointer any) {
	for _, replace := range b.replacers {
		replace(pointer)
	}
	b.parts = append(b.parts, pointer)
}

// Topic returns a topic of the catalog, or nil.
func (b *Broker) Topic(name string) *replica.Topic { return Part[*replica.Catalog](b).ByName(name) }

// Cluster returns what the broker knows of the cluster.
func (b *Broker) Cluster() *cluster.Cache { return Part[*cluster.Cache](b) }

// NodeID returns the broker's id.
func (b *Broker) NodeID() int32 { return b.Cluster().Snapshot().Self }

// Controller returns the broker's controller.
func (b *Broker) Controller() *controller.Controller { return Part[*controller.Controller](b) }

// Tree returns the metadata tree.
func (b *Broker) Tree() meta.Tree { return Part[meta.Tree](b) }

// Planner returns what decides on new topics and partitions. What it stores reaches only the metadata.
func (b *Broker) Planner() *topics.Planner { return Part[*topics.Planner](b) }
