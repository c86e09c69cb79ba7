package txnview

import (
	"fmt"
	"strings"

	"gregor/broker/internal/core/prose"
)

// abortCommand returns nothing for an id that is hidden, or that cannot be an argument of a program.
func abortCommand(id string) string {
	if id == "" || strings.Contains(id, "\x00") {
		return ""
	}
	if id[0] == '-' {
		return "gregor cluster txn abort -- " + prose.ShellWord(id)
	}
	return "gregor cluster txn abort " + prose.ShellWord(id)
}

func abortHangingCommand(p pin) string {
	return fmt.Sprintf("gregor cluster txn abort --topic %s --partition %d --start-offset %d",
		prose.ShellWord(p.Partition.Topic), p.Partition.Partition, p.FirstOffset)
}
