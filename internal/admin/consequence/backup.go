package consequence

import (
	"fmt"
	"strconv"
	"time"
)

const backupRetentionKey = "gregor.backup.retention.ms"

// shortHistory is the retention of the backup below which hardly anybody can notice a mishap and restore in time.
const shortHistory = time.Hour

func historyIsShort(value string) bool {
	ms, err := strconv.ParseInt(value, 10, 64)
	return err == nil && ms >= 0 && ms < shortHistory.Milliseconds()
}

// unitHint returns advice for a retention of the backup that is so short that its unit must have been forgotten.
func unitHint(key, value string) string {
	ms := number(value)
	if key != backupRetentionKey || ms <= 0 || ms >= time.Second.Milliseconds() {
		return ""
	}
	return fmt.Sprintf(", which is all its history. If you mean days, set it to %d", ms*(24*time.Hour).Milliseconds())
}
