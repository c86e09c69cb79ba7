package backup

import (
	"errors"
	"time"

	"gregor/internal/limits/units"
)

// MomentFlag is the value of --at.
type MomentFlag struct{ At *time.Time }

// Type implements pflag.Value.
func (MomentFlag) Type() string { return "time" }

// String implements pflag.Value.
func (MomentFlag) String() string { return "" }

// Set implements pflag.Value.
func (f MomentFlag) Set(text string) (err error) {
	*f.At, err = parseMoment(text, time.Now())
	return err
}

func parseMoment(text string, now time.Time) (time.Time, error) {
	switch at, ok := units.ParseMoment(text, now); {
	case !ok || at.IsZero():
		return time.Time{}, errors.New("must be " + units.MomentForms)
	case at.After(now):
		return time.Time{}, errors.New("that is in the future; check the time zone, or leave out --at for the newest moment")
	default:
		return at, nil
	}
}
