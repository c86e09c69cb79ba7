package command_test

import (
	"testing"

	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/cluster"
)

func TestClusterSingleBroker(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("orders", 2)
	cluster, replicas := b.Command(cluster.Command), b.Command(cluster.ReplicasCommand)
	cluster.Prints("The cluster is healthy.", "status")
	cluster.Prints(`"verdict":"healthy","problems":[]`, "status", "--format", "json")
	cluster.Prints("Nothing to change.", "balance")
	cluster.Prints("Nothing to change.", "elect")
	cluster.Prints("No moves are in progress.", "wait")
	cluster.Prints("No moves to cancel.", "cancel")
	replicas.Prints("Nothing to change.", "1")
	replicas.Fails("3 replicas need 3 running brokers, but the cluster has 1", "3")
	replicas.Fails("did you mean orders?", "1", "order")
	cluster.Fails("did you mean orders?", "cancel", "order")
	cluster.Fails("broker 77 is not running and has no replicas", "drain", "77")
}
