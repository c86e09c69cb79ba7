package crashfs

// LoseWrites does to a file what Linux does when its writeback fails: the unsynced pages count as written, so no later
// sync saves them unless they are written again. Reads still return them, or with evict what the disk has.
func (f *FS) LoseWrites(name string, evict bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	n, err := f.lookup(name)
	if err != nil {
		return fail("writeback", name, err)
	}
	if evict {
		stored := n.synced.clone()
		stored.resize(min(n.minSize, stored.size))
		stored.resize(n.now.size)
		n.now = stored
	}
	clear(n.dirty)
	n.early = nil
	return nil
}
