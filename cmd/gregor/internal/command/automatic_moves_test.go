package command_test

import (
	"fmt"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/cluster"
)

func TestMaintenanceAndPause(t *testing.T) {
	c := startThreeNodes(t)
	brokers, err := c.Admin.ListBrokers(t.Context())
	clitest.Check(t, err)
	address := fmt.Sprint(brokers[0].Host, ":", brokers[0].Port)
	command := clitest.Command{T: t, Build: cluster.Command, Flags: []string{"-b", address, "--timeout", "1m"}}
	command.Prints("In maintenance: brokers 2, 3.", "maintenance", "3", "2")
	command.Prints("Not in maintenance any more: broker 2.", "maintenance", "2", "--end")
	command.Fails("the cluster has no broker 9; its brokers are [1 2 3]", "maintenance", "9")
	command.Prints("Automatic moves are paused.", "pause")
	command.Prints("Warning: broker 3 is in maintenance", "status")
	command.Prints(`"paused":true,"replace_after_ms":1800000,"balancing":false,"maintenance":[3]`, "status", "--format", "json")
	command.Prints("not paused any more", "resume")
	command.Prints(`"paused":false`, "status", "--format", "json")

	embedtest.StartBroker(t).Command(cluster.Command).Fails("this is a single broker", "pause")
}
