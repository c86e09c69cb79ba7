package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol/placement"
)

func contains(t *testing.T, got any, wants ...string) {
	t.Helper()
	text := strings.Join(strings.Fields(fmt.Sprint(got)), " ")
	for _, want := range wants {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from:\n%v", want, got)
		}
	}
}

func TestUsage(t *testing.T) {
	cluster, replicas := clitest.Command{T: t, Build: Command}, clitest.Command{T: t, Build: ReplicasCommand}
	cluster.Flags = []string{"-b", clitest.Listen(t).Addr().String()}
	replicas.Flags = cluster.Flags
	replicas.Fails("N is missing")
	replicas.Fails(`"orders" is not a number of replicas`, "orders", "3")
	replicas.Fails(`"0" is not a number of replicas`, "0")
	cluster.Fails("ID is missing", "drain")
	cluster.Fails(`"one" is not the ID of a broker`, "drain", "one")
	cluster.Fails("at least 1KB", "balance", "--throttle", "50")
	cluster.Fails("name the topics", "elect", "--unclean")
	cluster.Fails("exactly one topic", "elect", "-p", "1")
}

func TestStatus(t *testing.T) {
	f := startFake(t, 3)
	f.addTopic("orders", "2", []int32{1, 2, 3}, []int32{3, 1, 2})
	contains(t, f.cluster.Output("status"), "fake 1 2 0 0 0", "up 1 2 2.0MiB", "The cluster is healthy.")

	f.with(func() { f.listeners[3].Close() })
	f.cluster.Fails("the cluster is unavailable\nbroker 3 does not answer at", "status")
	f.cluster.Fails("still the leader of orders-1", "elect", "--unclean", "orders")
	f.stop(3)
	f.cluster.Fails("the cluster is degraded\nbroker 3 is down", "status")

	f.addTopic("pair", "2", []int32{1, 3})
	f.addTopic("alone", "2", []int32{3})
	f.stop(3)
	stdout, _, err := f.cluster.Run("status")
	contains(t, stdout, "fake 1 4 2 1 1", "3 - - down 0 4 -",
		"alone-0 offline -1 3 3 pair-0 under-min-isr 1 1,3 1 orders-0 under-replicated 1 1,2,3 1,2")
	contains(t, err, "the cluster is unavailable", "gregor cluster drain 3", "no running leader for 1 partition")
	stdout, _, _ = f.cluster.Run("status", "--format", "json")
	contains(t, stdout, `"verdict":"unavailable"`,
		`"offline_partitions":[{"topic":"alone","partition":0,"replicas":[3],"isr":[3],"leader":-1}]`)
}

func TestBalance(t *testing.T) {
	f := startFake(t, 3)
	f.addTopic("orders", "1", slices.Repeat([][]int32{{1, 2}}, 6)...)
	f.cluster.Previews("balance")
	contains(t, f.cluster.Output("balance"), "1 - 6 4 6 2", "3 - 0 4 0 2", "4 new replicas, 4.0MiB to copy", "is balanced")
	if status := f.cluster.Output("status"); strings.Count(strings.Join(strings.Fields(status), " "), "up 2 4") != 3 {
		t.Errorf("after the balance:\n%s", status)
	}
	f.cluster.Prints("Nothing to change.", "balance")

	f.with(func() { p := f.partitions[placement.ID{Topic: "orders"}]; p.leader = p.replicas[1] })
	f.cluster.Prints("Not on the preferred leader: 1 partition.", "status")
	f.cluster.Prints("Elected 1 leader.", "balance")

	f.with(func() { f.racks[1] = new("a") })
	f.cluster.Fails("broker 2 has none; set broker.rack on all", "balance")
	f.with(func() { f.racks[1] = nil })
	f.stop(3)
	f.cluster.Fails("broker 3 is down and has 4 replicas; start it", "balance")
}

func TestPlansUseTheControllersMetadata(t *testing.T) {
	f := startFake(t, 2)
	f.addTopic("orders", "1", []int32{1})
	f.with(func() {
		f.lagging = true
		f.replicas.Flags = []string{"-b", f.listeners[2].Addr().String(), "--timeout", "1m"}
	})
	for range 10 { // a client that asks any broker may happen to ask the controller
		f.replicas.Prints("orders-0 1 1,2", "2", "orders", "--dry-run")
	}
}

func TestDrain(t *testing.T) {
	f := startFake(t, 4)
	f.addTopic("orders", "1", []int32{4, 1, 2}, []int32{1, 3, 4})
	f.cluster.Fails("only 2 running brokers would be left; start another broker first, or lower the replication "+
		"factor with gregor topic replicas 2 orders", "drain", "3", "4")
	f.cluster.Previews("drain", "4")
	f.stop(4)
	f.cluster.Prints("No replicas are left on broker 4.\n", "drain", "4")
	f.cluster.Prints("The cluster is healthy.", "status")

	f.addTopic("alone", "1", []int32{9})
	f.stop(9)
	f.cluster.Fails("alone-0 has no leader to copy from; start a broker of its ISR [9]", "drain", "9")
}

