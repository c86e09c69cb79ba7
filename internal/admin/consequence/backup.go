package consequence

import (
	"fmt"
	"strconv"
	"time"
)

const backupRetentionKey = "gregor.backup.retention.ms"

// shortHistory is the retention of the backup below which nobody can notice a mishap and restore in time.
const shortHistory = time.Hour

func historyLowered(c change) bool { return lowered(c) && !lacksUnit(c.next) }

func historyIsShort(value string) bool {
	ms, err := strconv.ParseInt(value, 10, 64)
	return err == nil && ms >= 0 && ms < shortHistory.Milliseconds() && !lacksUnit(value)
}

// lacksUnit reports whether a retention of the backup is below a second without being 0.
func lacksUnit(value string) bool {
	return positive(value) && number(value) < time.Second.Milliseconds()
}

// unitMistakes reports a retention of the backup that was probably meant in days, whatever the value before it was.
func unitMistakes(scope Scope, values map[string]*string) []Consequence {
	value := values[backupRetentionKey]
	if scope != Broker || value == nil || !lacksUnit(*value) {
		return nil
	}
	text := fmt.Sprintf("%s=%s is in milliseconds, and will erase the history of the backup. For days, set it to %d",
		backupRetentionKey, *value, number(*value)*(24*time.Hour).Milliseconds())
	return []Consequence{{Key: backupRetentionKey, Harm: ErasesHistory, Text: text}}
}
