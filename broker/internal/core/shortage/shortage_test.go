package shortage

import (
	"syscall"
	"testing"

	"gregor/internal/problem"
)

func TestProblems(t *testing.T) {
	ofInodes := func(total, free, freeBytes uint64) []problem.Problem {
		return inodeProblems(1, "/data", inodeUsage(total, free, freeBytes))
	}
	for name, tc := range map[string]struct {
		found []problem.Problem
		want  problem.Kind
	}{
		"unknown descriptors": {found: descriptorProblems(1, usage{})},
		"enough descriptors":  {found: descriptorProblems(1, usage{799, 1000})},
		"few descriptors":     {descriptorProblems(1, usage{800, 1000}), problem.FewFileDescriptors},
		"no descriptors":      {descriptorProblems(1, usage{999, 1000}), problem.NoFileDescriptors},
		"a lowered limit":     {descriptorProblems(1, usage{2000, 1000}), problem.NoFileDescriptors},
		"unlimited inodes":    {found: ofInodes(0, 0, 1<<30)},
		"enough inodes":       {found: ofInodes(1000, 101, 1<<30)},
		"few inodes":          {ofInodes(1000, 100, 1<<30), problem.FewInodes},
		"no inodes":           {ofInodes(1000, 2, 1<<30), problem.NoInodes},
		"a full disk":         {found: ofInodes(1000, 0, 8192)},
	} {
		var got problem.Problem
		if len(tc.found) > 0 {
			got = tc.found[0]
		}
		if got.Kind != tc.want || got.Fails {
			t.Errorf("%s: got %#v, want %q", name, got, tc.want.Name)
		}
	}
}

func TestFullDiskIsNoShortage(t *testing.T) {
	if fix := Fix(Explain(t.TempDir(), syscall.ENOSPC)); fix != "" {
		t.Errorf("the fix is %q", fix)
	}
}
