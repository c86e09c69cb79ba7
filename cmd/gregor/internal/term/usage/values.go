package usage

import (
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"gregor/internal/limits/units"
)

// DurationVar is f.DurationVar for a flag that takes the same durations as a setting does, such as 7d.
func DurationVar(f *pflag.FlagSet, d *time.Duration, name string, value time.Duration, usage string) {
	*d = value
	f.Var((*durationValue)(d), name, usage)
}

// Duration is DurationVar with a new variable.
func Duration(f *pflag.FlagSet, name string, value time.Duration, usage string) *time.Duration {
	DurationVar(f, &value, name, value, usage)
	return &value
}

type durationValue time.Duration

func (d *durationValue) Set(text string) error {
	parsed, err := units.ParseDuration(text)
	*d = durationValue(parsed)
	return err
}

func (*durationValue) Type() string { return "duration" }

func (d *durationValue) String() string {
	if *d == 0 {
		return "0" // the help shows any other text as a default
	}
	return time.Duration(*d).String()
}

// SizeVar defines a flag that takes the same sizes as a setting does, such as 64KiB.
func SizeVar(f *pflag.FlagSet, bytes *int64, name string, value int64, usage string) {
	*bytes = value
	f.Var((*sizeValue)(bytes), name, usage)
}

type sizeValue int64

func (s *sizeValue) Set(text string) error {
	parsed, err := units.ParseSize(text)
	*s = sizeValue(parsed)
	return err
}

func (*sizeValue) Type() string { return "size" }

func (s *sizeValue) String() string { return strconv.FormatInt(int64(*s), 10) }
