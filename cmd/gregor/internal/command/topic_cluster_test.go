package command_test

import (
	"fmt"
	"testing"

	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/internal/testkit/shorttest"
)

func TestTheNextCommandSeesAChangedTopicOnThreeNodes(t *testing.T) {
	t.Parallel()
	c := startThreeNodes(t)
	c.await("three brokers", func(cluster *topology.Cluster) bool { return len(cluster.Brokers) == 3 })
	for i := range shorttest.Pick(12, 3) {
		name := fmt.Sprint("orders-", i)
		topic := clitest.Command{T: t, Build: topic.Command, Flags: []string{"-b", c.Addrs[i%len(c.Addrs)]}}
		topic.Output("create", name, "-p", "3", "-r", "3")
		topic.Prints(name+" 3 3 0 ", "describe", name)
		topic.Output("alter", name, "-p", "6")
		topic.Prints(name+" 6 3 0 ", "describe", name)
		topic.Output("alter", name, "-c", "max.message.bytes=12345")
		topic.Prints("12345", "describe", name)
		topic.Output("delete", name)
		topic.Fails("does not exist", "describe", name)
	}
}