func TestReplicas(t *testing.T) {
	f := startFake(t, 3)
	f.addTopic("Orders", "1", []int32{1})
	f.addTopic("__transaction_state", "1", []int32{2})
	f.cluster.Prints("Only one replica: 2 partitions. Add more with gregor topic replicas 3 -b ", "status")
	f.replicas.Previews("3")
	stdout, stderr, err := f.replicas.Run("3")
	clitest.Check(t, err)
	contains(t, stdout, "Every partition of 2 topics has 3 replicas.")
	contains(t, stderr, "min.insync.replicas is 1 for 2 topics (__transaction_state, Orders)",
		"to raise it: gregor config set min.insync.replicas=2 ", "=2 --topic __transaction_state")
	f.with(func() {
		contains(t, f.submitted, "[__transaction_state | Orders |]")
		f.configs["Orders"]["min.insync.replicas"] = "2"
	})
	f.replicas.Fails("lower it first: gregor config set min.insync.replicas=1 --topic Orders", "1", "Orders")

	f.stop(2)
	f.replicas.Fails("broker 2 is down", "3")
	f.replicas.Prints(`"to":[1,3],"bytes":0`, "2", "Orders", "--format", "json")
	f.addTopic("rejected", "1", []int32{1})
	f.replicas.Fails("partition rejected-0: Not this one (INVALID_REPLICA_ASSIGNMENT)", "2", "rejected")
}

func TestThrottleIsSetAndRemoved(t *testing.T) {
	f := startFake(t, 3)
	f.addTopic("orders", "1", []int32{1, 3})
	f.addTopic("standing", "1", []int32{1})
	var during string
	f.with(func() {
		f.configs["standing"]["leader.replication.throttled.replicas"] = "*"
		f.onList = func() { during = f.throttles(); f.finishMoves() }
	})
	f.cluster.Terminal, f.cluster.Stdin = true, "y\n"
	f.cluster.Prints("Stop it now", "drain", "3", "--throttle", "1MiB/s")
	f.with(func() {
		contains(t, during, "1 follower.rate=1048576 1 leader.rate=1048576 2 follower.rate", "3 leader.rate",
			"orders follower.replicas=0:2 orders leader.replicas=0:1,0:3")
		if after := f.throttles(); after != "standing leader.replicas=*" {
			t.Errorf("left behind:\n%s", after)
		}
	})
}

// interruptMoves starts throttled moves that do not finish, and interrupts the command while it waits for them.
func interruptMoves(t *testing.T) *fakeCluster {
	f := startFake(t, 2)
	f.addTopic("__consumer_offsets", "1", []int32{1})
	f.addTopic("orders", "1", []int32{1})
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	f.with(func() { f.onList = interrupt })
	replicas := f.replicas
	replicas.Build = func(s terminal.Streams) *cobra.Command {
		c := ReplicasCommand(s)
		c.PreRun = func(c *cobra.Command, _ []string) { c.SetContext(ctx) }
		return c
	}
	_, _, err := replicas.Run("2", "--throttle", "1KB")
	contains(t, err, "interrupted", "gregor cluster cancel", "the throttle stays", "1 move did not start")
	contains(t, f.cluster.Output("status"), "__consumer_offsets-0 1 1,2 256KiB 1.0MiB", "Throttled: ", "is healthy")
	f.cluster.Fails("still busy with 1 move", "balance")
	return f
}

func TestWaitAgain(t *testing.T) {
	f := interruptMoves(t)
	f.with(func() {
		f.onList = func() {
			if strings.Contains(f.throttles(), "rate=2048") {
				f.finishMoves()
			}
		}
	})
	f.cluster.Prints("1 move ended.\nRemoved the throttle.", "wait", "--throttle", "2KB")
	f.with(func() { contains(t, "<"+f.throttles()+">", "<>") })
}

func TestCancel(t *testing.T) {
	f := interruptMoves(t)
	f.cluster.Previews("cancel")
	f.cluster.Prints("No moves to cancel.", "cancel", "orders")
	f.cluster.Prints("Throttled: ", "status")
	f.cluster.Prints("Cancelled 1 move.", "cancel")
	f.cluster.Prints("Only one replica: 2 partitions.", "status")
	f.with(func() { contains(t, "<"+f.throttles()+">", "<>") })
}

func TestCancellationByAnotherCommandStopsThePlan(t *testing.T) {
	f := startFake(t, 2)
	f.addTopic("__consumer_offsets", "1", []int32{1})
	f.addTopic("orders", "1", []int32{1})
	f.with(func() {
		f.onList = func() { f.partitions[placement.ID{Topic: "__consumer_offsets"}].target = nil }
	})
	// The command looks for the new assignment until its timeout.
	f.replicas.Flags = slices.Concat(f.replicas.Flags, []string{"--timeout", "500ms"})
	_, _, err := f.replicas.Run("2")
	f.with(func() {
		if err == nil || slices.Contains(f.submitted, "orders") {
			t.Errorf("submitted %v, and returned %v", f.submitted, err)
		}
	})
}

func TestUncleanElection(t *testing.T) {
	f := startFake(t, 3)
	f.addTopic("orders", "1", []int32{3, 2}, []int32{3}, []int32{1, 2})
	f.with(func() { f.partitions[placement.ID{Topic: "orders"}].isr = []int32{3} })
	f.stop(3)
	f.cluster.Prints("Nothing to change.", "elect")
	f.cluster.Fails("no replica of orders-1 is running", "elect", "--unclean", "orders", "-p", "1")
	f.cluster.Previews("elect", "--unclean", "orders")
	stdout, stderr, err := f.cluster.Run("elect", "--unclean", "orders")
	clitest.Check(t, err)
	contains(t, stdout, "orders-0 3,2 3 -1 2 Elected 1 leader.")
	contains(t, stderr, "loses every acknowledged record", "no replica of orders-1")
}
