package txnview

import (
	"strings"

	"gregor/internal/problem/advice"
)

// abortCommand returns nothing for an id that is hidden, or that cannot be an argument of a program.
func abortCommand(id string) advice.Line {
	if id == "" || strings.Contains(id, "\x00") {
		return ""
	}
	return advice.Command("cluster txn abort", advice.Operand(id))
}

func abortHangingCommand(p pin) advice.Line { return hangingCommand("cluster txn abort", p) }

func commitHangingCommand(p pin) advice.Line { return hangingCommand("cluster txn commit", p) }

func hangingCommand(name string, p pin) advice.Line {
	return advice.Command(name,
		"--topic", p.Partition.Topic, "--partition", p.Partition.Partition, "--start-offset", p.FirstOffset)
}
