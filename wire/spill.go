package wire

// These bound the disk space of the frames that arrive side by side. Further ones take turns in the memory budget.
const (
	uploadBytes = 1 << 30
	// The free space must be this many times their size, so that they hardly move a disk towards its watermarks.
	uploadFreeFactor = 10
)

// startUpload gives a frame that is too large for the heap a spilled buffer for all its need bytes. It then takes
// nothing from the memory budget until it is whole. Otherwise such frames would arrive one at a time, and with enough
// senders each would reach its write timeout before the end of its turn.
func (c *conn) startUpload(need int) bool {
	size, uploads := c.bufferSize(), &c.srv.buffers.uploads
	if !c.srv.cfg.Spill.Takes(need) || c.frame.key != keyProduce || c.budget != &c.srv.budget {
		return false
	}
	if max(size, c.earned) < provenBytes || !uploads.Take(int64(need)) {
		return false
	}
	b, err := c.srv.cfg.Spill.AllocateIfFree(need, uploadFreeFactor*uploads.Used())
	if err != nil {
		uploads.Release(int64(need))
		return false
	}
	c.moveTo(&buffer{b: b.Bytes, class: uploadClass, file: b})
	c.leaveBudget()
	return true
}

// spillFrame is rebuffer for a size that is too large for the heap. If there is no disk space, it ends the connection
// and reports false.
func (c *conn) spillFrame(size int) bool {
	b, err := c.srv.cfg.Spill.Allocate(size)
	if err != nil {
		c.last = end(reasonHandler, err.Error())
		return false
	}
	c.moveTo(&buffer{b: b.Bytes, class: spilledClass, file: b})
	return true
}

// writeSpilled lets what has arrived in a spilled buffer take its turns on the disk. Reading waits meanwhile, which
// slows the client down and does not count as its stall.
func (c *conn) writeSpilled() *ending {
	if !c.in.buf.spilled() {
		return nil
	}
	if err := c.in.buf.file.Filled(c.in.w); err != nil {
		return end(reasonHandler, err.Error())
	}
	return nil
}

// loadSpilled reads back in turns what a whole frame has lost from memory, before page faults do so out of turn.
func (c *conn) loadSpilled() {
	if c.in.buf.spilled() {
		c.in.buf.file.Load(c.in.w)
	}
}

func (b *buffer) spilled() bool { return b != nil && b.class == spilledClass || b.isUpload() }

func (b *buffer) isUpload() bool { return b != nil && b.class == uploadClass }
