package diskspace

import (
	"testing"

	"gregor/internal/config"
)

func TestMarks(t *testing.T) {
	const mb, gib = 1_000_000, 1 << 30
	defaults := config.Disk{StopPercent: 97, StopFreeBytes: gib}
	for _, tc := range []struct {
		conf  config.Disk
		total int64
		want  marks
	}{
		{defaults, 100 * mb, marks{stop: 3 * mb, resume: 5 * mb, step: mb / 4}},
		{defaults, 1e12, marks{stop: gib, resume: gib * 3 / 2, step: maxStep}},
		{defaults, 0, marks{step: maxStep}},
		{config.Disk{StopPercent: 90, StopFreeBytes: -1}, 1e12, marks{stop: 1e11, resume: 12e10, step: maxStep}},
		{config.Disk{DeletePercent: 80}, 100 * mb, marks{delete: 20 * mb, deleteUntil: 23 * mb, step: mb / 4}},
	} {
		if got := marksOf(tc.conf, tc.total); got != tc.want {
			t.Errorf("%+v of %d bytes: got %+v, want %+v", tc.conf, tc.total, got, tc.want)
		}
	}
}

func TestLevelsHaveHysteresis(t *testing.T) {
	m, current := marks{stop: 30, resume: 50}, open
	for _, step := range []struct {
		free int64
		want level
	}{
		{30, open}, {29, produceStopped}, {15, produceStopped}, {14, copyingStopped}, {29, copyingStopped},
		{30, produceStopped}, {49, produceStopped}, {50, open}, {30, open}, {0, copyingStopped}, {50, open},
	} {
		if current = m.levelAt(step.free, current); current != step.want {
			t.Fatalf("with %d bytes free the level is %d, want %d", step.free, current, step.want)
		}
	}
}
