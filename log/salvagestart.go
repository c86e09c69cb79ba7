package log

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// belowStartSuffix ends the name of a segment that was set aside below an unproven log start. It has the base offset of
// the next segment, and tells the file from other *.cut files, whose offsets may have been used again.
func belowStartSuffix(next int64) string { return fmt.Sprintf(".before-%d.cut", next) }

// PlanLowerStart returns an error unless a closed log can start at offset instead of o.LogStart. It also uses FS and
// Dir of o. putBack restores the segments that Open has set aside, as far as they are needed. The lower start must be
// durable before that, or the next Open would delete them.
func PlanLowerStart(o Options, offset int64) (putBack func() error, err error) {
	bases, err := surveyBases(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	if _, err := o.FS.Stat(filepath.Join(o.Dir, tierDir)); err == nil {
		return nil, fmt.Errorf("%s is tiered, so the remote metadata decides where it starts", o.Dir)
	}
	if len(bases) == 0 {
		return nil, fmt.Errorf("%s has no segment; start the broker, and run gregor health", o.Dir)
	}
	if start := max(o.LogStart, bases[0]); offset > start {
		return nil, fmt.Errorf("%s starts at offset %d; to raise that, use gregor topic trim", o.Dir, start)
	}
	names, err := findBelowStart(&o, offset, bases[0])
	if err != nil {
		return nil, err
	}
	return func() error {
		for _, name := range names { // one at a time, so that a crash leaves no gap
			base, _, _ := parseFileName(name)
			if err := o.FS.Rename(filepath.Join(o.Dir, name), filepath.Join(o.Dir, fileName(base, logExt))); err != nil {
				return err
			}
			if err := o.FS.SyncDir(o.Dir); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

// findBelowStart returns the files that lead from the segment at first down to offset without a gap, in that order.
func findBelowStart(o *Options, offset, first int64) (names []string, err error) {
	entries, err := o.FS.List(o.Dir)
	if err != nil {
		return nil, err
	}
	for _, e := range slices.Backward(entries) {
		base, ext, ok := parseFileName(e.Name())
		if ok && offset < first && base < first && strings.HasSuffix(ext, belowStartSuffix(first)) {
			names = append(names, e.Name())
			first = base
		}
	}
	if offset < first {
		return nil, fmt.Errorf("the segments of %s reach back only to offset %d without a gap; name that or a higher "+
			"offset instead of %d", o.Dir, first, offset)
	}
	return names, nil
}
