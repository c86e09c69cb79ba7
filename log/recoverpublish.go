package log

// note remembers the end of s so far, until that is past what consumers may have seen.
func (r *recovery) note(s *segment) {
	if r.high.offset < r.visible || r.high == (mark{}) {
		r.high = mark{offset: r.end, segment: s.base, pos: s.size.Load()}
	}
}

// publish makes the segments the log's.
func (r *recovery) publish(start int64) {
	s := r.list.active()
	list := r.list // a pointer into r would keep it and its inventory for the life of the log
	r.Log.list.Store(&list)
	end := mark{offset: r.end, segment: s.base, pos: s.size.Load()}
	r.Log.end.store(end)
	r.start.Store(start)
	r.flush.syncedAt = end
	if r.clean {
		r.synced.Store(r.end)
	} else {
		r.synced.Store(min(r.point, r.end))
	}
	r.publishWatermarks(end)
}

// publishWatermarks sets the durable end and the high watermark of a log that ends at end.
func (r *recovery) publishWatermarks(end mark) {
	durable, start := r.high, r.localStart()
	switch {
	case r.clean || r.cfg.Load().FlushMessages > 1:
		durable = end
	case r.replicated && r.fast:
		durable = r.list.unplaced(max(r.synced.Load(), start)) // a fast boot has not read the batches there
	}
	high := durable
	if r.replicated {
		r.flush.limit = max(min(r.committed, end.offset), start)
		r.limited.Store(true)
		if r.flush.limit < durable.offset {
			high = r.list.unplaced(r.flush.limit)
		}
	}
	r.setDurable(durable)
	r.Log.high.store(high)
}
