package consequence

import (
	"fmt"
	"strconv"
	"time"
)

const backupRetentionKey = "gregor.backup.retention.ms"

// shortHistory is the retention of the backup below which hardly anybody can notice a mishap and restore in time.
const shortHistory = time.Hour

// BackupRetentionMs returns the retention that a value of gregor.backup.retention.ms stands for. One below a second
// would erase all history, for which there is 0, so it is a forgotten unit. Days are the reading that keeps the most.
func BackupRetentionMs(value int64) int64 {
	if value > 0 && value < time.Second.Milliseconds() {
		return value * (24 * time.Hour).Milliseconds()
	}
	return value
}

func lacksUnit(value string) bool { return BackupRetentionMs(number(value)) != number(value) }

func historyLowered(c change) bool {
	c.old = strconv.FormatInt(BackupRetentionMs(number(c.old)), 10)
	return lowered(c) && !lacksUnit(c.next)
}

func historyIsShort(value string) bool {
	ms, err := strconv.ParseInt(value, 10, 64)
	return err == nil && ms >= 0 && ms < shortHistory.Milliseconds() && !lacksUnit(value)
}

// unitMistakes reports a retention of the backup that counts as days, whatever the value before it was.
func unitMistakes(scope Scope, values map[string]*string) []Consequence {
	value := values[backupRetentionKey]
	if scope != Broker || value == nil || !lacksUnit(*value) {
		return nil
	}
	days := number(*value)
	text := fmt.Sprintf("%s=%d is below a second, so it counts as days, and older moments of the backup are erased. "+
		"Set it to %d for that, or to 0 to erase all history", backupRetentionKey, days, BackupRetentionMs(days))
	return []Consequence{{Key: backupRetentionKey, Harm: ErasesHistory, Text: text}}
}
