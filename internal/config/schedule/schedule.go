// Package schedule reads cron lines and tells when they fire. A line has five fields or is a descriptor such as @daily,
// and may begin with CRON_TZ=ZONE; without that it is in the time zone of the times that it is asked about.
//
// The package has no locks or goroutines.
package schedule

import (
	"errors"
	"fmt"
	"sort"
	"strings"
	"time"
	_ "time/tzdata" // all brokers must accept the same zones, also in containers that have no zone files

	"github.com/robfig/cron/v3"
)

const (
	maxLength = 512
	// lookBack is the longest time between two runs: from one 29 February to the next.
	lookBack = (4*365 + 2) * 24 * time.Hour
)

// Schedule is a valid cron line.
type Schedule struct{ spec *cron.SpecSchedule }

// Parse reads a cron line. It rejects one that never fires.
func Parse(line string) (Schedule, error) {
	if len(line) > maxLength {
		return Schedule{}, fmt.Errorf("a cron line has at most %d bytes", maxLength)
	}
	fields := strings.Fields(line)
	var zone string
	if len(fields) > 0 && hasZone(fields[0]) {
		zone, fields = fields[0]+" ", fields[1:]
	}
	if err := checkForm(zone, fields); err != nil {
		return Schedule{}, err
	}
	parsed, err := cron.ParseStandard(zone + strings.Join(fields, " "))
	if err != nil {
		return Schedule{}, err
	}
	// A field that is only a comma matches nothing, and Next would search five years minute by minute.
	spec, ok := parsed.(*cron.SpecSchedule)
	if !ok || spec.Minute == 0 || spec.Hour == 0 || spec.Dom == 0 || spec.Dow == 0 ||
		spec.Next(time.Date(2024, time.January, 1, 0, 0, 0, 0, time.UTC)).IsZero() {
		return Schedule{}, errors.New("no time matches this line; check its day and month")
	}
	return Schedule{spec}, nil
}

func hasZone(field string) bool {
	return strings.HasPrefix(field, "CRON_TZ=") || strings.HasPrefix(field, "TZ=")
}

// checkForm rejects what the parser would panic on, or would not explain.
func checkForm(zone string, fields []string) error {
	switch n := len(fields); {
	case n > 0 && fields[0] == "@every":
		return errors.New("@every names no time of day; write a line such as 0 */6 * * *")
	case n == 1 && strings.HasPrefix(fields[0], "@"), n == 5:
		return nil
	case n == 6 || n == 7:
		return quartzError(zone, fields)
	}
	return errors.New("a cron line has five fields (minute, hour, day of month, month, day of week), such as 0 4 * * *")
}

// quartzError names the five-field line for one in the form of Quartz, which MetaQ uses. That form begins with seconds,
// may end with a year, and counts the days of the week from 1, so accepting it could run on the wrong day.
func quartzError(zone string, fields []string) error {
	five := make([]string, 5)
	for i, field := range fields[1:6] {
		five[i] = strings.ReplaceAll(field, "?", "*")
	}
	days, step, stepped := strings.Cut(five[4], "/")
	five[4] = strings.NewReplacer(
		"1", "SUN", "2", "MON", "3", "TUE", "4", "WED", "5", "THU", "6", "FRI", "7", "SAT").Replace(days)
	if stepped {
		five[4] += "/" + step
	}
	line := zone + strings.Join(five, " ")
	if _, err := Parse(line); err != nil {
		return errors.New("a cron line has five fields, without seconds or a year, such as 0 4 * * *")
	}
	return fmt.Errorf("a cron line has five fields, without seconds or a year; write %s", line)
}

// Next returns the first time after t at which the line fires, or zero if that is over five years away.
func (s Schedule) Next(t time.Time) time.Time { return s.spec.Next(t) }

// Last returns the last time up to t at which the line fired, or zero if that was over four years ago.
func (s Schedule) Last(t time.Time) time.Time {
	firesAfter := func(minutesBack int) time.Time { return s.Next(t.Add(-time.Duration(minutesBack) * time.Minute)) }
	const minutes = int(lookBack / time.Minute)
	back := sort.Search(minutes, func(back int) bool {
		next := firesAfter(back)
		return !next.IsZero() && !next.After(t)
	})
	if back == minutes {
		return time.Time{}
	}
	return firesAfter(back)
}
