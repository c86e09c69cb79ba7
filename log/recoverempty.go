package log

import "fmt"

// startEmpty makes the first segment of a new log.
func (r *recovery) startEmpty(base int64) error {
	if base < r.point && !r.fast {
		return &CorruptError{File: r.Dir(),
			Err: fmt.Errorf("there is no segment, but everything up to offset %d was durable; %s", r.point, missingAdvice)}
	}
	if err := r.removeTierMark(); err != nil {
		return err
	}
	s, err := r.createSegment(base)
	if err != nil {
		return err
	}
	r.flush.parent = r.inv.made
	r.list, r.end, r.high = segments{s}, base, mark{offset: base, segment: base}
	return nil
}

// startOver goes on at the log start when all segments lie below it: nothing in them may be read.
func (r *recovery) startOver(logStart int64) error {
	r.logger.Warn("all segments lie below the log start offset and are removed", "dir", r.Dir(), "end", r.end, "start", logStart)
	if r.contents == "" { // no checksum covers the log start, so the records are kept
		for _, s := range r.list {
			if err := r.setAside(s); err != nil {
				return err
			}
		}
	}
	if err := r.removeSynced(r.list); err != nil {
		return err
	}
	r.epoch, r.flush.pending = nil, nil // the sync of a removed segment would fail
	return r.startEmpty(logStart)
}
