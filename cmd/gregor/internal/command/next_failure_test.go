package command_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/cluster"
	"gregor/cmd/gregor/internal/command/health"
)

func TestAdviceForTwoReplicasKeepsWritesGoing(t *testing.T) {
	t.Parallel()
	c := startThreeNodes(t)
	flags := []string{"-b", c.Nodes[0].Addr(), "--timeout", "1m"}
	check := clitest.Command{T: t, Build: health.Command, Flags: flags}
	status := clitest.Command{T: t, Build: cluster.Command, Flags: flags}
	awaitOutput := func(want string, command clitest.Command, args ...string) {
		t.Helper()
		c.await(want, func(*topology.Cluster) bool {
			stdout, _, err := command.Run(args...)
			return err == nil && strings.Contains(stdout, want)
		})
	}
	_, err := c.Admin.CreateTopic(t.Context(), 3, 2, nil, "orders")
	clitest.Check(t, err)
	awaitOutput("would stop writes to 3 partitions", check)
	awaitOutput(`"verdict":"impaired"`, status, "status", "--format", "json")
	c.await("the strict check to give its advice", func(*topology.Cluster) bool {
		_, _, err := check.Run("--strict")
		return strings.HasSuffix(fmt.Sprint(err), "gregor topic replicas 3 orders")
	})

	clitest.Command{T: t, Build: cluster.ReplicasCommand, Flags: flags}.Output("3", "orders")
	check.Output("--strict", "--wait")
	awaitOutput("The cluster is healthy.", status, "status")

	status.Output("maintenance", "3")
	check.Output("--replicated", "--wait")
	clitest.Check(t, c.Nodes[2].Shutdown(t.Context()))
	awaitOutput("ready, but a node is away", check)
	check.Fails("broker 3", "--replicated")
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.Nodes[0].Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RecordDeliveryTimeout(c.Connection.Timeout))
	clitest.Check(t, err)
	defer producer.Close()
	for p := range int32(3) {
		clitest.Check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: p}).FirstErr())
	}

	c.Start(3)
	check.Output("--replicated", "--wait")
}
